"""Runs the files of experiments/performance, and reads their results."""

import csv
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

EXPERIMENTS = Path(__file__).resolve().parents[2] / "experiments/performance"
# With these exit codes, depbench has measured and reached a verdict.
VERDICTS = (0, 1, 2)
Row = dict[str, str]


class NotMeasured(Exception):
    """A value is missing. The message is the reason, which goes into the page."""


class Crashed(NotMeasured):
    """The system crashed under a fault. That is a result, so it is not measured again."""


def read_csv(path: Path, **wanted: str) -> list[Row]:
    if not path.exists():
        return []
    with path.open(newline="", encoding="utf-8") as file:
        return [row for row in csv.DictReader(file) if wanted.items() <= row.items()]


@dataclass(frozen=True)
class Run:
    directory: Path

    def cells(self) -> dict[str, Row]:
        """Returns the labels of each cell, in the order of the experiment."""
        trials = read_csv(self.directory / "effects.csv")
        return {row["cell"]: {"target": row["target"], **json.loads(row["parameters"])} for row in trials}

    def rows(self, file: str, cell: str, **wanted: str) -> list[Row]:
        """Returns the wanted rows of a cell, or raises the reason why there are none."""
        if crashes := read_csv(self.directory / "crashes.csv", cell=cell):
            raise Crashed(crashes[0]["last_words"].replace("`", "'"))
        if rows := read_csv(self.directory / file, cell=cell, **wanted):
            return rows
        invalid = read_csv(self.directory / "effects.csv", cell=cell, valid="false")
        raise NotMeasured(invalid[0]["reason"] if invalid else "no trials could be compared")


@dataclass
class Runner:
    program: Path
    old_program: Path | None
    out: Path
    effort: float
    resume: bool

    @cached_property
    def directory(self) -> Path:
        """Each build has its own directory, so that resuming cannot mix the results of two builds."""
        directory = self.out / f"performance-{digest(self.program.read_bytes())}"
        directory.mkdir(parents=True, exist_ok=True)
        return directory

    def scaled(self, count: int, least: int) -> int:
        return max(least, round(count * self.effort))

    def call(self, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.program, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def run(self, name: str, paths: dict[str, Path | None] | None = None) -> Run:
        """Runs or resumes an experiment, with the given fields set to these paths."""
        file = EXPERIMENTS / f"{name}.yaml"
        text = file.read_text("utf-8")
        options = [f"--set={field}={json.dumps(str(path))}" for field, path in (paths or {}).items() if path]
        if count := re.search(r"\strials: (\d+)", text):
            options.append(f"--trials={self.scaled(int(count[1]), min(2, int(count[1])))}")
        directory = self.directory / f"{name}-{digest(repr([text, options]).encode())}"
        if self.resume and directory.exists():
            # depbench repeats the trials whose directories are missing.
            for row in read_csv(directory / "effects.csv", valid="false", crashed="false"):
                shutil.rmtree(directory / "trials" / row["cell"] / row["trial"], ignore_errors=True)
            arguments = [f"--resume={directory}"]
        else:
            shutil.rmtree(directory, ignore_errors=True)
            arguments = [str(file), f"--out={directory}", *options]
        self.execute(arguments, directory)
        return Run(directory)

    def execute(self, arguments: list[str], directory: Path, beside: Path | None = None) -> None:
        """Calls `depbench run`, through the script `beside` if one is given, and keeps its output next to the directory."""
        command = [str(part) for part in (beside, self.program, "run", *arguments) if part]
        with open(f"{directory}.log", "w") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            if process.wait() not in VERDICTS:
                raise NotMeasured(f"depbench failed; see {log.name}")
        finally:
            # On SIGTERM, depbench undoes its changes before it exits. The script would not pass the signal on.
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
            process.wait()


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:8]
