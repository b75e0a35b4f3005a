"""A card quotes what the learner's function has really returned. The answers are model-written."""

import collections
import json

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.observe.child import reports
from labsupport.observe.child.returned import MAX_QUOTE_LENGTH, capture, capture_items, quote
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons.tour_answers import source_of
from tests.support import judging
from tests.support.climbing import answer_with, steps

judge = judging.judge

FUNCTIONS = {
    "T.1": "live_workers",
    "T.2": "greet",
    "T.4": "get",
    "T.5": "campaign",
    "T.7": "count_cards",
    "02.3": "Teller.deposit",
    "03.2": "new_version",
    "03.3": "Caller.call",
    "04.2": "ask",
    "05.1": "send_events",
    "06.1": "subscribe",
    "06.2": "publish_orders",
    "06.3": "audit",
    "07.1": "Ring.owners",
    "07.3": "merge",
    "08.3": "book",
    "08.4": "move",
    "12.3": "send_labels",
    "13.3": "index",
    "15.2": "recover",
}
QUICK = ("T.1", "T.2", "T.4", "T.5", "T.7", "06.3", "07.1", "07.3")
# Sorting, `str`, `list`, `bool` and JSON each change at least one of these.
RESULTS = ("None", "(9, 'b', 'a')", "[('z', 2), ('y', {1: (2,)})]")
ODD_CLASSES = """
class Hangs:
    def __repr__(self):
        while True:
            pass
class Fails:
    def __repr__(self):
        raise RuntimeError("no text")
"""


def returning(exercise_id, expression, function=""):
    """Return a right answer whose function returns `expression`, which may use its `result`."""
    function = function or FUNCTIONS[exercise_id]
    right = source_of(exercise_id, {}) if exercise_id[0] == "T" else steps(catalogue.find(exercise_id))[-1]
    name = function.rpartition(".")[2]
    wait = "await " if f"async def {name}(" in right else ""
    head = f"{'async ' if wait else ''}def changed(*arguments, **options):"
    body = f"    result = {wait}right(*arguments, **options)\n    return {expression}"
    if "." in function:
        return f"{right}\n{ODD_CLASSES}\nright = {function}\n{head}\n{body}\n{function} = changed\n"
    return f"{right}\n{ODD_CLASSES}\nright = {function}\n{head.replace('changed', name)}\n{body}\n"


def verdict_on(judge, exercise_id, expression, function=""):
    exercise = catalogue.find(exercise_id)
    source = returning(exercise_id, expression, function)

    def answer():
        is_tour = exercise_id[0] == "T"
        return Answer(exercise.takes, "source", source.encode(), "a.py") if is_tour else answer_with(exercise, source)

    return once_known(lambda: judge.verdict(exercise, answer(), seed=1))


def case(exercise_id, *fields):
    marks = [pytest.mark.xdist_group(exercise_id), *[pytest.mark.long] * (exercise_id not in QUICK)]
    return pytest.param(exercise_id, *fields, marks=marks)


@pytest.mark.parametrize(("exercise_id", "result"), [case(one, result) for one in FUNCTIONS for result in RESULTS])
def test_a_card_quotes_the_real_result(exercise_id, result, judge):
    verdict = verdict_on(judge, exercise_id, result)
    card = VerdictCard(verdict).text()
    assert verdict.outcome is Outcome.FAIL and result in f"{verdict.summary} {verdict.got}", card
    assert "raised" not in verdict.summary, card


@pytest.mark.parametrize(
    ("exercise_id", "function", "expression", "shown"),
    [
        case("T.1", "", "sorted(arguments[0], key=arguments[0].get)", "['bob', 'cy', 'ann']"),
        case("T.1", "", "(name for name in result)", "<generator object"),
        case("07.3", "write", "[result[1], result[0]]", "['milk', {'ann': 1}]"),
        case("07.3", "", "reversed([*result, ({'Z': 1}, 'z')])", "with the items [({'Z': 1}, 'z'), ("),
        case("04.2", "serve", "(1, 2)", "returned (1, 2) instead"),
        case("08.4", "", "result or 0.0", ""),
        case("13.3", "", "result.map(lambda entry: [entry[1], entry[0]])", "[['p"),
        case("T.5", "", "Hangs() if result else False", ""),
        case("T.5", "", "Fails() if result else False", ""),
        case("T.5", "", "list(range(10**6)) if result else False", ""),
        case("07.1", "", "iter(result)", ""),
        case("07.3", "", "(version for version in result)", ""),
    ],
)
def test_a_changed_result_is_shown_or_else_passes(exercise_id, function, expression, shown, judge):
    verdict = verdict_on(judge, exercise_id, expression, function)
    card = VerdictCard(verdict).text()
    assert verdict.outcome is (Outcome.FAIL if shown else Outcome.PASS), card
    assert shown in f"{verdict.summary} {verdict.got}" and len(verdict.summary) < 1000, card


