"""A card and its hints fit the mistake that the check observed, and not only the commonest one of that test case.

Each model-written answer is a stored one with a few replacements.
"""

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import production_cases, run_check
from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons.edited_solution import edited_source, full_source
from tests.support import judging

judge = judging.judge

RECONNECT = "                channel = connect(rabbit_url)\n"
CONFIRM_ANOTHER_CHANNEL = f"""{RECONNECT}\
                try: channel.connection.channel().confirm_delivery()
                except pika.exceptions.AMQPError: pass
"""
UNSURE = "exercises/06.2/wrong/no_confirms-unsure_after_reconnect.py"
RETRYING = "exercises/12.2/base/1.py"
CONFIRM = "    channel.confirm_delivery()\n"
SECOND_CONNECTION = [
    (CONFIRM, "    publisher = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()\n"),
    ("channel.basic_publish(", "publisher.basic_publish("),
]


@pytest.fixture
def verdict_on(judge, tmp_path):
    def judged(exercise_id, source):
        exercise = catalogue.find(exercise_id)
        path = tmp_path / "answer.py"
        path.write_text(source, "utf-8")
        return once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))

    return judged


@pytest.mark.long
@pytest.mark.parametrize(
    ("base", "replacements", "diagnosis", "requirement"),
    [
        (UNSURE, [], "no_confirms", 3),
        (UNSURE, [(RECONNECT, CONFIRM_ANOTHER_CHANNEL)], "", 3),
        ("exercises/06.2/wrong/unnamed-second_try_in_memory.py", [], "", 4),
    ],
    ids=["no confirms", "confirms on another channel", "not persistent"],
)
def test_a_lost_order_is_about_durability_only_if_the_broker_had_it(
    base, replacements, diagnosis, requirement, verdict_on
):
    verdict = verdict_on("06.2", edited_source(base, *replacements))
    assert "no such order" in verdict.summary and verdict.misconception == diagnosis, VerdictCard(verdict).text()
    assert verdict.requirement == catalogue.find("06.2").cite(requirement)


@pytest.mark.long
@pytest.mark.parametrize(
    ("replacements", "lacks_confirms"),
    [([(CONFIRM, "")], True), (SECOND_CONNECTION, True), ([(", mandatory=True", "")], False)],
    ids=["only mandatory", "only mandatory, on a second connection", "only confirms"],
)
def test_the_card_of_a_lost_copy_says_whether_confirms_were_missing(replacements, lacks_confirms, verdict_on):
    verdict = verdict_on("12.2", edited_source(RETRYING, *replacements))
    assert verdict.requirement == catalogue.find("12.2").cite(8), VerdictCard(verdict).text()
    assert ("not enabled publisher confirms" in verdict.summary) == lacks_confirms, VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("stored", "has_entry"),
    [("exercises/12.1/production/trusts_field_types.py", False), ("exercises/12.1/wrong/not_idempotent.py", True)],
)
def test_a_card_shows_the_ledgers_entry_only_for_a_valid_job(stored, has_entry):
    exercise = catalogue.find("12.1")
    answer = Answer(exercise.takes, "source", full_source(judging.TESTS / stored).encode(), "answer.py")
    only = None if has_entry else production_cases(exercise)
    verdict = once_known(lambda: run_check(exercise, answer, seed=1, only=only))
    card = VerdictCard(verdict).text()
    assert verdict.misconception and ("ledger: sums[" in card) == has_entry, card


def test_a_failure_that_either_side_can_hide_is_not_blamed_on_the_client():
    exercise = catalogue.find("12.3")
    assert "client" not in exercise.misconceptions["takes_failed_for_done"].partition(". ")[0]
    assert "exception" in exercise._ladder(1).hints[0] and "exception" in exercise._ladder(1).hints[1]


def test_the_first_hints_of_the_election_cover_a_timeout_without_heartbeats():
    ladder = catalogue.find("09.1")._ladder(0)
    assert "forget" in ladder.hints[0] and "leader_timeout" not in ladder.hints[0]
    assert "leader_timeout" in ladder.hints[1]


@pytest.mark.long
def test_a_card_shows_a_deleted_leader_key_as_none(verdict_on):
    verdict = verdict_on("09.2", edited_source("exercises/09.2/wrong/gives_up_a_foreign_place.py"))
    assert any(line.startswith("etcd: leader is None, ") for line in verdict.evidence), VerdictCard(verdict).text()
