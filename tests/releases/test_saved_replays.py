"""A `replay` call that a check of an earlier release printed plays the same run. The answers are model-written."""

from __future__ import annotations

import pytest

from labsupport import replay
from tests.lessons.edited_solution import full_source
from tests.support.exercise_folders import answer_path

SAVED_CALLS = {
    "17.2/unnamed-truncation-clears-vote.py": {
        "case": "two, four or five servers under random requests and network faults",
        "seed": 496223,
        "fingerprint": "009259",
    },
    "18.4/orphaned_locks.py": {
        "case": "two transactions append to the same keys in opposite orders",
        "seed": 707143,
        "fingerprint": "ecc3b8",
    },
}
# Each is a right answer, a case, and the digest of the run that release 3.0.0 showed with the seed 1.
PASSING_RUNS = [
    ("00.2/a_set_of_answered", "messages are lost", "344d3122bd60f2cbbc90f9e6e149676f6132106a36c665d8520fcd237144f4a4"),
    (
        "10.1/ballots_by_term",
        "two candidates request a vote in the same term",
        "fee32adbaa63f6954bb71b177229fa71839b27d86ffe984453fb073229f0439a",
    ),
    (
        "10.5/ask_is_a_coroutine",
        "a deposed leader receives two reads before it learns of the new term",
        "2b21f16f1399a5eea3db2a439927d7a3c04774365e62893e1a6557051aebf9c8",
    ),
]


@pytest.mark.parametrize("name", SAVED_CALLS)
def test_a_saved_call_plays_the_run_that_the_check_reported(name, tmp_path, capsys):
    answer = tmp_path / "answer.py"
    answer.write_text(full_source(answer_path("wrong", name.removesuffix(".py"))), "utf-8")
    world = replay(name.partition("/")[0], answer, **SAVED_CALLS[name])
    assert world.violation is not None
    assert "not the run" not in capsys.readouterr().err


@pytest.mark.parametrize(("name", "case", "digest"), PASSING_RUNS, ids=[name for name, _, _ in PASSING_RUNS])
def test_a_saved_call_plays_the_same_run_once_the_answer_is_right(name, case, digest, tmp_path):
    answer = tmp_path / "answer.py"
    answer.write_text(full_source(answer_path("right", name)), "utf-8")
    assert replay(name.partition("/")[0], answer, case=case, seed=1).trace.digest() == digest
