"""The requested and the measured severity of each fault, from `depbench bench faults`."""

from collections import defaultdict

from .runner import NotMeasured, Row, Runner, read_csv
from .table import Table, brief


def measure(runner: Runner) -> Table:
    hold = f"{runner.scaled(2, least=1)}s"
    file = runner.directory / f"faults-{hold}.csv"
    if not (runner.resume and file.exists()):
        # An interrupted benchmark also writes its file, which must not pass for a complete one.
        partial = file.with_suffix(".partial")
        process = runner.call("bench", "faults", "--hold", hold, "--csv", partial)
        if process.returncode != 0:
            raise NotMeasured(process.stderr[-300:])
        partial.replace(file)
    groups: dict[tuple[str, str], list[Row]] = defaultdict(list)
    for row in read_csv(file):
        name = f"`{row['fault'].partition('=')[0]}`"
        if row["beside"]:
            name += f" under {row['beside']}"
        groups[name, f"`{row['quantity']}` ({row['unit']})"].append(row)
    table = Table("fault", "probe", "requested", "measured", "tolerance")
    for labels, rows in groups.items():
        table.row(*labels, "; ".join(amount(row["asked"]) for row in rows))
        table.add("; ".join(reading(table, row) for row in rows), rows[0]["tolerance"])
    return table


def amount(field: str) -> str:
    value = float(field)
    return f"{value:,.0f}" if value >= 1000 else f"{round(value, 2):g}"


def reading(table: Table, row: Row) -> str:
    if not row["got"]:
        return "none " + table.note(f"This was not measured: {brief(row['reason'])}")
    return amount(row["got"]) if row["judgement"] == "inside" else f"**{amount(row['got'])}**"
