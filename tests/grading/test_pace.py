"""Test that a timeout on an overloaded machine is flagged, and that a periodic action stops with its `with` block."""

from __future__ import annotations

import threading

import pytest

from labsupport.instructor.grading.execution import pace
from labsupport.instructor.grading.execution.orders import Code, Order, Settings
from labsupport.instructor.grading.execution.pace import every
from labsupport.instructor.grading.execution.worker import Grader
from labsupport.submissions.attempts import Part
from tests.grading import classes  # noqa: F401 - this import puts the small course on sys.path


@pytest.mark.parametrize("is_busy", [True, False])
def test_a_cell_timeout_is_flagged_as_starved_only_on_an_overloaded_machine(is_busy, monkeypatch):
    monkeypatch.setattr(pace, "OVERLOAD_FACTOR", 0.0 if is_busy else 1e9)
    exercises = {"99.1": Code((Part("x-99-1", "import time\ntime.sleep(600)"),))}
    grader = Grader(Settings(("grading_course",), isolated=False))
    with grader.zygote:
        order = Order(exercises=exercises, seed=7, timeout_s=60, cell_s=pace.MIN_CHECK_TIMEOUT_S + 0.1)
        judgment = grader.execute(order).judgments["99.1"]
    assert "were still running" in judgment.verdict.summary and judgment.starved is is_busy
    assert judgment.verdict.evidence[-1] == "your cell, line 2, in <module>: time.sleep(600)"


def test_an_action_is_repeated_until_the_block_ends_and_never_after():
    twice, calls = threading.Event(), []

    def act() -> None:
        calls.append(threading.current_thread())
        if len(calls) > 1:
            twice.set()

    with every(0.001, act):
        assert twice.wait(60)
    assert not any(thread.is_alive() for thread in calls)
