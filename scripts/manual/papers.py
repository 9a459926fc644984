"""The stored results of `depbench reproduce`, with one measurement for each figure of a paper."""

import csv
import json
import re
from datetime import datetime
from pathlib import Path

from . import origin
from .markdown import table
from .measurement import DATA, Cell, Measurement, shown

PICTURES = DATA.parents[1] / "images/papers"
COLUMNS = ["minutes", "trials", "invalid", "crashed", "confirmed", "failed", "undecided"]
VERDICTS = ["holds", "does not hold", "undecided"]
# The paths of the machine that measured mean nothing to a reader.
ABSOLUTE_PATH = re.compile(r"(?<=[ =])/(?:[\w.+-]+/)+[\w.+-]+")

Row = dict[str, str]


def read_csv(path: Path) -> list[Row]:
    with path.open(newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file))


def record(series: Path, commit: str) -> None:
    """Stores the figures that one `reproduce` has measured on this machine."""
    comparisons = read_csv(series / "claims.csv")
    PICTURES.mkdir(exist_ok=True)
    for name in {row["figure"] for row in comparisons}:
        rows = [{**row, "found": ABSOLUTE_PATH.sub("PATH", row["found"])} for row in comparisons if row["figure"] == name]
        summary(series / name, commit, rows).write(f"papers/{name}")
        with (DATA / f"papers/{name}.csv").open("w", newline="", encoding="utf-8") as file:
            writer = csv.DictWriter(file, list(rows[0]), lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)
        picture = (series / name / f"figures/figure-{name}.svg").read_text("utf-8")
        (PICTURES / f"{name}.svg").write_text(ABSOLUTE_PATH.sub("PATH", picture), "utf-8")


def summary(run: Path, commit: str, comparisons: list[Row]) -> Measurement:
    """Counts a figure's trials and verdicts. Its notes are the versions of the programs."""
    environment = json.loads((run / "environment.json").read_text("utf-8"))
    began = datetime.fromisoformat(environment["began"][:19] + "+00:00").timestamp()
    ended = max(path.stat().st_mtime for path in run.glob("trials/*/*/trial.json"))
    trials = [row for row in read_csv(run / "effects.csv") if not row["reason"].startswith("not possible here")]
    crashed = sum(row["crashed"] == "true" for row in trials)
    invalid = sum(row["valid"] != "true" and row["crashed"] != "true" for row in trials)
    counts = [len(trials), invalid, crashed, *(sum(row["verdict"] == verdict for row in comparisons) for verdict in VERDICTS)]
    row: list[Cell] = [f"{(ended - began) / 60:.2g}", *map(str, counts)]
    # A name with a dot is that of a setting.
    programs = [f"{name}: {version}" for name, version in environment["versions"].items() if "." not in name]
    version = origin.version(environment["program"]["version"], commit)
    return Measurement(version, commit, origin.machine(), command(environment["command"]), COLUMNS, [row], programs)


def command(words: list[str]) -> str:
    out = words.index("--out") if "--out" in words else len(words)
    words = [ABSOLUTE_PATH.sub("PATH", word) for word in words[1:out] + words[out + 2 :]]
    return " ".join(["depbench", *(f"'{word}'" if " " in word else word for word in words)])


def figures() -> dict[str, Measurement]:
    names = [path.stem for path in DATA.glob("papers/*.json")]
    names.sort(key=lambda name: re.sub(r"\d+", lambda digits: digits[0].zfill(3), name))
    return {name: Measurement.read(f"papers/{name}") for name in names}


def comparisons() -> list[Row]:
    return [row for name in figures() for row in read_csv(DATA / f"papers/{name}.csv")]


def overview() -> str:
    stored = figures()
    rows = [
        [f"[`{name}`](data/papers/{name}.json)", *map(shown, figure.rows[0]), f"[list](data/papers/{name}.csv)"]
        for name, figure in stored.items()
    ]
    if len({(figure.commit, figure.machine) for figure in stored.values()}) != 1:
        raise ValueError("the figures of the papers come from different commits or machines, so measure all of them again")
    first = next(iter(stored.values()))
    return table(["figure", *COLUMNS, "comparisons"], rows) + f"\n\nThese results come from {first.build()}, on {first.machine}."
