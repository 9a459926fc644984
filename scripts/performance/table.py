"""The rows of a measurement while it is being made."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from manual.measurement import Cell

from .runner import Crashed, NotMeasured


class Table:
    """A table in which every missing value refers to a note with the reason."""

    def __init__(self, *head: str) -> None:
        self.head = list(head)
        self.rows: list[list[Cell]] = []
        self.notes: list[str] = []
        self.gaps: list[str] = []

    def row(self, *labels: str) -> None:
        self.rows.append(list(labels))

    def add(self, *values: Cell) -> None:
        self.rows[-1] += values

    def note(self, text: str) -> str:
        """Adds a note below the table, and returns a reference to it."""
        text = " ".join(text.split()).rstrip(".?") + "."
        if text not in self.notes:
            self.notes.append(text)
        return f"(note {self.notes.index(text) + 1})"

    @contextmanager
    def columns(self, count: int) -> Iterator[None]:
        """Lets the block add `count` values to the last row. If it fails, the remaining columns get the reason."""
        row = self.rows[-1]
        end = len(row) + count
        try:
            yield
        except Crashed as reason:
            row += ["crashed " + self.note(f"A member crashed: `{reason}`")] * (end - len(row))
        except NotMeasured as reason:
            self.gaps.append(f"{row[0]}, {self.head[len(row)]}: {reason}")
            row += ["none " + self.note(f"There is no result: {brief(str(reason))}")] * (end - len(row))


def brief(reason: str) -> str:
    """Returns the first clause of a reason, without log lines, errors of system calls or the paths of this machine."""
    clause = re.sub(r": [^:]* \(os error \d+\)", "", reason.removeprefix("not possible: ").partition("; ")[0])
    return re.sub(r"(?<![\w)])/(?!dev/)[^\s:)`]+", "…", clause)
