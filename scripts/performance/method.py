"""How well the method works on real servers: the answers to repeated questions, and whether a fault moves the gauge."""

import json
import math
import shutil
import statistics
import time
from dataclasses import dataclass
from pathlib import Path

from .runner import NotMeasured, Row, Runner, read_csv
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


def gauge(runner: Runner) -> Table:
    run = runner.run("gauge")
    table = Table("fault on the leader", "speed of the other nodes' gauges", "standard error")
    for cell, labels in run.cells().items():
        table.row(f"`{labels['fault']}`")
        with table.columns(2):
            trials = run.rows("effects.csv", cell, valid="true")
            shifts = [gauge_shift(run.directory / "trials" / cell / trial["trial"]) for trial in trials]
            if len(shifts) < 2:
                raise NotMeasured("only one trial was valid")
            error = statistics.stdev(shifts) / math.sqrt(len(shifts))
            table.add(f"{math.expm1(statistics.mean(shifts)) * 100:+.1f} %", f"{error * 100:.1f} %")
    return table


def gauge_shift(trial: Path) -> float:
    """Returns the logarithm of the healthy nodes' speed during the fault, relative to the time before and after it."""
    faulty = {event["node"] for event in read_csv(trial / "events.csv", kind="fault-commanded")}
    seconds = read_csv(trial / "intervals.csv", phase="fault")
    start, end = float(seconds[0]["start_s"]), float(seconds[-1]["start_s"]) + float(seconds[-1]["length_s"])
    totals = {True: [0, 0], False: [0, 0]}
    previous: dict[str, Row] = {}
    for sample in read_csv(trial / "nodes.csv", scope="node"):
        if sample["gauge_runs"] and sample["node"] not in faulty:
            before = previous.get(sample["node"], sample)
            previous[sample["node"]] = sample
            total = totals[start < (float(before["at_s"]) + float(sample["at_s"])) / 2 < end]
            for index, column in enumerate(("gauge_runs", "gauge_ns")):
                total[index] += int(sample[column]) - int(before[column])
    during, otherwise = (totals[is_during][0] / totals[is_during][1] for is_during in (True, False))
    return math.log(during / otherwise)
