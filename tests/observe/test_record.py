"""The record of a test case shows what the learner's code did, and never changes the verdict."""

import json
import os
import random
import signal
import textwrap

import pytest
import redis

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import Stage
from labsupport.node.case_record import CaseEvent, EventKind
from labsupport.node.verdict import Outcome
from labsupport.notebook import slips
from labsupport.observe.child import tape
from labsupport.observe.child.fork_server import ForkServer
from labsupport.observe.child.recording import entries, snapshots
from labsupport.observe.record import assembly, folding, text
from labsupport.observe.record.output import EARLIER, FAILING
from labsupport.services import Redis
from labsupport.view.cards import VerdictCard
from labsupport.view.run import diagram
from labsupport.view.run.viewer import RunViewer
from tests.checks.own_exercises import own
from tests.observe import forwarding

BOTH_DETAILS = pytest.mark.parametrize("has_lines", [True, False], ids=["notebook", "grading"])
observed = forwarding.observed


def call_it(given, tell, url=""):
    return given.work(url)


@pytest.fixture(scope="module")
def store():
    with Redis() as server:
        yield server


def reject_after_return(stage, worker):
    stage.must(False, misconception="", sentence="it is wrong", got=worker.result())


@pytest.fixture(scope="module")
def fork_server():
    with ForkServer(__name__) as server:
        yield server


@pytest.fixture
def judge(tmp_path, fork_server):
    """Return a function that judges the body of `work(url)`, whose first line is line 3 of its file."""

    def verdict_on(body, play=reject_after_return, url="", has_lines=True, hold=None):
        class Trying(Stage):
            @situation("the only one")
            def only(self):
                self.held = hold and self.wire.stop_at(lambda event: event.concerns([hold]))
                play(self, self.launch("worker", call_it, url=url and self.wire.relay(url, "worker")))

        path = tmp_path / "work.py"
        imports = "import asyncio, concurrent.futures, logging, os, signal, sys, threading, time"
        path.write_text(f"{imports}\ndef work(url):\n{textwrap.indent(textwrap.dedent(body).strip(), '    ')}\n")
        exercise = own(Trying.check, takes=("work",))
        answer = Answer.from_file(("work",), path)
        answer.launch = fork_server.launch
        return slips.explain(exercise, run_check(exercise, answer, seed=1, has_lines=has_lines), answer)

    return verdict_on


def sleeps_after(child, line):
    # `print` writes the newline separately, and only then is the line recorded.
    return f"{line}\n" in child.printed and child.is_asleep


def lines_of(verdict):
    return [event for event in verdict.record.events if event.kind is EventKind.LINE]


def test_requests_replies_output_and_the_kill_form_one_list_with_their_lines(judge, store):
    def kill_at_delete(stage, worker):
        held = stage.held
        stage.until(lambda: held.reached, "the DEL", by=worker)
        stage.kill(worker, held, "the lock stays")
        stage.must(False, misconception="", sentence="it is locked", evidence=["Redis: has the lock"], at=held.event)

    body = """
        import redis
        store = redis.Redis.from_url(url)
        got = store.set("lock", "ann", nx=True)
        again = store.set("lock", "bob", nx=True)
        print("got", got, again)
        store.delete("lock")
    """
    verdict = judge(body, kill_at_delete, store.url, hold="DEL")
    assert [line for line in verdict.evidence if not line.startswith("[")] == [
        "check: starts worker",
        'worker, line 5: got = store.set("lock", "ann", nx=True)',
        "worker -> Redis: SET lock ann NX",
        "Redis -> worker: OK",
        'worker, line 6: again = store.set("lock", "bob", nx=True)',
        "worker -> Redis: SET lock bob NX",
        "Redis -> worker: nil",
        "worker, line 7 prints: got True None",
        'worker, line 8: store.delete("lock")',
        "worker -> Redis: DEL lock" + text.START,
        "check: holds back DEL from worker",
        "check: kills worker with SIGKILL; the lock stays",
        "check: drops DEL from worker, and cuts that connection",
        "Redis: has the lock",
    ]
    assert verdict.record.opening.is_lost
    after = {line.place.line: line.variables for line in lines_of(verdict)}
    assert (".got" in after[4], after[5][".got"], after[6][".again"]) == (False, "True", "None")
    run = RunViewer.of(verdict).run
    assert run.steps[run.steps[run.opening].during].line == 8
    assert run.states(run.opening)["worker"][".work()"][".got"] == "True"
    password = redis.Redis.from_url(store.url).get_connection_kwargs()["password"]
    assert password not in json.dumps([vars(run), verdict.evidence], default=vars)
    assert "What your code printed:\n    got True None" in VerdictCard(verdict).text()
    assert run.states(run.opening)["worker"][".work()"].keys() == {"", ".got", ".again"}
    assert [step.line for step in run.steps if step.kind == "crash"] == [8]


