"""How well the method works on real servers, as the answers to repeated questions show."""

import json
import math
import shutil
import statistics
import time
from dataclasses import dataclass
from pathlib import Path

from .runner import NotMeasured, Runner
from .table import Table

NEIGHBOUR = Path(__file__).resolve().parents[1] / "noisy-neighbour.sh"
RUNS = 10
RAFT = ("--target=depfast-raft",)
ETCD = ("--target=etcd", "--set=targets.etcd.endpoints=leader")
# One follower loses a hundredth of its time, and the other is enough for a majority.
HARMLESS = ("--fault=process.pause=for=1ms,period=100ms", "--on=follower")
# A server that uses up its CPU budget cannot make up for a pause, so it keeps the share of the time in which it runs.
PAUSED_LEADER = ("--fault=process.pause=for=20ms,period=100ms", "--on=leader", "--within=100s")
QUESTIONS = {
    "raft": ("DepFast-Raft, a harmless fault", RAFT + HARMLESS, 1.0),
    "etcd": ("etcd, a harmless fault", ETCD + HARMLESS, 1.0),
    "pause": ("DepFast-Raft, a paused leader", RAFT + PAUSED_LEADER, 0.8),
}


@dataclass(frozen=True)
class Answer:
    verdict: str
    seconds: float
    ratio: float
    low: float
    high: float


def ask(runner: Runner, name: str, options: tuple[str, ...], is_noisy: bool) -> Answer:
    directory = runner.directory / f"question-{name}"
    # This file is written last, so it also shows that the run is complete.
    took = directory / "seconds"
    if not (runner.resume and took.exists()):
        shutil.rmtree(directory, ignore_errors=True)
        started = time.monotonic()
        arguments = [*options, "--expect=throughput >= 85%", f"--out={directory}"]
        runner.execute(arguments, directory, beside=NEIGHBOUR if is_noisy else None)
        took.write_text(str(time.monotonic() - started))
    outcome = json.loads((directory / "verdict.json").read_text("utf-8"))
    expected = outcome["expectations"][0]
    if not expected["interval"]:
        raise NotMeasured(f"{name} has no interval")
    low, high = (math.inf if end is None else end for end in expected["interval"])
    return Answer(outcome["verdict"], float(took.read_text()), expected["ratio"], low, high)


def questions(runner: Runner) -> Table:
    table = Table("question", "machine", "pass", "fail", "undecided", "seconds", "ratios", "intervals with the truth")
    rows = [(name, is_noisy) for name in QUESTIONS for is_noisy in (False, True)]
    answers: dict[tuple[str, bool], list[Answer]] = {row: [] for row in rows}
    # The questions take turns, so that a slow hour of the machine does not fall on one of them.
    for number in range(1, runner.scaled(RUNS, least=1) + 1):
        for name, is_noisy in rows:
            label = f"{name}-{'noisy' if is_noisy else 'idle'}-{number}"
            answers[name, is_noisy].append(ask(runner, label, QUESTIONS[name][1], is_noisy))
            print(f"{label}: {answers[name, is_noisy][-1]}", flush=True)
    for (name, is_noisy), found in answers.items():
        title, _, truth = QUESTIONS[name]
        table.row(title, "beside the neighbour" if is_noisy else "idle")
        table.add(*(str(sum(one.verdict == verdict for one in found)) for verdict in ("pass", "fail", "inconclusive")))
        seconds, ratios = [one.seconds for one in found], [one.ratio for one in found]
        table.add(f"{min(seconds):.0f} to {max(seconds):.0f}, median {statistics.median(seconds):.0f}")
        table.add(f"{min(ratios):.2f} to {max(ratios):.2f}")
        table.add(f"{sum(one.low <= truth <= one.high for one in found)} of {len(found)}")
    return table
