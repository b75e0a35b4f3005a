"""Assign each test to exactly one tier: the default tier, the second tier, or the long tests that `--all` samples."""

from __future__ import annotations

import enum
import functools
import re
from pathlib import Path

import pytest

from tests.selection.sources import ROOT

# This finds the lesson in a test ID such as "test_x[12.1-auto_ack]" or "test_x[998f4f2/05_kafka]".
LESSON_PARAMETER = re.compile(r"\[(?:\w+/)?l?([0-4]\d)(?:\.\d[]-]|_[a-z])")


class Tier(enum.Enum):
    DEFAULT = enum.auto()
    SECOND = enum.auto()
    LONG = enum.auto()


def tier_of(item: pytest.Item) -> Tier:
    """Return a test's tier. A marker decides first, and then the most specific line of second_tier.txt."""
    if item.get_closest_marker("long"):
        return Tier.LONG
    return Tier.SECOND if item.get_closest_marker("second") else listed_tier(item.nodeid.removeprefix("tests/"))


def listed_tier(name: str) -> Tier:
    """Return the tier that second_tier.txt gives to a file or a test, which is named relative to tests/."""
    return next((tier for prefix, tier in listed().items() if name.startswith(prefix)), Tier.DEFAULT)


def has_default_tests(path: Path) -> bool:
    """Return whether the default tier needs to import a file, or to enter a folder."""
    name = path.relative_to(ROOT / "tests").as_posix() + ("/" if path.is_dir() else "")
    inside = [tier for prefix, tier in listed().items() if prefix.startswith(name)]
    return Tier.DEFAULT in (listed_tier(name), *inside)


@functools.cache
def listed() -> dict[str, Tier]:
    """Return the tier of each prefix in second_tier.txt, with the longest prefix first."""
    lines = Path(__file__).with_name("second_tier.txt").read_text("utf-8").splitlines()
    entries = sorted((line for line in lines if line and not line.startswith("#")), key=len, reverse=True)
    return {entry.removeprefix("!"): Tier.DEFAULT if entry.startswith("!") else Tier.SECOND for entry in entries}


def lesson_of(test_name: str) -> str | None:
    """Return the number of the lesson that a test's first parameter names, or None."""
    match = LESSON_PARAMETER.search(test_name)
    return match[1] if match else None