PIPELINE = """
    import socket
    address = ("127.0.0.1", int(url.rpartition(":")[2].partition("/")[0]))
    slow, fast = socket.create_connection(address), socket.create_connection(address)
    slow.sendall(b"GET held\\r\\nDEL queued\\r\\n")
    fast.sendall(b"TTL other\\r\\n")
    time.sleep(60)
"""


@pytest.mark.parametrize(
    ("action", "arrows"),
    [
        ("release", [("TTL", "arrives"), ("GET", "late"), ("DEL", "late")]),
        ("cut", [("TTL", "arrives"), ("GET", "lost"), ("DEL", "lost")]),
        ("", [("TTL", "arrives"), ("GET", "under way")]),
    ],
)
def test_a_held_message_and_those_behind_it_end_when_the_tap_lets_them_go(judge, store, observed, action, arrows):
    def overtake(stage, worker):
        stage.until(lambda: stage.held.reached and stage.last_sent(about="other"), "both writes", by=worker)
        worker.sync()
        if action:
            getattr(stage.held, action)()
            stage.until(lambda: any(event.concerns(["queued"]) for event in stage.wire.shown), "the DEL", by=worker)
            worker.sync()
        stage.must(False, misconception="", sentence="it is wrong")

    verdict = judge(PIPELINE, overtake, store.url, hold="held")
    drawn = diagram.content(RunViewer.of(verdict).run)
    assert drawn["lanes"] == ["worker", "Redis"]
    assert [(flight.label, flight.fate) for flight in drawn["flights"] if flight.source == 0] == arrows
    observed.assert_drawn(verdict.record)


@pytest.mark.parametrize(("ending", "lanes"), [("exit", ["worker"]), ("kill", ["worker #1", "worker"])])
def test_the_end_of_a_process_does_not_end_its_successor_of_the_same_name(judge, ending, lanes):
    def overlap(stage, first):
        stage.until(lambda: sleeps_after(first, "up"), "its output", by=first)
        second = stage.launch("worker", call_it)
        stage.until(lambda: sleeps_after(second, "up"), "its output", by=second)
        if ending == "kill":
            first.kill()
        else:
            os.kill(first.pid, signal.SIGTERM)
        first.wait(60)
        stage.must(False, misconception="", sentence="it is wrong", at=second)

    body = "signal.signal(signal.SIGTERM, eval('lambda *_: os._exit(0)')); print('up'); time.sleep(60)"
    run = RunViewer.of(judge(body, overlap)).run
    assert run.lanes == lanes and run.states(len(run.steps))["worker"]["(status)"] == "up"
    assert (run.steps[run.opening].node, run.steps[run.opening].line, run.is_fallback) == ("worker", 3, False)


@pytest.mark.parametrize("name", ["worker", "other"])
def test_a_process_is_not_shown_with_the_lines_that_an_earlier_one_ran(judge, name):
    def run_another(stage, first):
        first.result()
        first.wait(60)
        reject_after_return(stage, stage.launch(name, call_it))

    run = RunViewer.of(judge("size = 1\nreturn size", run_another)).run
    assert [step.calls[0][1] for step in run.steps if step.line == 3] == [[3], [3]]


def test_the_viewer_opens_at_the_line_that_a_slip_names(judge):
    verdict = judge("token = 'a'\nis_mine = b'a' == token\nreturn is_mine")
    run = RunViewer.of(verdict).run
    assert verdict.summary.startswith("Look at line 4") and run.steps[run.opening].line == 4


