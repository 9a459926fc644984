"""The results of `depbench reproduce`, with one measurement for each figure of a paper."""

import csv
import json
import math
import re
from datetime import datetime
from itertools import groupby
from pathlib import Path

from . import origin
from .markdown import table
from .measurement import DATA, Cell, Measurement, estimate, shown

COLUMNS = ["minutes", "same shape", "confirmed", "failed", "undecided"]
VERDICTS = [("holds",), ("does not hold",), ("undecided",)]
# These targets run only from a build that the command names.
OWN_BUILDS = ["libpaxos", "s-paxos"]
MAIN_FIGURES = ["atc22-fig5", "atc22-fig6", "raft-and-etcd", "both-copilots"]
# The claims that the README shows, in words that stand without a figure. Each lists the figures that it draws on, with the
# beginning of its claim there, and the beginning of the cases that concern it.
HEADLINES = {
    "DepFast-Raft's throughput with a slow follower": [
        ("atc22-fig5", "With one slow follower of three", ""),
        ("raft-and-etcd", "With a slow follower, DepFast-Raft's throughput", ""),
    ],
    "DepFast-Raft's p99 latency with slow followers": [
        ("atc22-fig5", "With slow followers, p99", ""),
        ("raft-and-etcd", "With a slow follower, DepFast-Raft's p99", ""),
    ],
    "DepFast-Copilot's throughput with a slow follower": [
        ("atc22-fig6", "With a slow follower, throughput", ""),
        ("both-copilots", "With a slow follower, DepFast-Copilot", ""),
    ],
    "DepFast-Copilot's throughput with a slow leader": [
        ("atc22-fig6", "With a slow pilot, throughput", ""),
        ("both-copilots", "With a slow pilot, DepFast-Copilot", ""),
    ],
    "DepFast-Copilot's median latency with two slow followers of five": [("atc22-fig10", "With two slow followers, the median", "")],
    "the reference Copilot, when a follower's CPU is slow": [("both-copilots", "The reference Copilot crashes", "")],
    "the reference Copilot's tolerance of a slow follower, against DepFast-Copilot's": [("both-copilots", "The reference tolerates some", "")],
}
# The answers to a claim, from the best to the worst.
ANSWERS = ["not judged", "holds", "cannot run here", "undecided", "does not hold"]


def record(series: Path, commit: str) -> None:
    """Stores the figures that one `reproduce` has measured on this machine."""
    with (series / "claims.csv").open(newline="", encoding="utf-8") as file:
        comparisons = list(csv.DictReader(file))
    for name in {row["figure"] for row in comparisons}:
        run, rows = series / name, [row for row in comparisons if row["figure"] == name]
        environment = json.loads((run / "environment.json").read_text("utf-8"))
        began = datetime.fromisoformat(environment["began"][:19] + "+00:00").timestamp()
        ended = max(path.stat().st_mtime for path in run.glob("trials/*/*/trial.json"))
        shape = re.search(r"same shape: (yes|no)\b", (run / f"figures/figure-{name}.md").read_text("utf-8").partition("\n")[0])
        summary: list[Cell] = [f"{(ended - began) / 60:.2g}", shape[1] if shape else "open"]
        summary += [str(sum(row["verdict"] in words for row in rows)) for words in VERDICTS]
        version, command = origin.version(environment["program"]["version"], commit), f"depbench reproduce {name}"
        if "changed-build" in environment["topics"]:
            command += " --set 'targets.reference-copilot.build={sleeping: FOLDER}'"
        command += "".join(f" --set targets.{target}.path=FOLDER" for target in OWN_BUILDS if any(run.glob(f"trials/{target},*")))
        Measurement(version, commit, origin.machine(), command, COLUMNS, [summary]).write(f"papers/{name}")
        with (DATA / f"papers/{name}.csv").open("w", newline="", encoding="utf-8") as file:
            writer = csv.DictWriter(file, list(rows[0]), lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)


def figures() -> dict[str, list[str]]:
    names = [path.stem for path in DATA.glob("papers/*.json")]
    names.sort(key=lambda name: re.sub(r"\d+", lambda digits: digits[0].zfill(3), name))
    return {name: [shown(cell) for cell in Measurement.read(f"papers/{name}").rows[0]] for name in names}


def overview() -> str:
    rows = ([f"[`{name}`](data/papers/{name}.json)", *row] for name, row in figures().items())
    return f"{table(['figure', *COLUMNS], rows)}\n\n{totals()}"


def outcome(cases: list[dict[str, str]]) -> list[str]:
    """Shows a claim by its published bounds, its least favourable case, and the worst verdict of any case."""
    bound = re.search(r"at (least|most) \S+|from \S+ to \S+", cases[0]["needs"])

    def badness(row: dict[str, str]) -> tuple[int, float]:
        log = math.log(float(row["ratio"] or 0) or 1)
        return ANSWERS.index(row["verdict"]), {"least": -log, "most": log}.get(bound[1] if bound else "", abs(log))

    worst = max(cases, key=badness)
    ratio = shown(estimate(worst["ratio"], worst["ratio_low"], worst["ratio_high"])) if worst["ratio_low"] else ""
    return [bound[0] if bound else worst["needs"], ratio, worst["verdict"]]


def cases_by_claim(name: str) -> dict[str, list[dict[str, str]]]:
    with (DATA / f"papers/{name}.csv").open(newline="", encoding="utf-8") as file:
        return {claim: list(cases) for claim, cases in groupby(csv.DictReader(file), key=lambda row: row["claim"])}


def claims() -> str:
    rows = ([f"`{name}`", claim, *outcome(cases)] for name in MAIN_FIGURES for claim, cases in cases_by_claim(name).items())
    return table(["figure", "claim", "published", "worst case here", "verdict"], rows)


def cases_of(name: str, beginning: str, case: str) -> list[dict[str, str]]:
    found = [cases for claim, cases in cases_by_claim(name).items() if claim.startswith(beginning)]
    if len(found) != 1:
        raise ValueError(f"{len(found)} claims of {name} begin with `{beginning}`")
    if not (cases := [row for row in found[0] if row["case"].startswith(case)]):
        raise ValueError(f"no case of {name} begins with `{case}`")
    return cases


def headline() -> str:
    rows = ([wording, *outcome([row for source in sources for row in cases_of(*source)])] for wording, sources in HEADLINES.items())
    return table(["claim", "published", "worst case here", "verdict"], rows)


def totals() -> str:
    _, shapes, *counts = zip(*figures().values())
    confirmed, failed, undecided = (sum(map(int, column)) for column in counts)
    return (
        f"We measured {len(shapes)} figures on two cores. The shape was the paper's in {shapes.count('yes')}, "
        f"differed in {shapes.count('no')}, and remained open in {shapes.count('open')}.\n"
        f"Of their {confirmed + failed + undecided} comparisons, {confirmed} were confirmed, {failed} failed, "
        f"and {undecided} stayed undecided."
    )
