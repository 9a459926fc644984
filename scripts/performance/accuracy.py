"""The requested and the measured severity of each fault, and its effect on bystanders, from `depbench bench faults`."""

from collections import defaultdict

from .runner import NotMeasured, Row, Runner, read_csv
from .table import Table, brief

BYSTANDERS = ("saturated group", "waiting group")


def measure(runner: Runner) -> Table:
    hold = f"{runner.scaled(4, least=1)}s"
    file = runner.directory / f"faults-{hold}.csv"
    if not (runner.resume and file.exists()):
        # An interrupted benchmark also writes its file, which must not pass for a complete one.
        partial = file.with_suffix(".partial")
        process = runner.call("bench", "faults", "--hold", hold, "--csv", partial)
        if process.returncode != 0:
            raise NotMeasured(process.stderr[-300:])
        partial.replace(file)
    return tabulate(read_csv(file))


def tabulate(rows: list[Row]) -> Table:
    groups: dict[str, dict[str, list[Row]]] = defaultdict(lambda: defaultdict(list))
    for row in rows:
        groups[row["fault"].partition("=")[0]][row["beside"]].append(row)
    table = Table("fault", "probe", "requested", "measured", "tolerance", *(f"beside a {name}" for name in BYSTANDERS))
    for fault, by_load in groups.items():
        table.row(f"`{fault}`")
        table.add(*severities(table, by_load[""]), *(bystander(table, by_load[name]) for name in BYSTANDERS))
        if loaded := by_load["full CPU load"]:
            table.row(f"`{fault}` under full CPU load")
            table.add(*severities(table, loaded), "", "")
    return table


def severities(table: Table, rows: list[Row]) -> list[str]:
    if not rows:
        return [""] * 4
    return [
        f"`{rows[0]['quantity']}` ({rows[0]['unit']})",
        "; ".join(amount(row["asked"]) for row in rows),
        "; ".join(reading(table, row) for row in rows),
        rows[0]["tolerance"],
    ]


def bystander(table: Table, rows: list[Row]) -> str:
    """Formats the ratios of the throughput and the p99."""
    if not rows[0]["got"]:
        return reading(table, rows[0])
    marks = {"inside": "", "outside": "**", "undecided": "*"}
    return "; ".join(f"{marks[row['judgement']]}{float(row['got']):.2f}{marks[row['judgement']]}" for row in rows)


def amount(field: str) -> str:
    value = float(field)
    return f"{value:,.0f}" if value >= 1000 else f"{round(value, 2):g}"


def reading(table: Table, row: Row) -> str:
    if not row["got"]:
        return "none " + table.note(f"This was not measured: {brief(row['reason'])}")
    return amount(row["got"]) if row["judgement"] == "inside" else f"**{amount(row['got'])}**"