@pytest.mark.parametrize("passes", [True, False])
def test_a_card_shows_the_real_values_of_log_messages_at_any_level(judge, passes):
    def finish(stage, worker):
        stage.must(worker.result() or passes, misconception="", sentence="it is wrong")

    body = """
        import datetime, decimal
        class Job:
            def __str__(self): return "job 7"
        logging.info("%s %.1f %s", datetime.date(2030, 1, 2), decimal.Decimal("1.50"), list(range(20)))
        logging.warning("took %s", Job())
    """
    printed = f"printed:\n    INFO: 2030-01-02 1.5 {list(range(20))}\n    WARNING: took job 7"
    assert VerdictCard(judge(body, finish)).text().endswith(printed)


def test_only_a_passing_card_omits_a_librarys_log(judge):
    body = """
        import asyncio
        print("mine")
        asyncio.new_event_loop().call_exception_handler({"message": "the peer was killed"})
        logging.error("mine too")
    """
    passed = judge(body, lambda stage, worker: worker.result())
    assert passed and passed.printed == "mine\nERROR: mine too\n"
    assert judge(body).record.output == "mine\nthe peer was killed\nERROR: mine too\n"


def test_a_disabled_log_message_abbreviates_large_and_cyclic_data(judge):
    body = "ring = []; ring.append(ring); logging.debug('%s %s end', ring, [[[0] * 90] * 90] * 900)"
    output = judge(body).record.output
    assert output.startswith("DEBUG: [[") and output.endswith(" end\n")


def test_a_kafka_message_shows_its_fields():
    message = pytest.importorskip("confluent_kafka").Message(value=b"job A", offset=3)
    assert {".value()": "b'job A'", ".offset()": "3"}.items() <= snapshots.snapshot("message", message).items()


def test_a_message_belongs_to_the_line_that_wrote_it_even_if_the_tap_sees_it_later(judge, store):
    def release_late(stage, worker):
        held = stage.held
        stage.until(lambda: held.reached and "waiting" in worker.printed, "both writes", by=worker)
        held.release()
        stage.until(lambda: any(event.concerns(["second"]) for event in stage.events), "the second", by=worker)
        stage.must(False, misconception="", sentence="it is wrong")

    body = """
        import socket
        connection = socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2].partition("/")[0])))
        connection.sendall(b"GET first\\r\\n")
        connection.sendall(b"GET second\\r\\n")
        print("waiting")
        time.sleep(60)
    """
    events = judge(body, release_late, store.url, hold="first").record.events
    assert [(event.text, event.place.line) for event in events if event.kind is EventKind.SEND] == [
        ("GET first", 5),
        ("GET second", 6),
    ]


@BOTH_DETAILS
def test_each_kind_of_output_is_shown_once(judge, has_lines):
    body = """
        print("to", "stdout")
        print("to stderr", file=sys.stderr)
        logging.getLogger("mine").debug("job %d", 7)
        logging.warning("careful")
        os.write(1, b"from C\\n")
        os.system("echo from a program")
        print("long" * 2000)
        print("<b>\\x1b[2J", end="")
    """
    events = judge(body, has_lines=has_lines).record.events
    assert sorted(str(event) for event in events if event.kind is EventKind.OUTPUT) == [
        "worker prints: <b>\\x1b[2J",
        "worker prints: from C",
        "worker prints: from a program",
        "worker, line 3 prints: to stdout",
        "worker, line 4 prints: to stderr",
        "worker, line 5 logs DEBUG: job 7",
        "worker, line 6 logs WARNING: careful",
        f"worker, line 9 prints: {('long' * 100)[:297]}...",
    ]


def test_the_output_of_a_process_that_inherits_nothing_is_relayed_with_its_line(judge):
    body = """
        import pathlib, subprocess
        from labsupport.observe.child.recording import relay
        folder = pathlib.Path("a folder").absolute()
        folder.mkdir()
        (folder / "task.py").write_text(f"from {relay.__name__} import join\\njoin()\\nprint('from a task')")
        with relay.from_descendants(sys.stdout._recorder, folder):
            subprocess.run([sys.executable, folder / "task.py"], stdout=subprocess.DEVNULL, check=True)
    """
    assert "worker, line 3 prints: from a task" in judge(body).evidence


