"""Test `Trial`: nodes run in the judge's simulation, verdicts are deterministic, and no node class breaks the judge."""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import textwrap
import threading
import types

import pytest

from labsupport import LearnerError, drawn, message
from labsupport.checks import batch, node_judge, screening
from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check, situation
from labsupport.checks.trial import Trial
from labsupport.lessons import catalogue
from labsupport.node import messages
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Link
from labsupport.node.verdict import Outcome
from labsupport.notebook import cells
from tests.checks.own_exercises import once_known, own
from tests.support.waiting import until


@message
class Ask:
    number: int


@message
class Answered:
    number: int


class Asker(Node):
    """A client that sends a request to every node every 100 ms."""

    def on_start(self, ctx):
        self.number = 0
        ctx.set_timer("ask", 0.1)

    def on_timer(self, name, ctx):
        self.number += 1
        for peer in ctx.peers:
            ctx.send(peer, Ask(self.number))
        ctx.set_timer("ask", 0.1)

    def on_answered(self, message, sender, ctx):
        ctx.note("heard", number=message.number)


class Asking(Trial):
    passed = "each question was answered once"
    storm = "storm"
    runs = 2

    @situation("a client asks two nodes")
    def asked(self):
        told = set()
        for event in self.play(2, 0.55, clients={"c1": Asker}).trace.of_kind("send"):
            if event.label == "answered":
                fact = (event.node, event.body["number"])
                sentence = f"{event.node} has answered {event.body['number']} twice"
                self.must(
                    fact not in told, "answers_twice", sentence, show=lambda one, last=event: one.index <= last.index
                )
                told.add(fact)
        self.must(told, "never_answers", "no answer has come")

    @situation("one of them dies and starts again")
    def restarted(self):
        self.play(2, 1.0, Crash("n1", 0.5, 0.1), clients={"c1": Asker})


START = """
from labsupport import Node, message

@message
class Ask:
    number: int

@message
class Answered:
    number: int

class Subject(Node):
"""
RIGHT = """
def on_ask(self, message, sender, ctx):
    ctx.reply(message, Answered(message.number))
"""
BUSY = """
def on_start(self, ctx):
    self.total = ctx.load("total", 0)
    ctx.set_timer(("wake", 1), ctx.random.uniform(0.01, 0.05))

async def on_timer(self, name, ctx):
    ctx.set_timer(name, ctx.random.uniform(0.01, 0.05))
    self.total += 1
    ctx.save(total=self.total, list=[self.total] * 3)
    try:
        answer = await ctx.rpc(ctx.peers[0], Ask(self.total), timeout_s=0.02)
        ctx.note("answered", number=answer.number, at=ctx.now())
    except TimeoutError:
        ctx.spawn(self.nap(ctx))
    except RequestFailed as refused:
        ctx.note("refused", code=refused.code)
    ctx.cancel_timer("nothing")

async def nap(self, ctx):
    await ctx.sleep(0.01)
    ctx.send(ctx.me, Answered(0))

def on_ask(self, message, sender, ctx):
    ctx.reply(message, Answered(message.number) if message.number % 3 else Error(1000, "no multiples of three"))

def on_answered(self, message, sender, ctx):
    ctx.note("told", draw=ctx.random.random())
"""


def source(methods: str) -> str:
    return START.replace("Node, message", "Error, Node, RequestFailed, message") + textwrap.indent(methods, "    ")


def exercise(trial: type[Trial] = Asking) -> Exercise:
    misconceptions = dict.fromkeys(["answers_twice", "never_answers", "storm"], "That is wrong.")
    return own(trial.check, replay=trial.replay, takes=("Subject",), misconceptions=misconceptions)


def answered(tmp_path, methods: str) -> Answer:
    file = tmp_path / "answer.py"
    file.write_text(source(methods))
    return Answer.from_file(("Subject",), file)


def verdict_on(tmp_path, methods: str, trial: type[Trial] = Asking, seed=1):
    return run_check(exercise(trial), answered(tmp_path, methods), seed=seed)


# ------------------------------------------------------------------------------------------------ determinism


