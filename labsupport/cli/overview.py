"""Lay out the lists in the help: the commands by their user's role, and the benchmarks."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Mapping
from pathlib import Path

ROLES = {
    "Taking the course": "lab progress check hint pytest pack",
    "Installing and updating": "init update doctor test fetch clean",
    "Teaching and grading": "release lectures problems grade review export",
    "Hosting": "site isolate grade-worker",
    "Testing your own programs": "up down maelstrom",
    "Contributing": "bench",
}
INSTRUCTORS_COMMANDS = (*ROLES["Teaching and grading"].split(), "site", "grade-worker")
DEVELOPERS_COMMANDS = ("test", "bench")
EXIT_STATUSES = {
    "0": "success",
    "1": "something failed, or a mark needs your decision",
    "2": "the command could not run, or a check's result is unknown",
    "130": "stopped with Ctrl-C",
}


def of_commands(summaries: Mapping[str, str]) -> str:
    """Return the list of the commands that this copy of the course offers, given the summary of each."""
    groups = {
        role: {name: summaries[name] for name in names.split() if name in summaries} for role, names in ROLES.items()
    }
    return "\n\n".join(_section(role, rows) for role, rows in groups.items() if rows)


def of_exit_statuses() -> str:
    """Return the list of exit statuses."""
    return _section("exit status (a command that runs pytest returns pytest's)", EXIT_STATUSES, indent=2)


def of_benchmarks(paths: Iterable[Path]) -> str:
    """Return each benchmark's name and the first line of its docstring, without importing it."""
    rows = {path.stem.removeprefix("bench_"): path.read_text("utf-8").partition("\n")[0].strip('"') for path in paths}
    return _section("benchmarks", rows, indent=2)


def _section(title: str, rows: Mapping[str, str], indent: int = 4) -> str:
    lines = [
        textwrap.fill(text, width=79, initial_indent=f"{' ' * indent + name:<17} ", subsequent_indent=" " * 18)
        for name, text in rows.items()
    ]
    return "\n".join([f"{title}:", *lines])