SWALLOWERS = {
    "thread": "thread = threading.Thread(target=broken); thread.start(); thread.join()",
    "future": "concurrent.futures.wait([concurrent.futures.ThreadPoolExecutor().submit(broken)])",
    "task": "loop = asyncio.new_event_loop(); loop.run_until_complete(asyncio.wait([loop.create_task(later())]))",
    "callback": "done = concurrent.futures.Future(); done.set_result(1); done.add_done_callback(broken)",
    "fork": "import multiprocessing; p = multiprocessing.get_context('fork').Process(target=broken); p.start(); p.join()",  # noqa: E501
}


@BOTH_DETAILS
@pytest.mark.parametrize("where", SWALLOWERS)
def test_an_exception_that_a_library_catches_leads_the_verdict(judge, where, has_lines):
    body = f"""
        def broken(*_):
            try:
                return {{}}["amount"]
            finally:
                len("tidy up")
        async def later():
            await asyncio.sleep(0)
            broken()
        {SWALLOWERS[where]}
    """
    verdict = judge(body, has_lines=has_lines)
    assert verdict.summary.startswith('Look at line 5 of work.py: `return {}["amount"]`\nThis line raised `KeyError')
    raised = [line for line in verdict.evidence if "raises" in line]
    assert raised == ["worker, line 5 raises KeyError: 'amount'" + text.FAILURE]


def test_a_librarys_exception_leads_a_verdict_that_names_only_the_process(judge):
    def blame_the_process(stage, worker):
        stage.must(worker.result(), misconception="", sentence="it is wrong", at=worker)

    body = "concurrent.futures.wait([concurrent.futures.ThreadPoolExecutor().submit(lambda: os.close(-1))])"
    verdict = judge(body, blame_the_process)
    assert verdict.summary.startswith("Look at line 3") and verdict.record.opening.raised.kind == "OSError"
    assert not verdict.record.is_failure  # The code went on, and returned.


IN_POOL = "concurrent.futures.wait([concurrent.futures.ThreadPoolExecutor().submit(job)]); return 1"
# Each body has what the verdict got, a part of the opening event, and whether that event is the failure.
OPENINGS = {
    "a named event": ("return 1", "", "returns 1", False),
    "a mistake": (f"def job():\n    [][0]\n{IN_POOL}", "", "raises IndexError", True),
    "a deliberate raise": (f"def job():\n    raise ValueError('no')\n{IN_POOL}", "", "raises ValueError", False),
    "a raise after an if": (f"def job():\n    if job: raise ValueError()\n{IN_POOL}", "", "raises ValueError", False),
    "a typo in a raise": (f"def job():\n    raise ValueEror('no')\n{IN_POOL}", "", "raises NameError", True),
    "a raised string": (f"def job():\n    raise 'no'\n{IN_POOL}", "", "raises TypeError", True),
    "a raised TypeError": (f"def job():\n    raise TypeError('no')\n{IN_POOL}", "", "raises TypeError", False),
    "a cited raise": (f"def job():\n    raise ValueError('no')\n{IN_POOL}", "ValueError", "raises ValueError", True),
    "an abort": (f"def job():\n    raise Exception()\n{IN_POOL}", "Exception calling", "raises Exception", False),
    "a library's error": (f"def job():\n    os.close(-1)\n{IN_POOL}", "OSError", "raises OSError", True),
    "a proven slip": ("asyncio.sleep(1)\nreturn 1", "", "asyncio.sleep(1)", True),
}


@pytest.mark.parametrize("name", OPENINGS)
def test_only_an_exception_that_is_known_to_be_wrong_or_a_slip_is_the_failure(judge, name):
    body, got, opening, is_failure = OPENINGS[name]

    def reject(stage, worker):
        worker.result()
        stage.must(False, misconception="", sentence="it is wrong", got=got, at="from work()")

    verdict = judge(body, reject)
    run = RunViewer.of(verdict).run
    assert opening in run.steps[run.opening].events[0][0]
    assert (run.is_fallback, run.is_start) == (False, not is_failure)
    [marked] = [line for line in verdict.evidence if "<--" in line]
    if name != "a proven slip":  # The text has no lines of code, and keeps the check's event.
        assert opening in marked and marked.endswith(text.FAILURE if is_failure else text.START)


