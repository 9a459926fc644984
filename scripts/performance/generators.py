"""Compares the load generators of two builds. Both run at once on one CPU, so the machine's changing speed affects them alike."""

import math
import os
import re
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from manual.measurement import Cell

from .runner import NotMeasured, Runner
from .table import Table

ROUNDS = 10
# Student's critical value for a 95 % interval from that many rounds.
CRITICAL_VALUE = 2.262
START_SECONDS = 20
# Redis is driven by the generator's event loop, and etcd by its tasks.
LOADS = (("redis", 16), ("redis", 512), ("etcd", 64))
SERVERS = {
    "redis": "redis-server --bind 127.0.0.1 --port {port}",
    "etcd": "etcd --listen-client-urls=http://127.0.0.1:{port} --advertise-client-urls=http://127.0.0.1:{port}"
    " --listen-peer-urls=http://127.0.0.1:0 --unsafe-no-fsync",
}


@contextmanager
def server(driver: str) -> Iterator[str]:
    """Runs a server on the last CPU, and yields its address."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = ["taskset", "-c", str(max(os.sched_getaffinity(0))), *SERVERS[driver].format(port=port).split()]
    quiet = subprocess.DEVNULL
    with tempfile.TemporaryDirectory() as data, subprocess.Popen(command, cwd=data, stdout=quiet, stderr=quiet) as process:
        try:
            deadline = time.monotonic() + START_SECONDS
            while not listens(port):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise NotMeasured(f"the server for {driver} is not installed, or did not start")
                time.sleep(0.1)
            yield f"127.0.0.1:{port}"
        finally:
            process.kill()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def finish(load: subprocess.Popen[str]) -> tuple[float, float]:
    """Waits for a load, and returns its requests in all and for each second of CPU time."""
    before = os.times()
    count = re.search(r"([1-9][\d,]*) operations in", load.communicate()[0])
    after = os.times()
    if load.returncode or not count:
        raise NotMeasured("`depbench load` failed")
    requests = float(count[1].replace(",", ""))
    return requests, requests / (after.children_user + after.children_system - before.children_user - before.children_system)


def together(programs: list[Path | None], arguments: list[str]) -> list[tuple[float, float]]:
    pinned = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
    loads = [subprocess.Popen([*pinned, str(program), "load", *arguments], stdout=subprocess.PIPE, text=True) for program in programs]
    return [finish(load) for load in loads]


def geometric_mean(ratios: list[float]) -> Cell:
    logs = [math.log(ratio) for ratio in ratios]
    reach = CRITICAL_VALUE * statistics.stdev(logs) / math.sqrt(ROUNDS)
    return [round(math.exp(statistics.mean(logs) + offset), 3) for offset in (0, -reach, reach)]


def measure(runner: Runner) -> Table:
    table = Table("driver", "clients", "throughput, new against old", "requests per CPU second, new against old")
    for driver, clients in LOADS:
        table.row(f"`{driver}`", str(clients))
        with table.columns(2), server(driver) as address:
            arguments = [address, f"--driver={driver}", f"--clients={clients}", "--keys=1000", f"--for={runner.scaled(3, 1)}s"]
            # The builds take turns at starting first.
            rounds = [together([runner.program, runner.old_program][::step], arguments)[::step] for step in [1, -1] * (ROUNDS // 2)]
            table.add(*(geometric_mean([new[column] / old[column] for new, old in rounds]) for column in (0, 1)))
    return table
