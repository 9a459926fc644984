"""Markdown tables, and their places in the page."""

import math
import os
import platform
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .runner import Crashed, NotMeasured


class Table:
    """A table in which every missing value refers to a note with the reason."""

    def __init__(self, *head: str) -> None:
        self.head = list(head)
        self.rows: list[list[str]] = []
        self.notes: list[str] = []
        self.gaps: list[str] = []

    def row(self, *labels: str) -> None:
        self.rows.append(list(labels))

    def add(self, *values: object) -> None:
        self.rows[-1] += map(str, values)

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

    def __str__(self) -> str:
        lines = ["| " + " | ".join(row) + " |" for row in [self.head, *self.rows]]
        lines.insert(1, "|---" * len(self.head) + "|")
        notes = [f"{number}. {note}" for number, note in enumerate(self.notes, 1)]
        return "\n".join([*lines, "", *notes]).rstrip()


def brief(reason: str) -> str:
    """Returns the first clause of a reason, without log lines, errors of system calls or the paths of this machine."""
    clause = re.sub(r": [^:]* \(os error \d+\)", "", reason.removeprefix("not possible: ").partition("; ")[0])
    return re.sub(r"(?<![\w)])/(?!dev/)[^\s:)`]+", "…", clause)


def number(value: float) -> str:
    """Formats a value with at most three significant digits."""
    if math.isinf(value):
        return "∞"
    value = float(f"{value:.3g}")
    decimals = 0 if value >= 100 or value == 0 else 1 if value >= 10 else 2 if value >= 0.1 else 3
    return f"{value:,.{decimals}f}"


def machine() -> str:
    cpuinfo = Path("/proc/cpuinfo").read_text()
    model = re.search(r"model name\s*: (.*)", cpuinfo)
    processor = model[1].replace("(R)", "") if model else platform.machine()
    cpus = "virtual CPUs" if "hypervisor" in cpuinfo else "CPUs"
    cgroups = 2 if Path("/sys/fs/cgroup/cgroup.controllers").exists() else 1
    return f"{os.cpu_count()} {cpus} ({processor}), Linux {platform.release().split('-')[0]}, cgroup v{cgroups}"


def split(page: Path, section: str) -> tuple[str, str]:
    """Returns the text before and after a section's table, including the markers."""
    before, begin, rest = page.read_text("utf-8").partition(f"<!-- begin {section} -->")
    _, end, after = rest.partition(f"<!-- end {section} -->")
    if not end:
        raise ValueError(f"{page} has no markers for the table `{section}`")
    return before + begin, end + after


def replace(page: Path, section: str, text: str) -> None:
    before, after = split(page, section)
    page.write_text(f"{before}\n\n{text}\n\n{after}", "utf-8")
