"""A prediction and its result are linked only by name, so neither cell requires the other to have run."""

from __future__ import annotations

import sys

import pytest

from labsupport.errors import LearnerError
from labsupport.notebook import predictions, record


@pytest.fixture(autouse=True)
def fresh(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(predictions, "_seen", {})
    monkeypatch.setattr(predictions, "_reworded", {})


def choose(option):
    question = predictions.predict("00-x", "How many?", ["one", "two"])
    question.act("choose", str(question.options.index(option)))


def test_the_order_is_stable_and_does_not_favor_a_position():
    def positions(last):
        return [predictions.predict(f"00-{name}", "?", ["a", "b", last]).options.index(last) for name in range(300)]

    found = positions("c")
    assert found == positions("reworded")
    assert all(70 < found.count(position) < 130 for position in range(3))


def test_a_prediction_is_shown_next_to_the_observed_result():
    choose("one")
    assert predictions.saw("00-x", 2, because="both count").rows == [("one", "2", "both count")]
    assert predictions.what_you_saw().rows == [("How many?", "one", "2", "both count")]


def test_a_result_is_shown_even_if_the_question_was_not_run():
    assert predictions.saw("00-x", 2).rows == [("(no prediction)", "2", "")]
    assert predictions.what_you_saw().rows == [("(the question's cell was not run)", "(no prediction)", "2", "")]


def test_the_overview_says_why_it_is_empty_in_a_fresh_kernel():
    assert "no prediction since this kernel started" in predictions.what_you_saw().text()
    choose("one")
    assert predictions.what_you_saw().caption == "Your predictions"


@pytest.mark.parametrize("is_asked_again", [False, True])
def test_the_overview_has_the_lessons_results_from_earlier_sittings(monkeypatch, is_asked_again):
    choose("one")
    predictions.saw("00-x", 2, because="both count")
    record.add("prediction", name="01-y", guess="yes")
    predictions.saw("01-y", "no")
    predictions._seen.clear()  # The kernel restarts.
    if is_asked_again:
        predictions.predict("00-x", "How many?", ["one", "two"])
    else:
        monkeypatch.setattr(sys.modules["__main__"], "__session__", "/course/00_start_here.ipynb", raising=False)
    assert predictions.what_you_saw().rows == [("How many?", "one", "2", "both count")]


def test_a_result_is_stored_only_once_it_has_a_prediction():
    predictions.saw("00-x", 2)
    assert not record.path().exists()
    choose("one")
    predictions._seen.clear()  # The kernel restarts.
    predictions.predict("00-x", "How many?", ["one", "two"])
    assert predictions.what_you_saw().rows == [("How many?", "one", "2", "")]


def test_rerunning_a_question_keeps_the_prediction():
    choose("two")
    assert "(x) two" in predictions.predict("00-x", "How many?", ["one", "two"]).text()


def test_a_stored_prediction_follows_its_reworded_option():
    record.add("prediction", name="00-x", guess="both of them")
    assert predictions.predict("00-x", "How many?", ["one", "two"], formerly={"both of them": "two"}).guess == "two"
    assert predictions.saw("00-x", 2).rows == [("two", "2", "")]
    assert predictions.what_you_saw().rows == [("How many?", "two", "2", "")]


@pytest.mark.parametrize("formerly", [{"both": "three"}, {"one": "two"}])
def test_a_rewording_that_would_lose_or_change_a_prediction_is_refused(formerly):
    with pytest.raises(LearnerError, match="cannot map"):
        predictions.predict("00-x", "How many?", ["one", "two"], formerly=formerly)