SAVES = {"loss": 0.1, "duplicate": 0.1, "crashes_per_s": 2, "pauses_per_s": 1, "crash_at_save": 0.2, "skew": 0.1}


class Busy(Trial):
    @situation("much goes wrong")
    def much(self):
        self.play(3, 4.0, until_s=3.0, **SAVES)


def test_a_judged_run_matches_an_in_process_run_with_the_same_seed(tmp_path):
    module = types.ModuleType("answer")
    exec(source(BUSY), module.__dict__)
    answer = answered(tmp_path, BUSY)
    kinds: set[str] = set()
    try:
        with node_judge.Session(answer) as nodes:
            for seed in range(8):
                judged, here = (
                    Busy.replay(given, "much goes wrong", seed).trace
                    for given in (nodes.kinds, {"Subject": module.Subject})
                )
                assert [str(event) for event in judged] == [str(event) for event in here]
                assert judged.as_json() == here.as_json()
                kinds.update(event.kind for event in judged)
                assert {note["code"] for note in judged.notes("refused")} == {1000}
                assert any("save" in event.label for event in judged.of_kind("crash"))
    finally:
        answer.close()
    assert {"timer", "timeout", "wake", "save", "note", "crash", "restart", "lose"} <= kinds


def test_each_run_of_a_batch_matches_the_same_run_in_one_process(tmp_path, monkeypatch):
    monkeypatch.setattr(batch, "WIDTH", 3)  # Later runs reuse the simulations' numbers.
    monkeypatch.setattr(batch, "TIMEOUT_S", 120.0)
    module = types.ModuleType("answer")
    exec(source(BUSY), module.__dict__)
    with contextlib.closing(answered(tmp_path, BUSY)) as answer, batch.Batch(answer) as nodes:
        plays = [functools.partial(Busy.replay, nodes.kinds, "much goes wrong", seed) for seed in range(8)]
        judged = [world.trace.as_json() for world in nodes.results(plays)]
    here = [Busy.replay({"Subject": module.Subject}, "much goes wrong", seed).trace.as_json() for seed in range(8)]
    assert judged == here


@pytest.mark.parametrize("slip", ["ctx.reply(message, Answered(1))", "1 / 0", "import os; os._exit(3)"])
def test_a_batch_does_not_change_the_verdict_on_a_rare_mistake(tmp_path, monkeypatch, slip):
    def graded():
        answer = answered(tmp_path, f"{RIGHT}    if ctx.random.random() < 0.1:\n        {slip}\n")
        return run_check(exercise(), answer, seed=3)

    batched = graded()
    monkeypatch.setattr(batch, "WIDTH", 0)
    assert batched.outcome is Outcome.FAIL and batched == graded()


def test_a_batch_follows_a_flood_to_its_end_in_only_one_run(tmp_path, monkeypatch):
    class Repeated(Asking):
        runs = batch.WIDTH

    ask, requests = batch._Slot.ask, collections.Counter()
    monkeypatch.setattr(batch._Slot, "ask", lambda slot, *args: requests.update([slot]) or ask(slot, *args))
    monkeypatch.setattr(batch, "TIMEOUT_S", 120.0)
    flood = "def on_ask(self, message, sender, ctx):\n    ctx.send(ctx.me, message)\n    ctx.send(ctx.me, message)\n"
    assert verdict_on(tmp_path, flood, Repeated).misconception == "storm"
    first, *later = requests.values()
    assert first > 10 * batch.MIN_LEAD and set(later) == {batch.MIN_LEAD + 1}


def test_long_runs_share_their_round_trips_once_one_of_them_has_passed(tmp_path, monkeypatch):
    exchange, widths = batch.Batch._exchange, []

    def counted(nodes, requests, *args):
        widths.append(len(requests))
        return exchange(nodes, requests, *args)

    monkeypatch.setattr(batch, "MIN_LEAD", 1)
    monkeypatch.setattr(batch, "TIMEOUT_S", 120.0)
    with contextlib.closing(answered(tmp_path, RIGHT)) as answer, batch.Batch(answer) as nodes:
        monkeypatch.setattr(batch.Batch, "_exchange", counted)
        play = functools.partial(Asking.replay, nodes.kinds, "a client asks two nodes", 0)
        assert len(list(nodes.results([play] * 4))) == 4
    assert [width for width, _ in itertools.groupby(widths)] == [4, 1, 3]


