"""A `replay` call that a check of release 2.0.0 printed plays the same run. The answers are model-written."""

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


@pytest.mark.parametrize("name", SAVED_CALLS)
def test_a_saved_call_plays_the_run_that_the_check_reported(name, tmp_path, capsys):
    answer = tmp_path / "answer.py"
    answer.write_text(full_source(answer_path("wrong", name.removesuffix(".py"))), "utf-8")
    world = replay(name.partition("/")[0], answer, **SAVED_CALLS[name])
    assert world.violation is not None
    assert "not the run" not in capsys.readouterr().err
