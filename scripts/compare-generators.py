#!/usr/bin/env python3
"""Compares the load generators of two builds on servers that are already up.

Usage: compare-generators.py OLD NEW ARGUMENTS-OF-DEPBENCH-LOAD...

Both builds run at the same time, so that a busy machine slows them alike.
"""

import math
import os
import re
import statistics
import subprocess
import sys

ROUNDS = 10
STUDENT_95 = 2.262  # For ROUNDS - 1 degrees of freedom.


def start(program: str) -> subprocess.Popen[str]:
    command = [program, "load", "--warmup=0s", "--for=3s", *sys.argv[3:]]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


def finish(load: subprocess.Popen[str]) -> tuple[float, float]:
    """Returns its requests, and its requests for each second of CPU time."""
    assert load.stdout
    found = re.search(r"(\d+) operations in", load.stdout.read())
    _, status, usage = os.wait4(load.pid, 0)
    if status != 0 or not found:
        sys.exit(f"this load failed: {load.args!r}")
    return int(found[1]), int(found[1]) / (usage.ru_utime + usage.ru_stime)


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    rounds = []
    for number in range(ROUNDS):
        order = 1 if number % 2 else -1
        loads = [start(program) for program in sys.argv[1:3][::order]]
        old, new = map(finish, loads[::order])
        rounds.append([math.log(after / before) for before, after in zip(old, new)])
    for name, logs in zip(["throughput", "requests per CPU time"], zip(*rounds)):
        ratio = math.exp(statistics.mean(logs))
        margin = math.exp(STUDENT_95 * statistics.stdev(logs) / math.sqrt(ROUNDS))
        print(f"{name}: {ratio:.2f} [{ratio / margin:.2f}, {ratio * margin:.2f}]")


main()
