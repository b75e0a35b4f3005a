"""Run the ``pytest`` command, and define the options of ``test``, which both its help and pytest need."""

from __future__ import annotations

import argparse
import os
import re
from collections.abc import Callable, Sequence
from pathlib import Path

from labsupport import locations
from labsupport.errors import LearnerError

PREPARED_VARIABLE = "LAB_TEST_PREPARED"  # With this, `test` tells tests/conftest.py that it has installed the tools.
EPILOG = (
    "Without options, it tests that the course works on this machine: the tour, a lesson, answers on gRPC, NATS, "
    "RabbitMQ and Redis, and grading. Other arguments go to pytest, such as a file or -k NAME."
)


def run_pytest(words: Sequence[str]) -> int:
    """Run pytest with these arguments, and return its exit status. Without a path, it checks the learner's answers."""
    import pytest  # This module is loaded before the course's packages are installed.

    if not {"-h", "--help", "--version"}.intersection(words):
        _enter_folder(words)
    return int(pytest.main(["-o", "testpaths=lessons", *words]))


def _enter_folder(words: Sequence[str]) -> None:
    """Change to the learner's folder unless `words` name a path here. JupyterLab's terminal opens in lessons/.

    Raises:
        LearnerError: There is no such folder, or its lessons/ is to be tested and has no tests of the answers.
    """
    if not _paths_in(words):
        os.chdir(locations.working_folder())
    tests = Path("lessons", "test_exercises.py")
    if _paths_in(words) <= {tests.parent} and not tests.is_file():
        raise LearnerError(
            f"pytest cannot check your answers without {tests.resolve()}, which earlier releases did not have.",
            do=f"run `{locations.PROGRAM} update`",
        )


def _paths_in(words: Sequence[str]) -> set[Path]:
    names = [word.partition("::")[0] for word in words]
    return {Path(name) for name in names if os.path.exists(name)}


def add_options(add_tier: Callable[..., object], add: Callable[..., object]) -> None:
    """Declare the options with two functions like `add_argument`. The first gets those that exclude each other."""
    add_tier("--quick", action="store_true", help="only ruff, mypy, the layers and the fast tests; needs no server")
    add_tier("--second", action="store_true", help="the rest of CI: all lessons and servers, browser, stored data")
    add_tier("--all", action="store_true", help="both tiers and a sample of the long tests; resumable")
    add_tier("--changed", metavar="REF", help="the tests and stored answers that the changes since REF can affect")
    add("--seed", type=int, metavar="N", help="the sample that --all draws; by default, it depends on the code")
    add("--part", type=_part, metavar="K/N", help="split the selected tests into N parts, and run part K")
    add("--no-skips", action="store_true", help="fail a test that this machine cannot run, instead of skipping it")


def _part(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"{text!r} is not a part; write K/N with K from 1 to N, such as 2/8")
    return int(match[1]), int(match[2])