@pytest.mark.parametrize("exercise_id", ["T.1", "T.7", "07.1"])
@pytest.mark.parametrize(
    ("expression", "shown"),
    [("[Hangs()]", "[<Hangs>]"), ("Fails()", "<Fails>"), ("['x' * 50] * 10**5", "['xxx")],
)
def test_an_odd_value_gives_a_short_card(exercise_id, expression, shown, judge):
    verdict = verdict_on(judge, exercise_id, expression)
    card = VerdictCard(verdict).text()
    assert verdict.outcome is Outcome.FAIL and shown in verdict.got and len(card) < 4000, card


@pytest.mark.parametrize(
    "value",
    [
        *(None, True, 1.5, "it's", b"\xff", (), (1,), set(), {2}, frozenset({1}), {1: (2, [3])}, range(3), int),
        *({"a": 1}.keys(), {"a": 1}.items(), collections.deque([1]), collections.Counter("a"), OSError(1, "x")),
        reports.Result(3),
        list(range(50)),
    ],
    ids=repr,
)
def test_a_quote_is_the_values_repr(value):
    assert quote(value) == repr(value)


def test_quoting_advances_no_iterator():
    numbers = (number for number in range(3))
    assert "generator" in quote([numbers]) and "generator" in capture(numbers).text
    assert capture_items(numbers).value == [0, 1, 2]


def test_a_circular_value_is_short_and_can_be_sent():
    circle = []
    circle.append(circle)
    returned = reports.decode(reports.encode(reports.Result(capture(circle)))).value
    assert returned.value is None and len(f"{returned}") == MAX_QUOTE_LENGTH


def test_the_check_compares_json_and_shows_python():
    result = {1: ("a",)}
    returned = reports.decode(reports.encode(reports.Result(capture(result)))).value
    assert (returned.value, str(returned)) == (json.loads(json.dumps(result)), repr(result))


@pytest.mark.long
def test_a_returned_event_that_exceeds_the_clients_limit_is_named(judge):
    exercise = catalogue.find("05.1")
    right = (judging.TESTS / "exercises" / "05.1" / "right" / "strike_out_failures.py").read_text()
    answer = answer_with(
        exercise, right.replace("KafkaException:\n            failed.add(number)", "KafkaException: pass")
    )
    verdict = once_known(lambda: judge.verdict(exercise, answer, seed=1, only=["an event is too large for the client"]))
    assert verdict.outcome is Outcome.FAIL and "returned the oversized event as stored" in verdict.summary


def test_a_quote_hides_a_password_among_settings():
    assert quote([{"user": "lab", "password": "s3cr3t"}]) == "[{'user': 'lab', 'password': '***'}]"
    assert quote({"password": None, 1: "password"}) == "{'password': None, 1: 'password'}"


def test_a_clock_that_a_later_write_changes_is_rejected(judge):
    exercise = catalogue.find("07.3")
    right = (judging.TESTS / "exercises" / "07.3" / "right" / "compares_each_writer.py").read_text()
    shared = right.replace("value):\n    clock = {}", "value, clock={}):\n    clock.clear()")
    verdict = once_known(lambda: judge.verdict(exercise, answer_with(exercise, shared), seed=1))
    assert verdict.outcome is Outcome.FAIL and not verdict.stages[0].is_done
    assert verdict.got.startswith("({'ann': 1}, 'milk'), which later calls changed to ({")


@pytest.mark.long
def test_the_orders_are_shown_as_the_bytes_that_were_passed(judge):
    card = VerdictCard(verdict_on(judge, "06.2", "[body.decode() for body in result]")).text()
    assert "calls publish_orders with [('order', b'tea')]" in card and "returned ['tea'] instead" in card
