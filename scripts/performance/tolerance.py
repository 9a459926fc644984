"""The effect of one slow member. Every cell is a separate run, so that a failing system cannot affect the others."""

import itertools
from dataclasses import dataclass, field, replace

from .estimate import mean_rate, number, reported
from .page import Table
from .runner import Fields, NotMeasured, Run, Runner

SLOW_CPU: Fields = {"cpu.quota": {"share": "5%"}}
FAULTS: dict[str, Fields] = {"5 % of its CPU": SLOW_CPU, "packets 40 ms late": {"net.delay": {"delay": "40ms"}}}
ROLES = ("follower", "leader")


@dataclass(frozen=True)
class System:
    name: str
    target: str
    settings: Fields = field(default_factory=dict)
    warmup_seconds: int = 2
    # The roles that are not measured, each with the reason.
    skipped: dict[str, str] = field(default_factory=dict)


UNREPLICATED = {"follower": "Redis and Valkey run as a single server, which counts as the leader."}
NEEDS_CORES = {
    "leader": "A slow pilot requires "
    "[a whole core for each replica](../reference/targets/reference-copilot.md#the-cores-that-it-needs)."
}
RAFT = System("DepFast-Raft", "depfast-raft")
MITIGATED_RAFT = System("DepFast-Raft", "depfast-raft", {"mitigation": True})
SYSTEMS = [
    RAFT,
    System("DepFast-Copilot", "depfast-copilot"),
    System("reference Copilot", "reference-copilot", {"fast_takeover": "never"}, skipped=NEEDS_CORES),
    System("reference Multi-Paxos", "reference-copilot", {"protocol": "multi-paxos"}),
    System("reference EPaxos", "reference-copilot", {"protocol": "epaxos"}),
    System("etcd", "etcd", {"endpoints": "leader", "pre_vote": True}),
    System("ZooKeeper", "zookeeper", {"endpoints": "leader"}, warmup_seconds=15),
    System("NATS", "nats"),
    System("Galera", "galera"),
    System("MongoDB", "mongodb"),
    System("PostgreSQL", "postgres"),
    System("Redis", "redis", skipped=UNREPLICATED),
    System("Valkey", "valkey", skipped=UNREPLICATED),
]


def run_fault(runner: Runner, system: System, role: str, fault: Fields, phases: Fields, trials: int) -> Run:
    settings = dict(system.settings)
    if system.target == "reference-copilot":
        if not runner.reference_copilot:
            raise NotMeasured("no build was given with `--reference-copilot`")
        settings["path"] = str(runner.reference_copilot)
    experiment = {
        # No fault here targets the disk, and creating separate disks would add seconds to every run.
        "cluster": {"local": {"servers": 3, "disk": "shared"}},
        "targets": [{system.target: settings}],
        "workload": {"clients": 64, "connections": 64, "value": "16B", "keys": {"uniform": {"count": 1000}}},
        "phases": {"warmup": f"{runner.scaled(system.warmup_seconds)}s", "baseline": "2s", **phases},
        "faults": [{"name": "slow", "type": fault, "on": {"role": role}}],
        "trials": trials,
    }
    return runner.run(f"{system.target}-{role}", experiment)


def run_windows(runner: Runner, system: System, role: str, fault: Fields) -> Run:
    if system.settings.get("fast_takeover") == "never":
        # This setting limits the load to 29 s.
        runner = replace(runner, effort=min(runner.effort, 1.4))
    # Two seconds are enough to prove a fault, so the trial needs no hold and has a fixed length.
    paired = {"on": "2s", "off": "1s", "hold": "0s", "windows": runner.scaled(5, least=3)}
    return run_fault(runner, system, role, fault, {"paired": paired}, trials=1)


def add_ratios(table: Table, run: Run) -> None:
    row = run.rows("tolerance.csv")[0]
    throughput = reported(row, "rps_ratio")
    if leader_changes(run):
        table.add(f"{throughput} {table.note('The leader changed during the trial, so the windows are not comparable.')}")
    elif throughput.low == 0 < throughput.value:
        doubt = (
            "The interval is open: the fault may have "
            "[outlasted its windows](../method/windows.md#when-a-fault-outlasts-its-window)."
        )
        table.add(f"{throughput} {table.note(doubt)}")
    else:
        table.add(throughput)
    table.add(reported(row, "p99_ratio"))


def leader_changes(run: Run) -> list[float]:
    """Returns the seconds from the fault to the new leader, for each trial that had one."""
    return [float(seconds) for row in run.rows("effects.csv") if (seconds := row["time_to_leader_change_s"])]


def systems(runner: Runner) -> Table:
    ratios = (f"slow {role}: {metric}" for role in ROLES for metric in ("throughput", "p99"))
    table = Table("system", "writes per second without the fault", *ratios)
    for system in SYSTEMS:
        table.row(system.name)
        with table.columns(1):
            run = run_windows(runner, system, next(role for role in ROLES if role not in system.skipped), SLOW_CPU)
            table.add(mean_rate(float(pair["free_rps"]) for pair in run.rows("pairs.csv")))
        for role in ROLES:
            if role in system.skipped:
                table.add(*[f"none {table.note(system.skipped[role])}"] * 2)
                continue
            with table.columns(2):
                add_ratios(table, run_windows(runner, system, role, SLOW_CPU))
    return table


def slow_member(runner: Runner) -> Table:
    table = Table("slow member", "fault", "`mitigation`", "throughput", "p99", "new leader")
    for role, (name, fault), system in itertools.product(ROLES, FAULTS.items(), (RAFT, MITIGATED_RAFT)):
        table.row(role, name, "off" if system is RAFT else "on")
        with table.columns(3):
            if role == "leader" and system is MITIGATED_RAFT:
                # Clearing the fault does not undo a hand-over, so this case needs whole trials.
                run = run_fault(runner, system, role, fault, {"fault": "5s"}, runner.scaled(4))
                row = run.rows("summary.csv", phase="fault", operation="all")[0]
                table.add(reported(row, "rps_ratio"), reported(row, "p99_ratio"))
            else:
                run = run_windows(runner, system, role, fault)
                add_ratios(table, run)
            if times := leader_changes(run):
                table.add(f"in {len(times)} of {len(run.rows('effects.csv'))} trials, within {number(max(times))} s")
            else:
                table.add("no")
    return table
