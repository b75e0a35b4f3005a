"""A card of lessons 00 to 07 names only a cause that its check observed, and shows the half that failed.

Each model-written answer is a released reference solution with one mistake.
"""

import types

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.checks.test_diagnoses import faulty_source
from tests.lessons.edited_solution import full_source
from tests.support import judging
from tests.support.exercise_folders import answer_path

judge = judging.judge

REFUSE_AMOUNT = 'context.abort(grpc.StatusCode.INVALID_ARGUMENT, "amount must be positive")'
REFUSE_LANGUAGE = 'context.abort(grpc.StatusCode.NOT_FOUND, f"unknown language: {language!r}")'
ABORT_AT_THE_END = {
    "        for language in": "        unknown = []\n        for language in",
    REFUSE_LANGUAGE: "unknown.append(language); continue",
    '{request.name}!"\n': '{request.name}!"\n        if unknown: context.abort(grpc.StatusCode.NOT_FOUND, "unknown")\n',
}
ABORT_AGAIN = """return response
            except Exception as error:
                context.abort(context.code() or grpc.StatusCode.UNKNOWN, f"failed: {error}")
"""
GATHER_AT_THE_END = """import asyncio
    backlog = []
    async def receive(message):
        backlog.append(message) if stop.is_set() else await handle(message)
    subscription ="""
SKIP_EMPTY = """async def receive(message):
        if message.data: await handle(message)
    subscription ="""
RESPOND = "await message.respond(json.dumps(reply).encode())"

# Each mistake has its diagnosis, and words of the card's summary or of the values that it compares.
MISTAKES = {
    "02.1-aborts_at_the_end": ("", "sent further responses", ABORT_AT_THE_END),
    "02.2-replaces_the_details": ("", "changed the details", {"return response\n": ABORT_AGAIN}),
    "02.3-refused_but_applied": (
        "",
        "in the ledger",
        {REFUSE_AMOUNT: "context.set_code(grpc.StatusCode.INVALID_ARGUMENT)"},
    ),
    "02.3-counts_from_zero": ("", "start at 1", {"self.number = 0": "self.number = -1"}),
    "02.4-constant_limit": (
        "constant_backoff",
        "exponential backoff",
        {"self.random() * backoff_s": "self.random() / 10"},
    ),
    "04.1-skips_empty_payloads": (
        "",
        "(empty)",
        {
            "cb=handle": "cb=receive",
            "subscription =": SKIP_EMPTY,
        },
    ),
    "04.1-gathers_at_the_end": (
        "",
        "at the same time",
        {
            "cb=handle": "cb=receive",
            "subscription =": GATHER_AT_THE_END,
            "subscription.drain()": "subscription.drain()\n    await asyncio.gather(*map(handle, backlog))",
        },
    ),
    "04.2-replies_with_str": ("", "not valid JSON", {"json.dumps(reply)": "str(reply)"}),
    "04.2-error_as_text": (
        "",
        "not valid JSON",
        {'{"error": str(error)}': "None; return await message.respond(b'no')"},
    ),
    "04.2-silent_about_zero": ("", "whose sum is 0", {RESPOND: f'if "error" in reply or reply["sum"]: {RESPOND}'}),
}
IN_CI = {"02.3-refused_but_applied", "04.2-replies_with_str"}


def stored_verdict(stored, judge, tmp_path):
    exercise = catalogue.find(stored.partition("/")[0])
    path = tmp_path / "answer.py"
    path.write_text(full_source(answer_path("wrong", stored)), "utf-8")
    return once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))


def source_of(name):
    return faulty_source(types.SimpleNamespace(exercise=name.partition("-")[0], fault=MISTAKES[name][2]), None)


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.long] * (name not in IN_CI)) for name in MISTAKES]
)
def test_a_card_says_what_the_check_observed(name, judge, tmp_path):
    diagnosis, words, _ = MISTAKES[name]
    exercise = catalogue.find(name.partition("-")[0])
    path = tmp_path / "answer.py"
    path.write_text(source_of(name), "utf-8")
    verdict = once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))
    assert verdict.misconception == diagnosis and judging.is_right(verdict, diagnosis), VerdictCard(verdict).text()
    assert words in f"{verdict.summary} {verdict.expected} {verdict.got}", VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("stored", "shown", "hidden"),
    [
        ("02.3/timeout_taken_as_did_not_happen", "check: returns ('refused', None)", "['"),
        ("03.3/first_failure_sticks", "callers[0] = Caller(", "returns 0"),
        ("03.3/late_reply_taken_for_the_next", "got: Item(sku='late', quantity=1)", "['late', 1]"),
        ("04.2/error_taken_for_result", "ask returns ('done', ", "['done'"),
        ("05.1/unnamed-stops_at_refusal", "check: returns [('account-", "[['"),
    ],
)
def test_a_card_shows_the_learners_result_and_not_the_drivers(stored, shown, hidden, judge, tmp_path):
    card = VerdictCard(stored_verdict(stored, judge, tmp_path)).text()
    assert shown in card and hidden not in card, card


@pytest.mark.long
def test_the_run_opens_at_the_commit_that_the_card_is_about(judge, tmp_path):
    verdict = stored_verdict("05.2/offset_of_the_last", judge, tmp_path)
    assert verdict.got == "offset 3" and str(verdict.record.opening).endswith("offset=3"), VerdictCard(verdict).text()


def test_the_run_opens_at_the_first_lookup_for_a_canceled_call(judge, tmp_path):
    verdict = stored_verdict("02.1/ignores_cancellation", judge, tmp_path)
    lookups = [event for event in verdict.record.events if event.text.startswith("phrase(")]
    assert verdict.record.opening is lookups[1], VerdictCard(verdict).text()
    assert "Locally cancelled" not in VerdictCard(verdict).text()


@pytest.mark.long
def test_the_run_opens_at_the_first_attempt_with_a_reused_number(judge, tmp_path):
    verdict = stored_verdict("02.3/one_number_for_two_deposits-number_reused_after_giving_up", judge, tmp_path)
    opening = verdict.record.opening
    assert opening is next(event for event in verdict.record.events if event.text == opening.text)
    assert opening.text.startswith("Deposit("), VerdictCard(verdict).text()


def test_a_card_does_not_guess_which_of_two_primary_owners_is_right(judge, tmp_path):
    verdict = stored_verdict("07.1/unnamed-sorted_owners", judge, tmp_path)
    assert "the first of five owners" in verdict.summary and not verdict.expected, VerdictCard(verdict).text()
