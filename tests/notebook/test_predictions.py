"""A prediction and its result are linked only by name, so neither cell requires the other to have run."""

from __future__ import annotations

import pytest

from labsupport.notebook import predictions, record


@pytest.fixture(autouse=True)
def fresh(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(predictions, "_seen", {})


def test_a_prediction_is_shown_next_to_the_observed_result():
    predictions.predict("00-x", "How many?", ["one", "two"]).act("choose", "0")
    assert predictions.saw("00-x", 2, because="both count").rows == [("one", "2", "both count")]
    assert predictions.what_you_saw().rows == [("How many?", "one", "2", "both count")]


def test_a_result_is_shown_even_if_the_question_was_not_run():
    assert predictions.saw("00-x", 2).rows == [("(no prediction)", "2", "")]
    assert predictions.what_you_saw().rows == [("(the question's cell was not run)", "(no prediction)", "2", "")]


def test_rerunning_a_question_keeps_the_prediction():
    predictions.predict("00-x", "How many?", ["one", "two"]).act("choose", "1")
    assert "(x) two" in predictions.predict("00-x", "How many?", ["one", "two"]).text()
