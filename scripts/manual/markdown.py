"""Markdown tables, and the marked places of a page that are generated."""

import re
from collections.abc import Callable, Iterable, Sequence

GENERATED = re.compile(r"(<!-- begin (.+?) -->)(.*?)(<!-- end -->)", re.DOTALL)


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [line(head), "|---" * len(head) + "|"]
    for row in rows:
        if len(row) != len(head):
            raise ValueError(f"the row {row} does not have the columns {head}")
        lines.append(line(row))
    return "\n".join(lines)


def line(cells: Sequence[str]) -> str:
    return "| " + " | ".join(" ".join(cell.split()).replace("|", r"\|") for cell in cells) + " |"


def anchor(heading: str) -> str:
    return re.sub(r"[^\w-]", "", heading.lower().replace(" ", "-"))


def fill(page: str, generate: Callable[[str], str]) -> str:
    """Replaces the text between each `<!-- begin NAME -->` and the next `<!-- end -->`."""
    if page.count("<!-- begin ") != len(GENERATED.findall(page)):
        raise ValueError("a generated part lacks its `<!-- end -->`")
    return GENERATED.sub(lambda found: f"{found[1]}\n\n{generate(found[2])}\n\n{found[4]}", page)
