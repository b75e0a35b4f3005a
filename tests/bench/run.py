"""Find and run benchmarks, and print their results as a table or as JSON: ``python3 -m labsupport bench``.

A benchmark is a file ``tests/bench/bench_<name>.py`` with a function ``rows(quick: bool = False)`` that returns or
yields dicts. The function may also take a ``part`` argument (``bench name/part``), and the file may define
``picture(rows, path)`` to plot the results. A row has these keys, of which `case`, `value` and `unit` are required:

    case            what was measured
    value, unit     the result
    baseline        the name of the baseline, which is measured in the same run
    baseline_value  the baseline's result, in the same unit
    ratio           value / baseline_value
    goal, holds     the target as text, and whether this run met it
"""

from __future__ import annotations

import argparse
import importlib.util
import json
import os
import platform
import signal
import sys
from collections.abc import Sequence
from pathlib import Path
from types import ModuleType

from labsupport.errors import LabBug, LearnerError
from labsupport.processes import capacity
from tests.support import suite

FOLDER = Path(__file__).resolve().parent
PICTURE_MARK = "● labsupport".encode()  # The title in a picture's metadata begins with this.
KEYS = ("bench", "case", "value", "unit", "baseline", "baseline_value", "ratio", "goal", "holds")
HOLDS = {True: "yes", False: "NO", None: ""}


def main(arguments: argparse.Namespace) -> int:
    """Run the ``bench`` command, and return its exit status."""
    # Convert SIGTERM to SystemExit, so that a terminated benchmark still removes its temporary files.
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))
    # A forked worker must not inherit that handler. If the signal arrives just before the worker blocks on a lock,
    # Python never calls the handler, and `Pool.terminate` waits forever.
    os.register_at_fork(after_in_child=lambda: signal.signal(signal.SIGTERM, signal.SIG_DFL))
    return run(arguments.names, as_json=arguments.json, quick=arguments.quick, picture=arguments.picture)


def names(folder: Path = FOLDER) -> list[str]:
    """Return the names of the available benchmarks."""
    return sorted(path.stem.removeprefix("bench_") for path in folder.glob("bench_*.py"))


def run(
    chosen: Sequence[str], *, as_json: bool, quick: bool = False, picture: Path | None = None, folder: Path = FOLDER
) -> int:
    """Run benchmarks and print their rows. Return 1 if any row misses its goal, and 0 otherwise.

    Args:
        chosen: The benchmarks to run, each as "name" or "name/part". An empty sequence runs all of them.
        as_json: Whether to print one JSON document instead of a table.
        quick: Whether to make fewer repetitions.
        picture: A .svg or .png file in which to plot the rows of the last benchmark.
        folder: The directory that contains the benchmarks.
    """
    available = names(folder)
    unknown = [name for name in chosen if name.partition("/")[0] not in available]
    if unknown:
        raise LearnerError(
            f"There is no benchmark called {', '.join(unknown)}.",
            do=f"choose from: {', '.join(available) or 'none yet'}",
        )
    if picture is not None and picture.is_file() and PICTURE_MARK not in picture.read_bytes():
        raise LearnerError(f"{picture} exists, and `bench` did not draw it.", do="pass another name to --picture")
    rows = []
    for selection in chosen or available:
        name, _, part = selection.partition("/")
        print(f"measuring {selection} ...", file=sys.stderr, flush=True)
        benchmark = _load(name, folder)
        for row in benchmark.rows(quick=quick, **({"part": part} if part else {})):
            rows.append(_complete(name, row))
            print(f"  {_progress_line(rows[-1])}", file=sys.stderr, flush=True)
    if as_json:
        print(json.dumps({"machine": machine(), "rows": rows}, indent=1, ensure_ascii=False))
    else:
        _show(rows)
    if picture is not None:
        benchmark.picture([row for row in rows if row["bench"] == name], picture)
    return int(any(row["holds"] is False for row in rows))


def machine() -> dict:
    """Describe the machine that runs the benchmarks, without its host name."""
    return {
        "system": platform.system(),
        "release": platform.release(),
        "processor": platform.machine(),
        "cores": capacity.cores(),
        "python": platform.python_version(),
    }


def _load(name: str, folder: Path) -> ModuleType:
    """Install the libraries that a benchmark imports, and import it."""
    path = folder / f"bench_{name}.py"
    suite.install_for([path])
    spec = importlib.util.spec_from_file_location(f"labsupport_{path.stem}", path)
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module  # Pickle looks up the benchmark's classes and functions here.
    spec.loader.exec_module(module)
    return module


def _complete(name: str, row: dict) -> dict:
    """Validate a row, fill in its missing keys with None, and compute its ratio."""
    unknown_keys = sorted(set(row) - set(KEYS))
    if unknown_keys or not {"case", "value", "unit"} <= set(row):
        raise LabBug(f"A row of the benchmark {name} has {sorted(row)}.", do=f"use these keys: {', '.join(KEYS)}")
    full = {key: None for key in KEYS} | row | {"bench": name}
    if full["ratio"] is None and full["baseline_value"]:
        full["ratio"] = round(full["value"] / full["baseline_value"], 4)
    return full


def _progress_line(row: dict) -> str:
    """Format a row as a progress line. Each is printed immediately, so that an interrupted run still shows results."""
    ratio = f", ratio {_number(row['ratio'])}" if row["ratio"] else ""
    goal = f" ({row['goal']}: {HOLDS[row['holds']]})" if row["goal"] else ""
    return f"{row['case']}: {_number(row['value'], row['unit'])}{ratio}{goal}"


def _show(rows: Sequence[dict]) -> None:
    from rich.console import Console
    from rich.table import Table

    table = Table("bench", "case", box=None, header_style="bold")
    for title in ("value", "baseline", "ratio"):
        table.add_column(title, justify="right")
    table.add_column("goal")
    table.add_column("holds")
    for row in rows:
        table.add_row(
            row["bench"],
            row["case"],
            _number(row["value"], row["unit"]),
            f"{row['baseline']}: {_number(row['baseline_value'], row['unit'])}" if row["baseline"] else "",
            _number(row["ratio"]),
            row["goal"] or "",
            HOLDS[row["holds"]],
        )
    Console().print(table)


def _number(value, unit: str = "") -> str:
    if not isinstance(value, (int, float)):
        return "" if value is None else str(value)
    return f"{value:,.4g} {unit}".strip() if abs(value) < 10_000 else f"{value:,.0f} {unit}".strip()
