"""The build and the machine that a new measurement comes from."""

import os
import platform
import re
import subprocess
from pathlib import Path


def version(reported: str, commit: str) -> str:
    """Adds a `+` to the version that a program reports, if the changelog of its commit has unreleased changes."""
    changelog = subprocess.check_output(["git", "show", f"{commit}:CHANGELOG.md"], cwd=Path(__file__).parent)
    return f"{reported}+" if b"## Unreleased" in changelog else reported


def machine() -> str:
    cpuinfo = Path("/proc/cpuinfo").read_text()
    model = re.search(r"model name\s*: (.*)", cpuinfo)
    processor = model[1].replace("(R)", "") if model else platform.machine()
    cpus = "virtual CPUs" if "hypervisor" in cpuinfo else "CPUs"
    cgroups = 2 if Path("/sys/fs/cgroup/cgroup.controllers").exists() else 1
    return f"{os.cpu_count()} {cpus} ({processor}) with Linux {platform.release().split('-')[0]} and cgroup v{cgroups}"