NAMED_TIMERS = """
def on_start(self, ctx):
    import enum
    self.names = first, second = {}
    ctx.set_timer(first, 0.1)
    ctx.set_timer(second, 0.2)

def on_timer(self, name, ctx):
    ctx.note(name, is_first=name is self.names[0])
    ctx.cancel_timer(self.names[1])
"""


@pytest.mark.parametrize(
    "names",
    [
        "list(enum.Enum('Timer', 'A B'))",
        "list(enum.Enum('Timer', 'A B', type=str))",
        "list(enum.IntEnum('Timer', 'A B'))",
        "[(one, 'n2') for one in enum.Enum('Timer', 'A B')]",
        "object(), object()",
        "b'a', frozenset([1])",
        "None, 1.5",
    ],
)
def test_any_hashable_value_names_a_timer_in_a_check_as_in_a_replay(tmp_path, names):
    methods = NAMED_TIMERS.format(names)
    module = types.ModuleType("answer")
    exec(source(methods), module.__dict__)
    with contextlib.closing(answered(tmp_path, methods)) as answer, node_judge.Session(answer) as nodes:
        judged, here = (Trial(kinds, "", 1).play(1, 1.0).trace for kinds in (nodes.kinds, {"S": module.Subject}))
    assert judged.as_json() == here.as_json()
    assert [event.fields for event in judged.of_kind("note")] == [{"is_first": True}]


def test_a_notebook_class_can_receive_a_message_type_that_its_code_never_references():
    space = {"__name__": "__main__"}
    exec(
        source("def on_echo(self, message, sender, ctx):\n    ctx.send(sender, Answered(7))"),
        space := space
        | {"Echo": message(type("Echo", (), {"__annotations__": {"text": str}, "__module__": "__main__"}))},
    )
    answer = Answer.of(("Subject",), [space["Subject"]])
    try:
        with node_judge.Session(answer) as nodes:
            echo = next(kind for name, kind in messages.KNOWN.items() if name == "echo")
            world = Trial(nodes.kinds, "echo", 1).play(1, 1.0, clients={"c1": _once(echo("hello"))})
            assert [note["number"] for note in world.trace.notes("heard")] == [7]
    finally:
        answer.close()


def _once(first):
    class Once(Asker):
        def on_start(self, ctx):
            ctx.send("n1", first)

    return Once


def test_the_same_seed_gives_the_same_verdict_and_another_seed_different_evidence(tmp_path):
    wrong = RIGHT + "    if message.number == ctx.random.randint(1, 9):\n        ctx.reply(message, Answered(1))\n"
    first, again, other = (verdict_on(tmp_path, wrong, seed=seed) for seed in (1, 1, 2))
    assert first.outcome is Outcome.FAIL and first == again and first.evidence != other.evidence


# ------------------------------------------------------------------------------------------------ verdicts


def test_a_right_answer_passes_every_case(tmp_path):
    verdict = verdict_on(tmp_path, RIGHT)
    assert verdict.outcome is Outcome.PASS and verdict.summary == "each question was answered once"
    assert verdict.situations == (
        ("a client asks two nodes", "passed"),
        ("one of them dies and starts again", "passed"),
    )


def test_a_failure_names_the_misconception_and_shows_the_relevant_events(tmp_path):
    verdict = verdict_on(tmp_path, RIGHT + "    ctx.reply(message, Answered(message.number))\n")
    assert verdict.misconception == "answers_twice" and verdict.summary == "n1 has answered 1 twice"
    rows = [line for line in verdict.evidence[1:] if "not shown" not in line]  # The first line lists the node names.
    assert "answered(number=1)" in rows[-1]
    assert verdict.again.startswith("replay(\"99.1\", Subject, case='a client asks two nodes', seed=")
    assert len(verdict.trace["events"]) == len(rows)


