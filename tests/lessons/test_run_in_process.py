"""Lesson 15's `run_in_process`, which lets a notebook's function crash without ending the kernel."""

import asyncio
import os
import threading
import time

import pytest

from labsupport.errors import LearnerError
from labsupport.lessons.l15_transactions import process


def test_the_function_runs_in_another_process_and_its_output_is_printed(capsys):
    status = process.run_in_process(lambda word, pid: print(word, os.getpid() != pid), "other:", pid=os.getpid())
    assert (status, capsys.readouterr().out) == (0, "other: True\n")


def test_an_exception_is_reported_with_its_text():
    with pytest.raises(LearnerError, match="ZeroDivisionError"):
        process.run_in_process(lambda: 1 / 0)


@pytest.mark.parametrize(
    ("arguments", "explanation"),
    [
        ([None], "needs a function"),
        ([asyncio.sleep, 1], "async function"),
        ([print, threading.Lock()], "cannot be copied to another process"),
    ],
)
def test_a_call_that_cannot_run_in_another_process_is_explained(arguments, explanation):
    with pytest.raises(LearnerError, match=explanation):
        process.run_in_process(*arguments)


def test_a_function_that_hangs_is_killed(monkeypatch):
    monkeypatch.setattr(process, "TIMEOUT_S", 0.2)
    with pytest.raises(LearnerError, match="did not finish"):
        process.run_in_process(lambda: time.sleep(600))
