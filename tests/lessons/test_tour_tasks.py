"""The tour's checks accept other designs, and explain the usual mistakes. The answers are model-written."""

import re
import threading

import pytest

from labsupport.checks.answer import Answer
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons.tour_answers import MISTAKES, OTHER_DESIGNS, SLIPS, lines, source_of
from tests.support.judging import Judge, is_right

TASKS = [stop.exercises[0] for stop in catalogue.TOUR]


@pytest.fixture(scope="module")
def verdict_on(tmp_path_factory):
    def judged(task, replacements):
        exercise = catalogue.find(task)
        path = tmp_path_factory.mktemp("answer") / "answer.py"
        path.write_text(source_of(task, replacements), "utf-8")
        return once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))

    with Judge(*TASKS) as judge:
        yield judged


def blamed_lines(verdict):
    return re.findall(r"(?:First fix|Look at) line \d+ of \S+ `(.*)`", verdict.summary)


def tiered(rows):
    """Keep one mistake per requirement and diagnosis of T.3 and T.6 in CI. Their checks wait for a missing card."""
    first = {row[:3]: row for row in reversed(rows)}
    long = [row for row in rows if row[0] in ("T.3", "T.6") and first[row[:3]] is not row]
    return [pytest.param(*row, marks=[pytest.mark.long] * (row in long)) for row in rows]


@pytest.mark.parametrize(("task", "requirement", "misconception", "symptom", "replacements"), tiered(MISTAKES))
def test_a_mistake_gets_its_diagnosis(task, requirement, misconception, symptom, replacements, verdict_on):
    verdict = verdict_on(task, replacements)
    assert is_right(verdict, misconception) and symptom in verdict.summary, VerdictCard(verdict).text()
    assert verdict.requirement == catalogue.find(task).cite(requirement)
    # A card shows the check's values readably, and an empty one only with its origin, to the mistake that needs it.
    assert verdict.expected != "''" and not re.search(r"\bb'", verdict.expected), verdict.expected
    assert ("empty string" in verdict.summary) == ("empty string" in symptom), verdict.summary
    # These answers have no Python slip, so the only line that a card may blame is one that the mistake has changed.
    assert not [line for line in blamed_lines(verdict) if line in source_of(task, {})], verdict.summary


def test_a_card_names_the_error_that_the_wrong_except_clause_missed(verdict_on):
    card = VerdictCard(verdict_on("T.2", {"except grpc.RpcError": "except TimeoutError"})).text()
    assert "an RpcError with the status DEADLINE_EXCEEDED, which escaped" in card
    assert "`except TimeoutError` names the wrong class" in card and "`grpc.RpcError`" in card
    assert not re.search("debug_error_string|exits with status", card), card


@pytest.mark.parametrize(
    ("replacements", "is_wrong_class"),
    [
        ({"grpc.RpcError": "grpc.StatusCode.DEADLINE_EXCEEDED"}, True),
        ({"grpc.RpcError": "grpc.Timeout"}, True),
        ({"attempt == 3": "True"}, False),
        ({"attempt == 3": "True", "except": lines("except KeyError: pass", "    except")}, False),
        ({"attempt == 3": "True", "raise": "raise ValueError"}, False),
    ],
)
def test_an_except_clause_is_blamed_only_if_no_clause_has_caught_the_error(replacements, is_wrong_class, verdict_on):
    verdict = verdict_on("T.2", replacements)
    assert not verdict and ("names the wrong class" in verdict.summary) == is_wrong_class, verdict.summary


@pytest.mark.parametrize("reading", [".greeting", "['message']", ""])
def test_a_card_names_the_field_that_holds_the_greeting(reading, verdict_on):
    assert "field `message`" in verdict_on("T.2", {".message": reading}).summary


@pytest.mark.long  # The check waits until it is sure.
@pytest.mark.parametrize(("task", "statement"), [("T.1", "return"), ("T.6", "for delivery")])
def test_a_card_quotes_the_line_of_an_endless_loop(task, statement, verdict_on):
    verdict = verdict_on(task, {statement: lines("while True: abs(1)", statement)})
    card = VerdictCard(verdict).text().partition("What happened")[0]
    assert re.search(r"at line \d+: `while True: abs\(1\)`.* endless loop", card), card


def test_a_card_does_not_show_a_key_of_another_type_as_an_empty_list(verdict_on):
    assert "a Redis set under the key" in verdict_on("T.6", {"store.rpush": "store.sadd"}).got


def test_a_card_does_not_say_that_an_empty_put_has_stored_the_key(verdict_on):
    card = VerdictCard(verdict_on("T.4", {"stores[index].set(key, value)": "pass"})).text()
    assert "had called put with that key" in card and "like those above" not in card, card


def test_a_subscriber_that_crashes_on_its_first_message_passes_no_case(verdict_on):
    verdict = verdict_on("T.3", {"show(city": "await show(city"})
    assert verdict.failed_case == "a card is printed in Paris", VerdictCard(verdict).text()


@pytest.mark.parametrize(
    ("replacements", "marked"),
    [
        ({'channel.consume("orders")': 'iter(lambda: channel.basic_get("orders"), None)'}, "raises AttributeError"),
        ({'"orders"': '"orders", auto_ack=True'}, "basic.ack delivery_tag=1"),
    ],
    ids=["polls an empty queue", "acknowledges twice"],
)
def test_a_worker_that_crashes_after_its_first_jobs_passes_no_case(replacements, marked, verdict_on):
    verdict = verdict_on("T.6", replacements)
    assert verdict.failed_case == "two jobs arrive", VerdictCard(verdict).text()
    assert marked in str(verdict.record.opening), VerdictCard(verdict).text()


def test_the_run_opens_at_the_message_that_should_have_been_ignored(verdict_on):
    record = verdict_on("T.3", {"*.printed": ">"}).record
    assert record.is_named and "cards.lima.ordered" in str(record.opening), record.opening


@pytest.mark.parametrize(("task", "remark", "replacements"), OTHER_DESIGNS)
def test_another_design_passes_with_a_remark_only_if_it_is_unwise(task, remark, replacements, verdict_on):
    verdict = verdict_on(task, replacements)
    assert is_right(verdict, None), VerdictCard(verdict).text()
    said = verdict.summary.partition(". ")[2]
    assert remark in said and bool(remark) == bool(said), verdict.summary


@pytest.mark.parametrize(("task", "line", "explanation", "replacements"), SLIPS)
def test_a_slip_is_stated_once_and_blamed_on_its_own_line_only(task, line, explanation, replacements, verdict_on):
    verdict = verdict_on(task, replacements)
    card = VerdictCard(verdict).text().partition("What happened")[0]
    assert "Error" in verdict.got  # Programs read this field, although the card leaves it out.
    [blamed] = blamed_lines(verdict)
    assert line in blamed and card.count(explanation) == 1, card
    assert not re.search("no exception|was waiting for|probably missing", card), card


def test_an_answer_that_uses_the_notebooks_server_is_told_its_arguments():
    server = threading.Thread()

    async def follow_printing(nc, show):
        return server

    with pytest.raises(LearnerError, match=r"use the given arguments \(`nc`, `show`\)"):
        Answer.of(("follow_printing",), (follow_printing,))


@pytest.mark.parametrize("task", TASKS, ids=lambda task: task.id)
def test_every_requirement_and_diagnosis_has_a_mistake(task):
    mistakes = [mistake for mistake in MISTAKES if mistake[0] == task.id]
    assert {mistake[1] for mistake in mistakes} == {one.number for one in task.requirements}
    assert {mistake[2] for mistake in mistakes} >= task.misconceptions.keys()
