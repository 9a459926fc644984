#!/usr/bin/env python3
"""Writes the generated parts of the manual from the schema and from the measurements in docs/evidence/data."""

import argparse
import json
import sys
from pathlib import Path

from manual import audits, claims, fields, markdown, papers
from manual.measurement import DATA, Measurement

ROOT = Path(__file__).resolve().parent.parent

PARTS = {
    "audits-headline": audits.headline,
    "definitions": lambda: (ROOT / "results/src/answer/definitions.txt").read_text("utf-8").rstrip(),
    "fields": lambda: fields.reference(json.loads((ROOT / "experiments/depbench.schema.json").read_text("utf-8"))),
    "papers": papers.overview,
    "papers-headline": claims.headline,
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="write nothing, and fail if a page differs from its data")
    mode.add_argument("--papers", nargs=2, metavar=("DIR", "COMMIT"), help="first store what `reproduce` of COMMIT wrote to DIR")
    options = parser.parse_args()
    if options.papers:
        papers.record(Path(options.papers[0]), options.papers[1])
    unused = set(PARTS) | {path.stem for path in DATA.glob("*.json")}

    def generate(name: str) -> str:
        unused.discard(name)
        return PARTS[name]() if name in PARTS else Measurement.read(name).markdown(name)

    problems = []
    for page in [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]:
        old = page.read_text("utf-8")
        # A page may link to a long table instead of showing it.
        unused.difference_update([name for name in unused if f"](data/{name}.json)" in old])
        try:
            new = markdown.fill(old, generate)
        except (OSError, ValueError) as error:
            problems.append(f"{page.relative_to(ROOT)} cannot be generated: {error}")
            continue
        if new != old and options.check:
            problems.append(f"{page.relative_to(ROOT)} differs from its data. Run scripts/generate-manual.py.")
        elif new != old:
            page.write_text(new, "utf-8")
    problems += [f"No page has a place for `{name}`." for name in sorted(unused)]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