def test_a_missing_response_is_reported_with_the_events_of_the_run(tmp_path):
    verdict = verdict_on(tmp_path, "def on_ask(self, message, sender, ctx):\n    pass\n")
    assert (verdict.misconception, verdict.summary) == ("never_answers", "no answer has come")
    assert any("ask(number=1)" in line for line in verdict.evidence)


def test_replay_reproduces_the_violation_and_rejects_an_unknown_case(tmp_path, monkeypatch):
    module = types.ModuleType("answer")
    exec(source(RIGHT + "    ctx.reply(message, Answered(message.number))\n"), module.__dict__)
    monkeypatch.setattr(catalogue, "find", lambda _: exercise())
    world = cells.replay("99.1", module.Subject, case="a client asks two nodes", seed=5)
    assert str(world.violation) == "answers_twice: n2 has answered 1 twice" and "answered(number=1)" in drawn(
        world.trace
    )
    with pytest.raises(LearnerError, match="no test case called 'other'"):
        cells.replay("99.1", module.Subject, case="other", seed=5)


class Endless(Asking):
    runs = 10**4


def test_an_untouched_stub_is_not_started(tmp_path):
    verdict = verdict_on(tmp_path, "def on_ask(self, message, sender, ctx):\n    raise NotImplementedError('yours')\n")
    assert verdict.outcome is Outcome.NOT_STARTED and "yours" in verdict.summary and "on_ask" in verdict.summary


def test_an_exception_is_shown_with_the_learners_lines_and_the_preceding_events(tmp_path):
    verdict = verdict_on(tmp_path, "def on_ask(self, message, sender, ctx):\n    {}[message.number]\n")
    assert verdict.outcome is Outcome.FAIL and verdict.summary == "KeyError(1) in on_ask, line 14: {}[message.number]"
    assert verdict.evidence[:2] == ("answer.py, line 14, in on_ask: {}[message.number]", "KeyError: 1")
    assert any("receives ask(number=1)" in line for line in verdict.evidence)


def test_a_learner_error_whose_cause_is_none_is_reported(tmp_path):
    line = "from labsupport import LearnerError; raise LearnerError('Wrong.', cause=None, do='fix it')"
    verdict = verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {line}\n")
    assert (verdict.outcome, verdict.summary) == (Outcome.FAIL, "Wrong.\nWhat to do: fix it")


def test_a_class_attribute_is_separate_for_each_node_and_reset_on_restart(tmp_path):
    class Counts(Trial):
        runs = 2

        @situation("a node dies and starts again")
        def restarted(self):
            world = self.play(2, 1.0, Crash("n1", 0.5, 0.01))
            assert [note["total"] for note in world.trace.notes("started")] == [1, 1, 1]

    counting = (
        "total = 0\ndef on_start(self, ctx):\n    Subject.total += 1\n    ctx.note('started', total=self.total)\n"
    )
    assert verdict_on(tmp_path, counting, Counts).outcome is Outcome.PASS


def test_a_message_storm_is_stopped_and_diagnosed(tmp_path):
    storm = "def on_ask(self, message, sender, ctx):\n    ctx.send(ctx.me, message)\n    ctx.send(ctx.me, message)\n"
    verdict = verdict_on(tmp_path, storm)
    assert verdict.misconception == "storm" and "8,000 events" in verdict.summary


def test_a_message_that_lacks_a_required_field_is_rejected(tmp_path):
    methods = "def on_ask(self, message, sender, ctx):\n    ctx.reply(message, Wrong(message.number))\n"
    text = source(methods).replace(
        "class Subject", "@message(wire_type='answered')\nclass Wrong:\n    n: int\n\nclass Subject"
    )
    file = tmp_path / "answer.py"
    file.write_text(text)
    verdict = run_check(exercise(), Answer.from_file(("Subject",), file), seed=1)
    assert verdict.outcome is Outcome.FAIL and verdict.summary.startswith("Your answered message has no field 'number'")


# ------------------------------------------------------------------------------------------------ misbehaving nodes

