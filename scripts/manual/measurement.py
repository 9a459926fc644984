"""A measurement as a file in docs/evidence/data, and as a table of the manual."""

import json
import math
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .markdown import table

DATA = Path(__file__).resolve().parents[2] / "docs/evidence/data"
# A list holds a value and the ends of its 95 % interval. JSON has no infinity, so an open end is null.
Cell = str | list[float | None]


@dataclass
class Measurement:
    # A trailing `+` marks a build between releases, which its commit identifies. Without a version, each row names its own.
    version: str | None
    commit: str | None
    machine: str
    command: str
    columns: list[str]
    rows: list[list[Cell]]
    notes: list[str] = field(default_factory=list)

    @staticmethod
    def read(name: str) -> "Measurement":
        return Measurement(**json.loads((DATA / f"{name}.json").read_text("utf-8")))

    def write(self, name: str) -> None:
        """Puts each row on one line, so that a new measurement gives a readable diff."""
        fields = {key: compact(value) for key, value in asdict(self).items()}
        fields["rows"] = "[\n" + ",\n".join(f"    {compact(row)}" for row in self.rows) + "\n  ]"
        text = ",\n".join(f'  "{key}": {value}' for key, value in fields.items())
        (DATA / f"{name}.json").write_text(f"{{\n{text}\n}}\n", "utf-8")

    def build(self) -> str:
        if self.version is None:
            return "the versions that the rows name"
        return f"commit {self.commit}" if self.version.endswith("+") else f"version {self.version}"

    def markdown(self, name: str) -> str:
        body = table(self.columns, ([shown(cell) for cell in row] for row in self.rows))
        notes = "\n".join(f"{index}. {note}" for index, note in enumerate(self.notes, 1))
        caption = f"[These figures](data/{name}.json) come from {self.build()}, on {self.machine}.\nThe command is `{self.command}`."
        return "\n\n".join(filter(None, [body, notes, caption]))


def compact(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, allow_nan=False)


def estimate(*fields: str) -> Cell:
    return [None if math.isinf(float(text)) else float(text) for text in fields]


def shown(cell: Cell) -> str:
    return cell if isinstance(cell, str) else "{} [{}, {}]".format(*map(number, cell))


def number(value: float | None) -> str:
    """Formats a value with at most three significant digits."""
    if value is None or math.isinf(value):
        return "∞"
    rounded = float(f"{value:.3g}")
    decimals = 0 if rounded >= 100 or rounded == 0 else 1 if rounded >= 10 else 2 if rounded >= 0.1 else 3
    # Rounding twice would turn 0.7351 into 0.73.
    return f"{value if decimals else rounded:,.{decimals}f}"
