"""The README's table of the papers' main claims."""

import math
import re

from . import papers
from .markdown import table
from .measurement import estimate, shown
from .papers import Row

# Each row is worded to stand without a figure. It lists the figures that it draws on, with the beginning of its claim there.
HEADLINES = {
    "MongoDB's throughput under its worst fault on a follower": {"hotos21-fig1": "In each system, some fault on a follower costs"},
    "MongoDB's mean latency under its worst fault on a follower": {"hotos21-fig1": "In each system, some fault on a follower raises"},
    "MongoDB's p99 latency under its worst fault on a follower": {"hotos21-fig1": "In each system, some fault on a follower makes"},
    "DepFast-Raft's throughput with slow followers, by the first paper's bounds": {"hotos21-fig3": "With a minority of slow followers, throughput"},
    "its mean latency, by the same bounds": {"hotos21-fig3": "With a minority of slow followers, the mean"},
    "its p99 latency, by the same bounds": {"hotos21-fig3": "With a minority of slow followers, p99"},
    "DepFast-Raft's throughput with one slow follower of three": {
        "atc22-fig5": "With one slow follower of three",
        "raft-and-etcd": "With a slow follower, DepFast-Raft's throughput",
    },
    "DepFast-Raft's throughput with two slow followers of five": {"atc22-fig5": "With two slow followers of five"},
    "DepFast-Raft's p99 latency with slow followers": {
        "atc22-fig5": "With slow followers, p99",
        "raft-and-etcd": "With a slow follower, DepFast-Raft's p99",
    },
    "DepFast-Copilot's throughput with a slow follower": {
        "atc22-fig6": "With a slow follower, throughput",
        "both-copilots": "With a slow follower, DepFast-Copilot",
    },
    "DepFast-Copilot's throughput with a slow leader": {
        "atc22-fig6": "With a slow pilot, throughput",
        "both-copilots": "With a slow pilot, DepFast-Copilot",
    },
    "the same with five replicas, when a follower is slow too": {"atc22-fig10": "With a slow pilot and a slow follower, throughput"},
    "DepFast-Copilot's p99 latency with a slow leader, of three or five replicas": {
        "atc22-fig6": "With a slow pilot, p99",
        "atc22-fig10": "With a slow pilot and a slow follower, p99",
    },
    "the reference Copilot, when a follower's CPU is slow": {
        "atc22-fig9": "The reference Copilot crashes",
        "both-copilots": "The reference Copilot crashes",
    },
    "the reference Copilot's tolerance of a slow follower, against DepFast-Copilot's": {"both-copilots": "The reference tolerates some"},
    "latency with nine replicas against three, in four systems": {"smr-fig1": "Latency grows with the number"},
    "latency with five and seven replicas, against linear growth": {"smr-fig1": "Latency is almost linear"},
    "the latency of S-Paxos with nine replicas against three": {"smr-fig1": "With 24 connections, the latency of S-Paxos"},
}


def cases_of(comparisons: list[Row], figure: str, beginning: str) -> list[Row]:
    """Returns the cases of one claim that got a verdict."""
    cases = [row for row in comparisons if row["figure"] == figure and row["claim"].startswith(beginning) and row["verdict"] in papers.VERDICTS]
    if (count := len({row["claim"] for row in cases})) != 1:
        raise ValueError(f"{count} judged claims of {figure} begin with `{beginning}`")
    return cases


def crashes(cases: list[Row]) -> str:
    counts = [found for row in cases if (found := re.match(r"crashed, (\d+) of (\d+)", row["found"]))]
    if len(counts) != len(cases):
        return ""
    return f"crashed in {sum(int(found[1]) for found in counts)} of {sum(int(found[2]) for found in counts)} trials"


def outcome(cases: list[Row]) -> list[str]:
    """Shows a claim by its published bounds, its least favourable case, and the worst verdict of any case."""
    bound = re.search(r"at (least|most) \S+|from \S+ to \S+", cases[0]["needs"])

    def badness(row: Row) -> tuple[int, float]:
        # The verdict judges the ends of an interval, so the case that comes nearest to failing need not have the worst ratio.
        low, high = (math.log(float(row[end] or 0) or 1) for end in ("ratio_low", "ratio_high"))
        rank = ["holds", "undecided", "does not hold"].index(row["verdict"])
        return rank, {"least": -low, "most": high}.get(bound[1] if bound else "", max(-low, high))

    worst = max(cases, key=badness)
    found = shown(estimate(worst["ratio"], worst["ratio_low"], worst["ratio_high"])) if worst["ratio_low"] else crashes(cases)
    return [bound[0] if bound else worst["needs"], found, worst["verdict"]]


def headline() -> str:
    comparisons = papers.comparisons()
    cases = {wording: [row for source in sources.items() for row in cases_of(comparisons, *source)] for wording, sources in HEADLINES.items()}
    for row in comparisons:
        if row["verdict"] == "does not hold" and not any(row in listed for listed in cases.values()):
            raise ValueError(f"its table omits a claim of {row['figure']} that does not hold: {row['claim']}")
    return table(["claim", "bound", "worst case here", "verdict"], ([wording, *outcome(rows)] for wording, rows in cases.items()))