RETURNS = {
    "plain": ("x = 1\nreturn x", {4}),
    "with": ("with threading.Lock():\n    return len(url)", {4, None}),
    "finally": ("try:\n    return len(url)\nfinally:\n    len(url)", {4, None}),
    "after a with": ("for _ in 'a':\n    with threading.Lock():\n        returned = 1", {None}),
    "several lines": ("return max(\n    1,\n    2,\n)", {3}),
    "implicit": ("if url:\n    return 1", {None}),
    "not taken": ("if url: return 1", {None}),
    "generator": ("def g():\n    yield 1\nconcurrent.futures.ThreadPoolExecutor().submit(list, g()).result()", {None}),
}


@pytest.mark.parametrize("name", RETURNS)
def test_a_return_has_its_own_line_or_none(judge, name):
    body, allowed = RETURNS[name]
    steps = [step for step in RunViewer.of(judge(body)).run.steps if step.kind == "return"]
    assert steps
    for step in steps:
        assert step.line in allowed and step.calls and (step.during is None) == (step.line is None)
        assert step.events[0][0].startswith(f"worker, line {step.line} returns" if step.line else "worker returns")


def test_a_callback_with_the_wrong_parameters_is_named(judge):
    body = """
        done = concurrent.futures.Future()
        done.add_done_callback(lambda: None)
        done.set_result(1)
    """
    assert judge(body).summary.startswith("First fix line 4 of work.py: `done.add_done_callback(lambda: None)`")


def test_an_exception_that_the_code_catches_is_shown_but_not_blamed(judge):
    body = """
        async def wait():
            try:
                int("x")
            except ValueError:
                await asyncio.sleep(0)
            for _ in (number for number in range(2)):
                await asyncio.sleep(0.001)
        asyncio.run(wait())
    """
    verdict = judge(body)
    assert verdict.summary.lower().startswith("it is wrong") and not verdict.record.is_named
    [raised] = [line for line in verdict.evidence if "raises" in line]
    assert raised.startswith("worker, line 5 raises and catches ValueError")


CATCHERS = {
    "wait_for": "await asyncio.wait_for(parse(), 60)",
    "gather": "await asyncio.gather(parse())",
    "future": "concurrent.futures.ThreadPoolExecutor().submit(lambda: int('x')).result()",
    "context manager": "with managed(): int('x')",
}


@BOTH_DETAILS
@pytest.mark.parametrize("through", CATCHERS)
def test_an_exception_that_comes_back_through_a_library_and_is_caught_is_not_blamed(judge, through, has_lines):
    body = f"""
        import contextlib
        @contextlib.contextmanager
        def managed():
            yield
        async def parse():
            int("x")
        async def main():
            try:
                {CATCHERS[through]}
            except ValueError:
                logging.exception("not a number")
        asyncio.run(main())
    """
    verdict = judge(body, has_lines=has_lines)
    assert verdict.summary.lower().startswith("it is wrong")
    assert [" raises and catches " in line for line in verdict.evidence if " raises " in line] == [True]


def test_an_exhausted_iterator_is_blamed_even_after_a_long_loop(judge):
    body = """
        def first():
            for number in range(100_000):
                number += 1
            try: int("x")
            except ValueError: pass
            return next(iter([]))
        concurrent.futures.wait([concurrent.futures.ThreadPoolExecutor().submit(first)])
    """
    verdict = judge(body)
    assert verdict.summary.startswith("Look at line 8 of work.py: `return next(iter([]))`")
    assert "[worker runs too many lines, so the later ones are not recorded]" in verdict.evidence


def test_a_variable_shows_what_a_callback_did_to_it_but_no_password(judge):
    body = """
        from urllib.parse import urlsplit
        got, parts = [], urlsplit("redis://:" + "hunter" + "2@localhost:1/0")
        def callback(): got.append(1)
        callback()
        done = True
    """
    *_, last = lines_of(judge(body))
    assert last.variables[".got"] == {"": "list", "[0]": "1"}
    assert last.variables[".parts"][".netloc"] == "':***@localhost:1'"


