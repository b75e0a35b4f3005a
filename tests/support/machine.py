"""Find what a test needs from this machine, and skip the test if the machine cannot offer it."""

from __future__ import annotations

import shutil

import pytest

from labsupport.environment import programs
from labsupport.instructor.grading.sandbox import confinement
from tests.support.suite import BROWSERS


def chromium_program() -> str:
    """Return the path of an installed Chromium."""
    return next(filter(None, map(shutil.which, BROWSERS)), None) or pytest.skip("Chromium is not installed")


def system_program(package: programs.SystemPackage) -> str:
    """Return the path of a system package's program, after installing it if that is necessary and permitted."""
    programs.install_packages(programs.missing([package]))
    return programs.on_path(package.commands[0]) or pytest.skip(f"{package.title} is not installed")


def landlock_abi(at_most: int = 99) -> int:
    """Return this kernel's version of Landlock, or the older version `at_most`, which it then stands in for."""
    return min(confinement.usable_abi(), at_most) or pytest.skip("this machine has no Landlock")
