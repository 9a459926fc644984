"""The reference of an experiment's fields, from the JSON schema."""

import json
from typing import Any

from .markdown import anchor, table

Schema = dict[str, Any]
SCALARS = {"string": "text", "integer": "whole number", "number": "number", "boolean": "`true` or `false`"}
QUANTITIES = {
    "Span": "time",
    "Bytes": "size",
    "ByteRate": "size per second",
    "Share": "share",
    "Weight": "weight",
    "Factor": "factor",
    "Rate": "rate",
    "Cpus": "CPU",
}


def reference(schema: Schema) -> str:
    sections = Sections(schema["definitions"])
    sections.link(schema, "")
    return "\n\n".join(sections.texts.values())


def alternatives(schema: Schema) -> list[Schema]:
    found = [part for key in ("allOf", "anyOf", "oneOf") for part in schema.get(key, [])]
    return [part for part in found if part.get("type") != "null"]


def literal(value: object) -> str:
    return "`" + json.dumps(value).replace('"', "") + "`"


class Sections:
    """Every map and every choice gets one section, which is named after the first field that takes it."""

    def __init__(self, definitions: dict[str, Schema]) -> None:
        self.definitions = definitions
        self.paths: dict[int, str] = {}
        self.texts: dict[str, str] = {}

    def link(self, schema: Schema, path: str) -> str:
        """Returns a link to the section of a type, and writes that section if it is new."""
        if id(schema) not in self.paths:
            if path in self.texts:
                raise ValueError(f"two types would share the section `{path}`")
            self.paths[id(schema)] = path
            # This reserves a place before the sections of the type's own fields.
            self.texts[path] = ""
            heading = f"{'###' if '.' in path else '##'} `{path}`" if path else "## The experiment"
            body = self.fields(schema, path) if "properties" in schema else self.choices(schema, path)
            self.texts[path] = "\n\n".join(filter(None, [heading, schema.get("description"), body]))
        return f"[{'map' if 'properties' in schema else 'choice'}](#{anchor(self.paths[id(schema)])})"

    def fields(self, schema: Schema, path: str) -> str:
        rows = []
        for name, field in schema["properties"].items():
            value, default = self.value(field, f"{path}.{name}".lstrip(".")), field.get("default")
            if name in schema.get("required", []):
                shown = "required"
            elif default in (None, "", [], {}) or value.startswith("[map]"):
                shown = ""
            else:
                shown = literal(default)
            rows.append([f"`{name}`", value, shown, field["description"]])
        return table(["field", "value", "default", "meaning"], rows)

    def choices(self, schema: Schema, path: str) -> str:
        rows = []
        for choice in alternatives(schema):
            if "properties" in choice:
                [(name, settings)] = choice["properties"].items()
                shown = f"`{name}:` {self.value(settings, f'{path}.{name}')}"
            else:
                shown = self.value(choice, path)
            rows.append([shown, choice["description"]])
        return table(["choice", "meaning"], rows)

    def value(self, schema: Schema, path: str) -> str:
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            return QUANTITIES.get(name) or self.value(self.definitions[name], path)
        parts = alternatives(schema)
        if schema.get("properties") or ("oneOf" in schema and all("description" in part for part in parts)):
            return self.link(schema, path)
        if parts:
            return " or ".join(self.value(part, path) for part in parts)
        if "const" in schema:
            return literal(schema["const"])
        if "enum" in schema:
            return ", ".join(literal(word) for word in schema["enum"] if word is not None)
        kind = schema["type"][0] if isinstance(schema["type"], list) else schema["type"]
        if kind == "array":
            return f"list ({self.value(schema['items'], path)})" if isinstance(schema.get("items"), dict) else "list"
        if kind == "object":
            values = schema.get("additionalProperties", True)
            return f"names with values ({self.value(values, path)})" if isinstance(values, dict) else "map" if values else "`{}`"
        return SCALARS[kind]
