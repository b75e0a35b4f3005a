"""Test the waits, timeouts and evidence of `Stage`, with small programs that reach a real Redis through the wiretap.

The examples in the module's docstring are tested in test_stage_manual.py.
"""

from __future__ import annotations

import contextlib
import ctypes
import itertools
import re

import pytest
import redis

from labsupport.checks import stage
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import Stage
from labsupport.errors import ServiceError
from labsupport.node.verdict import Outcome
from labsupport.observe.wiretap.reader import MalformedMessage, UnreadableMessage
from labsupport.observe.wiretap.resp import RespDecoder
from labsupport.processes import platforms
from labsupport.services import Redis
from labsupport.view.cards import HAPPENED, VerdictCard
from tests.checks.own_exercises import once_known, own

CONNECT = "import time, redis\ndef work(url):\n    store = redis.Redis.from_url(url)\n"


def call_it(given, tell, url):
    """Call the learner's function with the URL of a store. This is the driver in the child process."""
    given.work(url)


@pytest.fixture(scope="module")
def store():
    with Redis() as server:
        yield server


def verdict_on(tmp_path, store, lines: str, play):
    """Return the verdict of the single case `play` on a program that connects to Redis and then runs `lines`."""

    class Trying(Stage):
        @situation("the only one")
        def only(self) -> None:
            play(self, self.launch("worker", call_it, url=self.wire.relay(store.url, "worker")))

    path = tmp_path / "work.py"
    path.write_text(CONNECT + "".join(f"    {line}\n" for line in lines.split("; ")))
    exercise = own(Trying.check, takes=("work",), misconceptions={"known": "It is known."})
    return run_check(exercise, Answer.from_file(("work",), path), seed=1)


def asked(actors: Stage, key: str) -> bool:
    return any(event.concerns([key]) for event in actors.events if event.sent)


def test_a_silent_program_times_out_and_the_evidence_shows_its_current_line(tmp_path, store, monkeypatch):
    monkeypatch.setattr(Stage, "silence_s", 0.3)
    verdict = verdict_on(
        tmp_path,
        store,
        "store.set('a', 1); time.sleep(60)",
        lambda actors, worker: actors.until(lambda: asked(actors, "second"), "a second key", by=worker),
    )
    assert verdict.outcome is Outcome.FAIL and "a second key" in verdict.summary
    assert any("time.sleep(60)" in line for line in verdict.evidence)


def waits_for_a_key(actors: Stage, worker) -> None:
    actors.until(lambda: asked(actors, "key"), "a key", by=worker)


def demands_a_key(actors: Stage, worker) -> None:
    worker.wait(stage.SERVERS_S)
    actors.must(asked(actors, "key"), misconception="known", sentence="no key was set")


def top_of_card(tmp_path, store, lines, play) -> str:
    return VerdictCard(once_known(lambda: verdict_on(tmp_path, store, lines, play))).text().partition(HAPPENED)[0]


@pytest.mark.parametrize("goes_on", [False, True])
def test_a_card_tells_of_a_timeout_only_if_it_ended_the_case(tmp_path, store, goes_on):
    def play(actors, worker):
        actors.until(lambda: worker.sleeps, "a sleep", by=worker)
        actors.happens(lambda: False, silence_s=0.1, by=worker)
        if goes_on:
            actors.happens(lambda: True, by=worker)
        actors.must(False, misconception="", sentence="no key was set")

    card = top_of_card(tmp_path, store, "store.ping(); time.sleep(600)", play)
    told = re.findall(r"stopped waiting after [\d.]+ s(.*)", card)
    assert told == ([] if goes_on else [", while `work` was at line 5: `time.sleep(600)`."]), card


@pytest.mark.parametrize(
    ("line", "is_working"),
    [("store.blpop('jobs')", False), pytest.param("while True: sum(range(10**6))", True, marks=pytest.mark.long)],
)
def test_a_card_tells_of_a_timeout_only_if_the_code_was_working(tmp_path, store, line, is_working):
    def play(actors, worker):
        actors.until(lambda: asked(actors, "first"), "a request", by=worker)
        actors.must(actors.happens(lambda: False, silence_s=0.1, by=worker), misconception="", sentence="no key")

    lines = f"store = redis.Redis.from_url(url, socket_timeout=None); store.get('first'); {line}"
    card = top_of_card(tmp_path, store, lines, play)
    assert "No key" in card and ("stopped waiting" in card) == is_working, card


BLOCKS = "store = redis.Redis.from_url(url, socket_timeout=None); "
CALLS_BACK = "import heapq; heapq.nsmallest(1, [1], key=handle)"