MISUSES = {
    "import time\n    time.sleep(1)": "A handler called time.sleep",
    "open('/etc/hostname')": "A handler called builtins.open",
    "ctx.send('n9', message)": "n1 sent a message to 'n9', but there is no node with that name.",
    "ctx.send('n1', 5)": "5 of type int is not a message.",
    "ctx.reply(message, Answered({1}))": "Answered.number is declared as int and holds {1}",
    "ctx.set_timer('x', 1)": "n1 set the timer 'x', but Subject has no on_timer method.",
    "return Answered(1)": "Subject.on_ask returned Answered(number=1)",
    "ctx.save(seen={message.number})": "The value cannot be serialized as JSON",
    "while True: ctx.send('n1', message)": "A single handler call performed more than 10,000 actions.",
}


@pytest.mark.parametrize("line", MISUSES)
def test_a_misuse_of_the_node_api_fails_with_the_simulators_message(tmp_path, line):
    verdict = verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {line}\n")
    assert verdict.outcome is Outcome.FAIL and verdict.summary.startswith(MISUSES[line]), verdict
    assert "What to do: " in verdict.summary and not verdict.expected and verdict.evidence


@pytest.mark.parametrize(
    ("line", "event"),
    [
        ("import pathlib; pathlib.Path('total').write_text('1')", "open"),
        ("import _socket; _socket.socket(_socket.AF_UNIX).bind('total')", "socket.bind"),
        ("import sqlite3; sqlite3.connect('total')", "sqlite3.connect"),
    ],
)
def test_a_node_cannot_share_state_through_files_sockets_or_sqlite(tmp_path, line, event):
    verdict = verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {line}\n")
    assert verdict.outcome is Outcome.FAIL
    assert verdict.summary.startswith(f"A handler called {event}, which is not available inside the simulation.\n")


class Numbering(Trial):
    """A trial that requires the numbers in all responses, from all nodes, to be distinct."""

    runs = 2

    @situation("two nodes give numbers")
    def two(self):
        heard = [note["number"] for note in self.play(2, 0.55, clients={"c1": Asker}).trace.notes("heard")]
        self.must(heard and len(heard) == len({*heard}), "answers_twice", "a number came twice")


SHARED = {
    "a module": "import string as place",
    "a class": "from collections import UserDict as place",
    "a function": "from string import capwords as place",
    "a message": "place = Answered",
    "the node's base": "place = Node",
    "a logger": "import logging; place = logging.getLogger()",
}


@pytest.mark.parametrize("place", SHARED)
def test_nodes_that_share_in_process_state_are_rejudged_in_separate_processes(tmp_path, place):
    count = "place.count = getattr(place, 'count', 0) + 1; ctx.reply(message, Answered(place.count))"
    verdict = verdict_on(
        tmp_path, f"def on_ask(self, message, sender, ctx):\n    {SHARED[place]}\n    {count}", Numbering
    )
    assert verdict.misconception == "answers_twice"
    assert verdict.summary == "when each node runs in a separate process, a number came twice"


@pytest.mark.parametrize("interactive", [False, True])
def test_shared_state_that_is_reset_on_start_is_detected(tmp_path, interactive):
    """The reset leaves no state from an earlier run to detect, but separate processes still expose the sharing."""
    methods = """
def on_start(self, ctx):
    import string
    string.count = 0

def on_ask(self, message, sender, ctx):
    import string
    string.count += 1
    ctx.reply(message, Answered(string.count))
"""
    verdict = run_check(exercise(Numbering), answered(tmp_path, methods), seed=1, interactive=interactive)
    assert verdict.summary == "when each node runs in a separate process, a number came twice"


def test_process_global_state_does_not_survive_a_node_crash(tmp_path):
    class Once(Trial):
        runs = 2

        @situation("a node dies and starts again")
        def restarted(self):
            world = self.play(1, 1.0, Crash("n1", 0.5, 0.01), Crash("n1", 0.7, 0.01))
            counts = [note["count"] for note in world.trace.notes("started")]
            self.must(counts[1] != 1, "never_answers", f"{counts}")

    count = "import sys\n    sys.count = getattr(sys, 'count', 0) + 1\n    ctx.note('started', count=sys.count)"
    verdict = verdict_on(tmp_path, f"def on_start(self, ctx):\n    {count}\n", Once)
    assert verdict.summary == "when each node runs in a separate process, [1, 1, 2]"


