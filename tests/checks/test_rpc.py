"""Test `RpcStage`: it records calls in both directions, can hold a call, and gives fair verdicts.

The tests use small answers that look up words in a dictionary that the check provides.
"""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport.checks import stage
from labsupport.checks.answer import Answer
from labsupport.checks.rpc import RpcStage, obey, once
from labsupport.checks.run import run_check, situation
from labsupport.node.verdict import Outcome, Verdict
from tests.checks.own_exercises import own

GREETS = "def greet(word, log, language):\n    return word(language)\n"


def serve(given, tell, check):
    """Call the learner's function with the check's dictionary and log. This is the driver in the child process."""

    def greet(language: str) -> str:
        return given.greet(check.function("word"), check.function("log"), language)

    obey(tell, check, greet)


class Words(RpcStage):
    """A stage that offers a one-word dictionary and a log that discards its input."""

    gives = ("word", "log")

    def begin(self) -> None:
        self.start(serve)

    def word(self, language: str) -> str:
        return {"es": "Hola"}[language]


def verdict_on(tmp_path, source: str, *plays_these) -> Verdict:
    """Return the verdict on `source` from a stage whose cases are the given functions."""
    methods = {f"play_{number}": situation(f"{number}")(one) for number, one in enumerate(plays_these)}
    playing = type("Playing", (Words,), {"passed": "it greets"} | methods)
    path = tmp_path / "greet.py"
    path.write_text(source)
    exercise = own(playing.check, takes=("greet",))
    return run_check(exercise, Answer.from_file(("greet",), path), seed=1)


def test_one_call_from_the_answer_can_be_held_while_others_proceed(tmp_path):
    def play(words: Words) -> None:
        held = words.wire.stop_at(words.calling("word"))
        slow = words.peer.ask("greet", "es")
        words.until(lambda: held.reached, "a first call")
        assert words.ask("greet", "es") == "Hola" and not slow.done()
        words.let_go(held)
        assert words.until(slow.done, "its end") and slow.result() == "Hola"
        assert words.calls_of("word") == [("es",), ("es",)]

    verdict = verdict_on(tmp_path, GREETS, play)
    assert verdict.outcome is Outcome.PASS, verdict


def test_the_evidence_lists_all_calls_of_the_failing_case_only(tmp_path):
    def wrong(words: Words) -> None:
        words.must(words.ask("greet", "es") == "Adios", "", "another word", "Adios", "Hola")

    source = GREETS.replace("return", "log('asked'); return")
    verdict = verdict_on(tmp_path, source, lambda words: words.ask("greet", "es"), wrong)
    assert (verdict.outcome, verdict.summary) == (Outcome.FAIL, "another word")
    assert verdict.evidence == (
        "check -> your code: greet('es')",
        "your code, line 2: log('asked'); return word(language)",
        "your code -> check: log('asked')",
        "your code -> check: word('es')",
        "check -> your code: word returns 'Hola'",
        "your code returns 'Hola' from greet()",
        "your code -> check: returns 'Hola'",
    )


def test_a_call_without_waiting_is_shown_with_both_results_before_its_future_completes(tmp_path):
    def play(words: Words) -> None:
        words.begin_call("greet", "es").result(60)
        assert [str(event) for event in words.wire.shown] == [
            "check -> your code: greet('es')",
            "your code -> check: word('es')",
            "check -> your code: word returns 'Hola'",
            "your code -> check: greet returns 'Hola'",
        ]

    verdict = verdict_on(tmp_path, GREETS, play)
    assert verdict.outcome is Outcome.PASS, verdict


def test_an_exception_in_the_answer_is_shown_with_its_source_line(tmp_path):
    verdict = verdict_on(tmp_path, GREETS, lambda words: words.ask("greet", "tlh"))
    assert verdict.outcome is Outcome.FAIL and "raised an exception in greet" in verdict.summary
    assert "your code, line 2: return word(language)" in verdict.evidence
    assert "your code, line 2 raises KeyError: 'tlh'  <-- the failure" in verdict.evidence


@pytest.mark.parametrize(("is_demanded", "opening"), [(False, "raises RuntimeError"), (True, "returns 'Hola'")])
def test_an_exception_that_the_case_demands_is_not_blamed(tmp_path, is_demanded, opening):
    def play(words: Words) -> None:
        words.run.scene.expects_exceptions = is_demanded
        words.attempt("greet", "tlh")
        words.must(words.ask("greet", "es") == "Adios", "", "another word", at=words.last_reply)

    source = GREETS.replace("return", "if language != 'es': raise RuntimeError\n    return")
    assert verdict_on(tmp_path, source, play).record.opening.text == opening


@pytest.mark.parametrize(
    ("does", "outcome"),
    [
        ("import os; os._exit(3)", Outcome.FAIL),
        ("import time; time.sleep(600)", Outcome.FAIL),
        ("raise NotImplementedError", Outcome.NOT_STARTED),
    ],
    ids=["ends", "says nothing", "is not written yet"],
)
def test_an_answer_that_exits_hangs_or_is_unwritten_still_gets_a_verdict(tmp_path, monkeypatch, does, outcome):
    monkeypatch.setattr(stage, "PATIENCE_S", 3.0)
    source = f"def greet(word, log, language):\n    {does}\n"
    assert verdict_on(tmp_path, source, lambda words: words.ask("greet", "es")).outcome is outcome


def test_once_loads_a_single_value_for_concurrent_callers():
    loaded = []

    @once
    def load() -> object:
        loaded.append(object())
        time.sleep(0.1)  # This gives the other threads time to call `load`.
        return loaded[-1]

    with ThreadPoolExecutor(4) as pool:
        assert {*pool.map(lambda _: load(), range(4))} == {*loaded} and len(loaded) == 1
