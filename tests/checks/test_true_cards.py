"""Each tick, mark and requirement on the card of a stored wrong answer is true of that answer."""

import pytest

from labsupport.lessons import catalogue
from labsupport.observe.record.text import START
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.support import judging

judge = judging.judge


def verdict_on(judge, exercise_id, name):
    exercise = catalogue.find(exercise_id)
    path = judging.TESTS / "exercises" / exercise_id / "wrong" / f"{name}.py"
    return once_known(lambda: judge.verdict(exercise, judging.stored_answer(exercise, path), seed=2, full=False))


def test_an_echo_that_no_client_can_match_earns_no_tick_and_keeps_its_credit(judge):
    verdict = verdict_on(judge, "00.1", "sends_instead_of_replying")
    assert [state for _, state in verdict.situations] == ["not applicable", "not applicable", "failed"]
    assert verdict.credit == pytest.approx(2 / 3)


def test_an_echo_that_fails_only_under_concurrency_keeps_its_ticks(judge):
    verdict = verdict_on(judge, "00.1", "keeps_one_question")
    assert [state for _, state in verdict.situations] == ["passed", "passed", "failed"]


@pytest.mark.long
def test_a_needless_take_is_marked_and_not_the_error_that_follows_it(judge):
    verdict = verdict_on(judge, "02.4", "unnamed-sets_the_code_and_goes_on")
    [marked] = [line for line in verdict.evidence if "<--" in line]
    assert "-> Depot: Take(" in marked and marked.endswith(START)


@pytest.mark.long
def test_an_early_timeout_cites_the_requirement_on_timeouts(judge):
    verdict = verdict_on(judge, "03.3", "unnamed-whole_seconds")
    assert verdict.requirement.startswith("If no reply arrives within `timeout_s` seconds")


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "code"), [("crash_counted_as_ok", "StatusCode.OK"), ("unnamed-records_the_name", "'OK'")]
)
def test_a_recorded_code_is_shown_as_it_was_passed(name, code, judge):
    verdict = verdict_on(judge, "02.2", name)
    [marked] = [line for line in verdict.evidence if "<--" in line]
    assert "record(" in marked and f"', {code})" in marked


@pytest.mark.long
def test_a_mirrors_table_is_shown_as_it_is(judge):
    card = VerdictCard(verdict_on(judge, "08.2", "unnamed-keys_as_bytes")).text()
    assert "your table has {b'stock/apples': '5'}" in card and "TypeError" not in card