@pytest.mark.parametrize(
    ("lines", "what", "told"),
    [
        (
            "store.blpop('jobs')",
            "`work` to return",
            "`work` had not returned. It was at line 5: `store.blpop('jobs')`.",
        ),
        (
            "while True: store.set('did', 'jobs')",
            "`work` to return",
            "line 5: `while True: store.set('did', 'jobs')`. It was still se",
        ),
        (
            "while True: store.set('did', 'jobs')",
            "a key",
            "while `work` was at line 5: `while True: store.set('did', 'jobs')`. It",
        ),
        (
            "def take(): store.blpop('jobs'); take()",
            "work() to return",
            "`work` had not returned. It was at line 5, in `t",
        ),
        (
            f"def handle(job): store.blpop('jobs'); {CALLS_BACK}",
            "a key",
            "`handle` had not returned. It was at line 5:",
        ),
        # A worker is meant to block, also in a helper.
        ("store.blpop('jobs')", "a key", ""),
        ("def take(): store.blpop('jobs'); take()", "a key", ""),
    ],
)
def test_a_timeout_names_the_function_that_should_have_returned(tmp_path, store, monkeypatch, lines, what, told):
    def play(actors, worker):
        actors.until(lambda: asked(actors, "jobs"), "a request", by=worker)
        with monkeypatch.context() as patch:
            patch.setattr(stage, "PATIENCE_S", 0.2)
            actors.until(lambda: False, what, by=worker)

    card = top_of_card(tmp_path, store, BLOCKS + lines, play)
    assert told in card and ("timeout:" in card) == bool(told), card


@pytest.mark.parametrize(("caught", "mentions"), [("TimeoutError", 1), ("redis.RedisError", 0)])
@pytest.mark.parametrize("play", [demands_a_key, waits_for_a_key])
def test_a_card_names_an_exception_once_if_it_escaped(tmp_path, store, play, caught, mentions):
    card = top_of_card(tmp_path, store, f"try: store.execute_command('NONSENSE'); except {caught}: pass", play)
    assert card.count("ResponseError") == mentions, card


def test_a_card_omits_an_exception_after_which_the_case_restarted_the_code(tmp_path, store):
    def play(actors, worker):
        worker.wait(stage.SERVERS_S)
        assert worker.failure.kind == "ResponseError"
        demands_a_key(actors, actors.launch("worker", call_it, url=actors.wire.relay(store.url, "worker")))

    card = top_of_card(tmp_path, store, "if store.incr('lives') % 2: store.execute_command('NONSENSE')", play)
    assert "No key was set" in card and "ResponseError" not in card, card


def forbids_a_key(actors: Stage, worker) -> None:
    worker.wait(stage.SERVERS_S)
    actors.must(not asked(actors, "key"), misconception="known", sentence="a key was set")


@pytest.mark.parametrize(
    ("play", "error", "is_sent", "explanation"),
    [
        (waits_for_a_key, UnreadableMessage("it is compressed"), True, "worker to Redis, because it is compressed"),
        (demands_a_key, MalformedMessage("a new type"), False, "from Redis to worker"),
        (forbids_a_key, KeyError(7), True, "the decoder raised KeyError(7)"),
    ],
)
def test_a_message_that_is_not_decoded_gives_unknown(tmp_path, store, monkeypatch, play, error, is_sent, explanation):
    decode = RespDecoder._decode

    def fail_in_one_direction(self, data, sent):
        if sent == is_sent:
            raise error
        return decode(self, data, sent)

    monkeypatch.setattr(RespDecoder, "_decode", fail_in_one_direction)
    verdict = verdict_on(tmp_path, store, "store.set('key', 1)", play)
    assert verdict.outcome is Outcome.UNKNOWN and explanation in verdict.summary


def test_a_message_that_the_program_has_malformed_still_fails(tmp_path, store):
    lines = r"raw = store.client().connection; raw.send_packed_command([b'*x\r\n']); raw.read_response()"
    verdict = verdict_on(tmp_path, store, lines, waits_for_a_key)
    assert verdict.outcome is Outcome.FAIL
    assert any("worker sent the invalid length 'x'" in line for line in verdict.evidence)


def test_a_program_whose_response_has_just_arrived_gets_extra_time(tmp_path, store, monkeypatch):
    monkeypatch.setattr(Stage, "silence_s", 0.3)
    ours = redis.Redis.from_url(store.url)

    def play(actors, worker):
        actors.round_trip = lambda: ours.rpush("line", "an answer")
        actors.until(lambda: asked(actors, "afterwards"), "a key", by=worker)

    verdict = verdict_on(tmp_path, store, "store.blpop('line'); store.set('afterwards', 1)", play)
    assert verdict.outcome is Outcome.PASS, verdict.summary


def test_the_silence_timeout_does_not_apply_before_the_first_request(tmp_path, store, monkeypatch):
    monkeypatch.setattr(Stage, "silence_s", 0.1)
    verdict = verdict_on(
        tmp_path,
        store,
        "time.sleep(1); store.set('late', 1)",
        lambda actors, worker: actors.until(lambda: asked(actors, "late"), "a key", by=worker),
    )
    assert verdict.outcome is Outcome.PASS