@BOTH_DETAILS
def test_only_the_failing_case_is_shown_with_the_exception_that_an_earlier_one_left(tmp_path, has_lines):
    class Trying(Stage):
        @situation("first")
        def first(self):
            self.worker = self.launch("ann", call_it)
            self.until(lambda: sleeps_after(self.worker, "early"), "its output")

        @situation("second")
        def second(self):
            self.worker.terminate()
            self.until(lambda: sleeps_after(self.worker, "late"), "its output")
            self.must(False, misconception="", sentence="it is wrong")

    path = tmp_path / "work.py"
    path.write_text(
        "import concurrent.futures, signal, time\ndef work(url):\n"
        "    signal.signal(signal.SIGTERM, lambda *_: print('late'))\n"
        "    concurrent.futures.wait([concurrent.futures.ThreadPoolExecutor().submit(lambda: 1 / 0)])\n"
        "    print('early')\n    time.sleep(60)\n"
    )
    answer = Answer.from_file(("work",), path)
    verdict = run_check(own(Trying.check, takes=("work",)), answer, seed=1, has_lines=has_lines)
    assert verdict.evidence[1:] == (
        "ann, line 4 raises ZeroDivisionError: division by zero (in an earlier test case)",
        "check: sends SIGTERM to ann",
        "ann, line 3 prints: late",
    )
    assert verdict.printed == "early\nlate\n"
    assert verdict.record.output == (f"{EARLIER}early\n{FAILING}late\n" if has_lines else "")
    steps = [step.events[0][0] for step in RunViewer.of(verdict).run.steps]
    assert ("ann, line 5 prints: early" in steps) == has_lines


@pytest.mark.parametrize("loop", ["count += 1", "count += 1; print(count)", "count = step(count)"])
def test_an_endless_loop_leaves_a_bounded_record_that_keeps_its_start(judge, loop):
    tapes = []

    def kill_when_told(stage, worker):
        stage.until(lambda: "many" in worker.printed[-2000:], "many rounds", by=worker)
        tapes.append(worker.tape)
        stage.must(False, misconception="", sentence="it never ends")

    body = f"""
        print("before")
        count, step = 0, lambda count: count + 1
        while True:
            {loop}
            if count > 100_000: print("many")
    """
    verdict = judge(body, kill_when_told)
    assert len(tapes[0]._data) <= 3 * tape.KEPT_BYTES and len(verdict.record.events) <= 2 * assembly.MAX_EVENTS
    assert "worker, line 3 prints: before" in verdict.evidence and len(verdict.evidence) <= 4 * text.MAX_EVENTS
    assert any(isinstance(entry, entries.Gap) for entry in tapes[0].entries())


def test_recording_calls_no_method_of_a_value_and_undoes_no_assignment_of_another_thread(judge):
    body = """
        calls, total, lock = [], 0, threading.Lock()
        class Nosy(dict):
            def __repr__(self): calls.append("repr")
            def __len__(self): calls.append("len")
            def __getattribute__(self, name): calls.append(name)
        nosy = Nosy(a=1)
        logging.debug("%r and %s", nosy, [nosy])
        def add():
            nonlocal total
            for _ in range(250):
                with lock:
                    total += 1
                nosy, total
        sys.setswitchinterval(1e-6)
        threads = [threading.Thread(target=add) for _ in range(4)]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
        return [calls, total]
    """
    assert judge(body).got == "[[], 1000]"


def test_an_exception_of_a_signal_handler_reaches_the_code_while_a_line_is_being_recorded(judge):
    body = """
        def ring(*_):
            raise TimeoutError
        signal.signal(signal.SIGALRM, ring)
        for _ in range(20):
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.001)
                while True:
                    print("waiting")
            except TimeoutError:
                pass
        return "every alarm arrived"
    """
    assert judge(body).got == "every alarm arrived"


@pytest.mark.parametrize("call", ["breakpoint()", "import pdb; pdb.set_trace()"])
def test_a_breakpoint_does_not_stop_the_code(judge, call):
    def must_return(stage, worker):
        stage.must(worker.result() == 3, misconception="", sentence="it is wrong")

    assert judge(f"{call}\nreturn 3", must_return).outcome is Outcome.PASS