def test_nodes_without_shared_state_are_separated_for_only_one_run(tmp_path):
    methods = """
def on_ask(self, message, sender, ctx):
    import random, re, logging
    logging.getLogger("asked").setLevel(random.randrange(50))
    ctx.reply(message, Answered(int(re.sub("n", "", ctx.me)) + 10 * message.number))
"""
    answer = answered(tmp_path, methods)
    assert run_check(exercise(Numbering), answer, seed=1).outcome is Outcome.PASS
    assert len(answer.children) == 4  # These host the single runs, the batch, and each of the two nodes.


def test_a_node_that_floods_its_judge_is_stopped(tmp_path, monkeypatch):
    monkeypatch.setattr(node_judge, "MAX_REPORT_BYTES", 5_000_000)
    verdict = verdict_on(tmp_path, "def on_ask(self, message, sender, ctx):\n    ctx.save(text='x' * 1_000_000)\n")
    assert verdict.outcome is Outcome.FAIL and verdict.summary.endswith("more than 5 MB in a single run")


def test_a_handler_that_awaits_asyncio_is_reported(tmp_path):
    wrong = "async def on_ask(self, message, sender, ctx):\n    import asyncio\n    await asyncio.sleep(1)\n"
    assert "asyncio" in verdict_on(tmp_path, wrong).summary


def test_a_handler_that_matches_no_message_type_is_reported(tmp_path):
    verdict = verdict_on(tmp_path, "def on_aks(self, message, sender, ctx): pass\n")
    assert verdict.outcome is Outcome.FAIL and "on_aks would never be called" in verdict.got


def test_an_answer_that_is_not_a_node_class_is_reported(tmp_path):
    file = tmp_path / "answer.py"
    file.write_text("def Subject(): pass\n")
    verdict = run_check(exercise(), Answer.from_file(("Subject",), file), seed=1)
    assert verdict.outcome is Outcome.FAIL and "is not a Node class" in verdict.got


def test_a_message_without_a_handler_is_reported(tmp_path):
    verdict = verdict_on(tmp_path, "def on_start(self, ctx): pass\n")
    assert "Subject has no handler for it" in verdict.summary


