"""Provide `run`, a shorthand for starting the example programs with the course's pytest plugin."""

from collections.abc import Callable
from pathlib import Path

import pytest

from labsupport.testing.fault_lab import FaultLab
from labsupport.testing.program import Program


def pytest_configure(config: pytest.Config) -> None:
    # An installed course registers its plugin by itself, but a clone does not.
    config.pluginmanager.import_plugin("pytest_labsupport")


@pytest.fixture
def run(fault_lab: FaultLab, tmp_path: Path) -> Callable[..., Program]:
    """Return a function that starts a program in the test's own folder. Keywords become environment variables."""

    def start(file: str, *arguments: str, **variables: str) -> Program:
        program = file if file == "-m" else Path(__file__).parent / file
        return fault_lab.run("python", program, *arguments, cwd=tmp_path, env=variables)

    return start