def test_a_compiled_library_with_relative_file_names_is_not_the_learners_code(judge):
    body = """
        # Cython names its frames like this, and `linecache` finds such a file through `sys.path`.
        exec(compile("raise ValueError('refused')", "_pytest/runner.py", "exec"))
    """
    verdict = judge(body)
    assert not [line for line in verdict.evidence if line.lstrip().startswith("runner.py")]
    raised = [str(event) for event in verdict.record.events if "raises ValueError" in str(event)]
    assert raised and all("line 4" in event for event in raised), raised


def test_the_stack_of_a_stuck_process_has_only_the_learners_lines(judge):
    def look(stage, worker):
        stage.until(lambda: sleeps_after(worker, "stuck"), "its output", by=worker)
        stage.must(False, misconception="", sentence="it is stuck", evidence=worker.where())

    line = "print('stuck'); time.sleep(60)"
    findings = judge(line, look).record.findings
    assert findings[-1] == f"work.py, line 3, in work: {line}"
    assert not [finding for finding in findings if "<module>" in finding]


@pytest.mark.parametrize("seed", range(3))
def test_forged_entries_change_no_verdict_and_stay_bounded_text(judge, seed):
    draw = random.Random(seed)
    deep = {"": 1, ".a": {"[0]": {".b": {".c": {".d": {}}}}}, "__proto__": "x"}
    samples = {
        "float": [0.0, 1e18, -5.0],
        "int": [0, 1, 2, -1, 2**63],
        "str": ["", "</script>\ud800\n" * 500, "(", "\\"],
        "bool": [True, False],
        "list": [[], [deep], [None, 3], ["x"] * 500],
        "dict": [{}, {"x": deep, "": None, "y": [1]}],
    }
    forged = [b"[", b'["Ran",NaN,1,1,1,{},0,[]]', b"[" * 5000]
    for name in draw.choices(list(entries.KINDS), k=300):
        forged.append(json.dumps([name, *(draw.choice(samples[kind]) for kind in entries._TYPES[name])]).encode())
    body = f"""
        fd = sys.stdout._recorder._fd
        for line in {forged!r}:
            os.write(fd, line.replace(b"0.0", str(time.monotonic()).encode()) + b"\\n")
        return 3
    """
    verdict = judge(body, has_lines=False)
    assert (verdict.outcome, verdict.got) == (Outcome.FAIL, "3")
    assert all(line.isprintable() and len(line) < 1000 for line in verdict.evidence)
    page = VerdictCard(verdict, viewer=RunViewer.of(verdict)).page()
    assert page.encode().count(b"</script>") == 1


def message(text, kind=EventKind.SEND, process="ann", **fields):
    return CaseEvent(0.0, kind, process, text, peer="Redis", label=text, **fields)


@pytest.mark.parametrize("seed", range(30))
def test_folding_keeps_the_order_every_action_and_the_first_and_last_of_each_distinct_event(seed):
    draw = random.Random(seed)
    events = []
    for phase in range(draw.randint(1, 8)):
        loop = [(f"GET {draw.randrange(5)}", draw.choice(["ann", "bob"])) for _ in range(draw.randint(1, 4))]
        for _ in range(draw.choice([1, 3, 500])):
            events += [message(text, process=process) for text, process in loop]
            events += [message("PING", is_routine=True)] * (draw.random() < 0.1)
        events += [message(f"check: {phase}", EventKind.NOTE)] * draw.randrange(2)
    opening = draw.choice(events)
    folded = folding.folded(events, opening)
    kept = [event for event in folded if event.kind is not EventKind.FOLD]
    assert len(folded) < 200 and opening in kept
    assert kept == [event for event in events if event in set(kept)]
    plain = [event for event in events if not event.is_routine]
    assert {*{str(event): event for event in plain}.values()} <= set(kept)
    assert {*{str(event): event for event in reversed(plain)}.values()} <= set(kept)
    short = folding.shortened(folded, opening, 20)
    assert opening in short and len(short) <= 41