@pytest.mark.parametrize(
    ("line", "limit_s"), [("while True: pass", 20), ("import threading; threading.Event().wait()", 1)]
)
def test_a_handler_that_never_returns_times_out_and_fails(tmp_path, monkeypatch, line, limit_s):
    monkeypatch.setattr(node_judge, "HANDLER_S", limit_s)
    monkeypatch.setattr(batch, "TIMEOUT_S", 0.5)
    verdict = once_known(lambda: verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {line}\n"))
    ended_by_the_judge = "on_ask of n1 to return, but your code made no progress" in verdict.summary
    ended_by_its_watchdog = verdict.summary.startswith("A handler did not return")
    assert verdict.outcome is Outcome.FAIL and (ended_by_the_judge or ended_by_its_watchdog)


def test_a_node_that_gets_no_cpu_time_is_unknown(tmp_path, monkeypatch):
    monkeypatch.setattr(node_judge, "HANDLER_S", 1.0)
    monkeypatch.setattr(batch, "WIDTH", 0)  # The first child then hosts all runs.
    answer = answered(tmp_path, f"{RIGHT}    print('here', flush=True)\n")

    def starve():
        until(lambda: answer.printed, "the first question")
        answer.children[0].pause()

    threading.Thread(target=starve, daemon=True).start()
    verdict = run_check(exercise(Endless), answer, seed=1)
    assert verdict.outcome is Outcome.UNKNOWN and "the machine may be too busy" in verdict.summary


@pytest.mark.parametrize(
    "line", ["import os; os._exit(3)", "import sys; sys.exit(3)", "import os; os.kill(os.getpid(), 9)"]
)
def test_a_node_that_exits_its_process_fails(tmp_path, line):
    verdict = verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {line}\n")
    assert verdict.outcome is Outcome.FAIL
    if "sys.exit" in line:  # An exception's traceback names the handler, so the summary need not.
        assert verdict.summary == "your code raised SystemExit: 3" and "on_ask" in "\n".join(verdict.evidence)
    else:
        assert "was waiting for on_ask of n1 to return" in verdict.summary


HOSTILE = [
    b"not json\n",
    b"5\n",
    b"[5]\n",
    b"[[]]\n",
    b'[["send"]]\n',
    b'[["send", "n1", "a b", {}, null]]\n',
    b'[["send", "n1", "ask", {"number); import os #": NaN}, null]]\n',
    b'[["send", "n1", "ask", {"number); import os #": 1}, null]]\n',
    b'[["note", "x", {"what": 1}]]\n',
    b'[["handler_failed"]]\n',
    b'[["save", 5]]\n',
    b'[["set_timer", {}, 1]]\n',
]


@pytest.mark.parametrize("line", HOSTILE)
def test_malformed_protocol_data_neither_passes_nor_crashes_the_check(tmp_path, line):
    write = (
        f"import os\n    for fd in range(3, 12):\n        try: os.write(fd, {line!r})\n        except OSError: pass\n"
    )
    verdict = verdict_on(tmp_path, f"def on_ask(self, message, sender, ctx):\n    {write}")
    assert verdict.outcome in (Outcome.FAIL, Outcome.UNKNOWN) and "bug in the check" not in verdict.summary


@pytest.mark.parametrize("line", ["while True: pass", "ctx.reply(message, Answered(message.number))"])
def test_an_interrupt_is_noticed_during_a_handler_and_between_handlers(tmp_path, line):
    answer = answered(tmp_path, f"def on_ask(self, message, sender, ctx):\n    print('here', flush=True)\n    {line}\n")

    def stop():
        until(lambda: answer.printed, "the first question")
        answer.interrupted.set()

    threading.Thread(target=stop, daemon=True).start()

    verdict = run_check(exercise(Endless), answer, seed=1)
    assert verdict.outcome is Outcome.UNKNOWN and verdict.summary == "you stopped the check"


# ------------------------------------------------------------------------------------------------ screening

AFTER_A_RESTART = f"{RIGHT}    if ctx.now() > 0.7:\n        "  # Only the second case runs for this long.
SCREENED = {
    "right": (RIGHT, Asking, Outcome.PASS),
    "wrong in the first run": (f"{RIGHT}    ctx.reply(message, Answered(1))\n", Asking, Outcome.FAIL),
    "raises in a later case": (f"{AFTER_A_RESTART}1 / 0\n", Asking, Outcome.FAIL),
    "unfinished in a later case": (f"{AFTER_A_RESTART}raise NotImplementedError\n", Asking, Outcome.FAIL),
    "exits in a later case": (f"{AFTER_A_RESTART}import os; os._exit(3)\n", Asking, Outcome.FAIL),
    "writes a file in a later case": (
        f"{AFTER_A_RESTART}import pathlib; pathlib.Path('total').write_text('1')\n",
        Asking,
        Outcome.FAIL,
    ),
    "saves too much in a later case": (f"{AFTER_A_RESTART}ctx.save(text='x' * 6_000_000)\n", Asking, Outcome.FAIL),
    "shares state through a module": (
        "def on_ask(self, message, sender, ctx):\n    import string\n"
        "    string.count = getattr(string, 'count', 0) + 1\n    ctx.reply(message, Answered(string.count))\n",
        Numbering,
        Outcome.FAIL,
    ),
}


@pytest.mark.parametrize("name", SCREENED)
def test_screening_does_not_change_the_verdict(tmp_path, name):
    methods, trial, outcome = SCREENED[name]
    screened = run_check(exercise(trial), answered(tmp_path, methods), seed=1, interactive=True)
    assert screened.outcome is outcome
    assert screened == verdict_on(tmp_path, methods, trial)


def test_a_learner_screens_the_runs_that_the_grader_judges(tmp_path, monkeypatch):
    judged = []
    screened = []
    play_case = Trial.play_case

    def screen(answer, trial, runs, seed):
        screened.extend(runs)
        return screening.Screening(answer, trial, runs, seed)

    monkeypatch.setattr(Trial, "play_case", lambda trial: (judged.append((trial.title, trial.seed)), play_case(trial)))
    monkeypatch.setattr("labsupport.checks.trial.Screening", screen)
    monkeypatch.setattr(screening, "RUN_TIMEOUT_S", 120.0)
    monkeypatch.setattr(batch, "TIMEOUT_S", 120.0)
    assert run_check(exercise(), answered(tmp_path, RIGHT), seed=1)
    *graded, sample = judged
    first, second = Asking.asked.situation, Asking.restarted.situation
    assert [title for title, _ in graded] == [first] * 2 + [second] * 2 + [first] * 4 + [second] * 4
    judged.clear()
    assert run_check(exercise(), answered(tmp_path, RIGHT), seed=1, interactive=True)
    assert screened == graded
    assert set(judged) == {graded[0], sample}


def test_the_number_of_screening_processes_changes_neither_the_sample_nor_the_printed_lines(tmp_path, monkeypatch):
    monkeypatch.setattr(screening, "RUN_TIMEOUT_S", 120.0)
    runs = [(Asking.asked.situation, seed) for seed in range(5)]

    def screen(processes):
        answer = answered(tmp_path, f"{RIGHT}    print(ctx.now(), hash('key'))\n")
        with screening.Screening(answer, Asking, runs, seed=1, processes=processes) as screened:
            assert all(screened.next_run_passed() for _ in runs)
            sample = screened.reproduced_sample()
        assert sample
        assert answer.printed
        return sample, set(answer.printed.splitlines()), len(answer.children)

    assert screen(1) == screen(2) == screen(3)


def test_a_failure_in_the_second_round_keeps_the_credit_for_the_other_cases(tmp_path):
    seeds = []

    class Rare(Asking):
        @situation("a client asks two nodes")
        def asked(self):
            seeds.append(self.seed)
            self.play(1, 0.1)
            self.must(self.seed in seeds[: self.runs], "", "a rare bug")

    verdict = verdict_on(tmp_path, RIGHT, Rare)
    assert [state for _, state in verdict.situations] == ["failed", "passed"]


class Saver(Node):
    def on_start(self, ctx):
        ctx.save(started=True)


class Sweeping(Trial):
    @situation("a node crashes at each save")
    def crash_at_each_save(self):
        for _ in self.whenever_it_dies(lambda: self.play(1, 1.0)):
            pass

    @situation("no fault")
    def no_fault(self):
        self.play(1, 1.0)


def test_a_case_that_tries_every_crash_point_is_not_repeated_with_a_process_per_node():
    trials = [Sweeping({"Saver": Saver}, title, seed=1) for title in ("a node crashes at each save", "no fault")]
    for trial in trials:
        trial.play_case()
    assert {Trial.sample(trials, seed).title for seed in range(20)} == {"no fault"}


def test_the_events_of_one_kind_equal_those_of_the_whole_trace():
    @message
    class Wave:
        at: float

    class Chatty(Node):
        def on_start(self, ctx):
            ctx.set_timer("tick", 0.1)

        def on_timer(self, name, ctx):
            ctx.send(ctx.peers[0], Wave(ctx.now()))
            ctx.set_timer("tick", 0.1)

        def on_wave(self, message, sender, ctx):
            ctx.save(sender=sender)
            ctx.note("greeted")

    world = Sweeping({"Chatty": Chatty}, "no fault", seed=1).play(2, 2.0, link=Link(loss=0.5))
    for kind in ("start", "timer", "send", "deliver", "lose", "save", "note"):
        expected = [(event, event.clock) for event in world.trace if event.kind == kind]
        assert expected
        assert [(event, event.clock) for event in world.trace.of_kind(kind)] == expected


def test_a_batch_does_not_swallow_an_interrupt(tmp_path):
    def interrupted():
        raise KeyboardInterrupt

    answer = answered(tmp_path, BUSY)
    with contextlib.closing(answer), batch.Batch(answer) as nodes, pytest.raises(KeyboardInterrupt):
        list(nodes.results([interrupted]))