def test_a_program_does_not_count_as_connected_because_an_earlier_one_had_the_same_name(tmp_path, store):
    def play(actors, worker):
        assert worker.wait(60) and asked(actors, "late")
        another = actors.launch("worker", call_it, url=actors.wire.relay(store.url, "worker"))
        assert not stage._ProgressTimer(actors.wire, another, "worker", 1.0)._has_connected

    assert verdict_on(tmp_path, store, "time.sleep(1); store.set('late', 1)", play).outcome is Outcome.PASS


def test_a_timeout_error_is_unknown_only_if_the_program_was_starved_of_cpu(tmp_path, store, monkeypatch):
    lines = "time.sleep(0.5); raise TimeoutError('no answer')"
    play = lambda actors, worker: actors.until(lambda: False, "a key", by=worker)  # noqa: E731
    monkeypatch.setattr(platforms.CpuWait, "read_s", lambda self: 0.0)
    assert once_known(lambda: verdict_on(tmp_path, store, lines, play)).outcome is Outcome.FAIL
    starved_s = itertools.count(0, 2)
    monkeypatch.setattr(platforms.CpuWait, "read_s", lambda self: next(starved_s))
    assert verdict_on(tmp_path, store, lines, play).outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(("error", "outcome"), [("TimeoutError", Outcome.UNKNOWN), ("KeyError", Outcome.FAIL)])
def test_a_stall_of_the_check_excuses_a_timeout_error_and_no_other(tmp_path, store, error, outcome):
    def play(actors, worker):
        ctypes.PyDLL(None).usleep(1_200_000)  # Like a garbage collection, this stops all threads of the process.
        with redis.Redis.from_url(store.url) as client:
            client.rpush("resumed", 1)
        worker.wait(60)
        actors.must(False, misconception="", sentence="the worker has stopped")

    lines = f"list(iter(lambda: store.lpop('resumed') or time.sleep(0.05), b'1')); raise {error}"
    assert verdict_on(tmp_path, store, lines, play).outcome is outcome


def test_an_error_reaches_the_context_managers_that_the_stage_entered():
    told = []

    @contextlib.contextmanager
    def lent():
        try:
            yield
        except ServiceError as error:
            told.append(error)
            raise

    with pytest.raises(ServiceError) as raised, Stage(None, None) as actors:
        actors._open.enter_context(lent())
        raise ServiceError("it does not answer")
    assert told == [raised.value]


def test_each_step_is_held_until_the_next_one_is_requested(tmp_path, store):
    def play(actors: Stage, worker) -> None:
        stop = actors.wire.stop_at(lambda event: event.kind == "command" and event.name == "SET")
        steps = actors.steps(worker, stop)
        for key in ("first", "second"):
            assert next(steps).event.words[1] == key
        assert not asked(actors, "third")

    lines = "store.set('first', 1); store.set('second', 1); store.set('third', 1); time.sleep(60)"
    verdict = verdict_on(tmp_path, store, lines, play)
    assert verdict.outcome is Outcome.PASS, "\n".join(verdict.evidence)


def test_the_evidence_marks_the_last_matching_message_since_the_story_call(tmp_path, store):
    ours = redis.Redis.from_url(store.url)

    def play(actors: Stage, worker) -> None:
        def is_set() -> bool:
            return any(event.kind == "reply" and event.concerns(["mine before"]) for event in actors.wire.events)

        actors.until(is_set, "a key to be set", by=worker)
        actors.story("mine")
        ours.rpush("go on", 1)
        actors.until(lambda: asked(actors, "other"), "another key", by=worker)
        assert not actors.last_sent(about="mine before") and not actors.last_sent("ack")
        assert not actors.last_sent(by="another worker")
        proof = actors.last_sent("command", about="mine", by="worker")
        actors.must(False, misconception="known", sentence="it is wrong", evidence=["one more line"], at=proof)

    lines = "store.set('mine before', 1); store.blpop('go on'); store.set('mine', 1); store.set('other', 1); "
    verdict = verdict_on(tmp_path, store, f"{lines}time.sleep(60)", play)
    assert (verdict.summary, verdict.misconception) == ("it is wrong", "known")
    assert verdict.evidence[-1] == "one more line"
    marked = [line for line in verdict.evidence if "<--" in line]
    assert marked == ["worker -> Redis: SET mine 1  <-- start reading here"]


@pytest.mark.parametrize("misconception", ["unlisted", {"known": False, "unlisted": True}])
def test_a_misconception_that_the_exercise_does_not_list_is_a_bug_in_the_check(tmp_path, store, misconception):
    def play(actors: Stage, worker) -> None:
        actors.must(False, misconception=misconception, sentence="it is wrong")

    verdict = verdict_on(tmp_path, store, "time.sleep(60)", play)
    assert verdict.outcome is Outcome.UNKNOWN
    assert "lists no misconception 'unlisted'" in verdict.evidence[-1]
