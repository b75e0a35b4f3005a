"""Check exercise 12.3: every label sent through Gearman must be printed or must fail exactly three times.

See https://gearman.org/gearmand/ for `--job-retries` and https://gearman.org/protocol/ for WORK_FAIL.
"""

from __future__ import annotations

import functools
import importlib
import itertools
import os
import signal
from typing import Any

from labsupport.checks.run import Misconception, situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.observe.child import Child, Tell
from labsupport.observe.child.returned import Returned, capture_items
from labsupport.observe.record.calls import shown_as
from labsupport.services import Gearman

MAX_ATTEMPTS = 3
ENDLESS_ATTEMPTS = 10  # More attempts than this indicate an endless loop rather than a counting error.
EARLY_RETURN_S = 2.5  # A client that does not wait for the result returns within this time.
IMMEDIATE_RETURN_S = 0.3  # One that does not wait at all returns within this time.
FAILURE_DELIVERY_S = 1.0  # A client that polls has this long to read a job's failure before the server is killed.
DOWNTIME_S = 1.5  # The exercise states that the server restarts "a second or two later".
NAMES = ("Zoë", "Jürgen", "Łukasz", "Tomáš", "Siân", "Renée", "Jiří", "Åsa", "Inês", "Björn")
ERRORS = (RuntimeError, OSError, ValueError)  # Successive attempts raise these.
UNUSUAL = ' "c/o" a|b:c\n\t'  # This surrounds the recipient of a label, to expose a fragile encoding.

# The town on a label determines how one worker's attempts fail. Any attempt beyond the listed ones succeeds.
FINE = "Bath"
ONCE = "Derby"
TWICE = "Ely"
ALWAYS = "Hull"
DEADLY = "Leeds"
MIXED = "York"
FAILURES = {
    ONCE: ["raises"],
    TWICE: ["raises"] * 2,
    ALWAYS: ["raises"] * 99,
    DEADLY: ["dies"] * 99,
    MIXED: ["raises", "dies"] * 99,
}


def preload() -> None:
    """Import the client library in the fork server, because the cases start about twenty processes."""
    importlib.import_module("gearman")


def _times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count} times")


def failures_of(text: str) -> list[str]:
    """Return how the successive attempts to print a label fail, based on the town at the end of its text."""
    return FAILURES.get(text.rpartition(" ")[2], [])


def run_worker(given: Any, tell: Tell, hosts: list[str]) -> None:
    """Run the learner's worker in the child process, with a printer that fails for some labels."""

    def label(text: Any) -> None:
        tell("try", text=str(text), **shown_as(f"label({text!r})"))
        # The count is stored in a file, because this function may be called in a forked process.
        with open(f"tries{hash(str(text))}", "ab") as tries:
            attempts = tries.tell()
            failures = failures_of(str(text))[attempts:]
            tries.write(b"x")
        if failures[:1] == ["dies"]:
            os.kill(os.getpid(), signal.SIGKILL)
        if failures:
            raise ERRORS[attempts % len(ERRORS)]("the printer is out of paper")

    given.label_worker(hosts, label)


def run_client(given: Any, tell: Tell, hosts: list[str], texts: list[str]) -> None:
    """Call the learner's `send_labels` once in the child process."""
    tell("returned", given_up=capture_items(given.send_labels(hosts, texts)))


class SingleAttemptGearman(Gearman):
    """A job server that fails a job as soon as one worker has crashed while running it."""

    def __init__(self) -> None:
        super().__init__(tries=1)


class Labels(Stage):
    """Run a job server, a client and a worker that is restarted whenever it exits."""

    passed = "every label was either printed or reported as failed after exactly three attempts"

    def begin(self) -> None:
        self.server = self._open.enter_context(self.run.lend(SingleAttemptGearman))
        self.recipients = itertools.cycle(NAMES)
        self.workers: list[Child] = []
        self.submitted: set[str] = set()
        self.restarts = 0

    def round_trip(self) -> None:
        self.server.queues()

    # ---------------------------------------------------------------- test cases

    @situation("the worker registers with the job server", requirement=1)
    def worker_registers(self) -> None:
        """Send no job yet, because only the learner's client knows how the worker expects it to be encoded."""
        self.supervise()
        self.until(
            lambda: any(counts.workers for counts in self.server.queues().values()),
            what='the worker to register a function for the jobs named "label"',
            by=self.workers[0],
        )
        self._dismiss_workers()

    @situation("Ann's label prints at the first attempt", requirement=3)
    def example(self) -> None:
        client = self._submit_texts(["Ann"])
        self._must_wait_for_worker(client, IMMEDIATE_RETURN_S)

        def has_returned() -> object:
            self.supervise()
            return client.returned

        self.until(has_returned, what="send_labels to return", by=client)
        self._dismiss_workers()

    def _dismiss_workers(self) -> None:
        while self.workers:
            self.workers.pop().kill("the test case is over")

    @situation("a label is submitted before any worker is running", requirement=3)
    def submitted_without_worker(self) -> None:
        client = self.submit(FINE)
        self._must_wait_for_worker(client, EARLY_RETURN_S)
        self.must_finish_correctly(client)

    def _must_wait_for_worker(self, client: Child, delay_s: float) -> None:
        """Start the first worker after a delay, and require it to receive the client's only text."""
        self.wait_until_queued(client)
        self.wait_for_reaction(client)
        returned = self.within(delay_s, lambda: client.returned)
        reported_failure = returned and returned[0]["given_up"].value
        self.must(
            not returned,
            misconception={"takes_accepted_for_done": not reported_failure},
            sentence="send_labels returned before any worker had started",
            expected="it waits for the result",
            at=" from send_labels()",
        )
        self.supervise()
        self.until(self.attempts, what="the worker to call label()", by=self.workers[0], requirement=1)
        (sent,) = self.sent
        got = self.workers[0].heard("try")[0]["text"]
        self.must(
            got == sent,
            misconception="bytes_for_text",
            sentence="label() did not receive the text that was submitted",
            expected=sent,
            got=got,
            at=": label(",
        )

    @starts_lane()
    @situation("the printer fails once", requirement=4)
    def printer_fails_once(self) -> None:
        client = self.submit(ONCE)
        before = len(self.workers)
        given_up = self.result_of(client)
        self.must(
            len(self.workers) == before + 1,
            misconception="ends_to_get_a_retry",
            sentence="the worker process exited when label() raised an exception",
            expected="the worker keeps running",
            got="it exited",
            at=("worker", " exits "),
        )
        self.must_finish_correctly(client, "expects_a_retry" if given_up.value else "takes_failed_for_done")

    @situation("two labels always fail, one fails twice and one succeeds", requirement=4)
    def labels_fail_repeatedly(self) -> None:
        self.must_finish_correctly(self.submit(ALWAYS, FINE, TWICE, ALWAYS))

    @situation("one label crashes every worker, and another alternates between exceptions and crashes", requirement=4)
    def label_crashes_worker(self) -> None:
        self.must_finish_correctly(self.submit(DEADLY), "counts_in_the_worker")
        self.must_finish_correctly(self.submit(MIXED))

    @starts_lane()
    @situation("the job server restarts while a label is queued", requirement=5)
    def job_server_restarts(self) -> None:
        """Restart the server after a label's first failure."""
        towns = [DEADLY, FINE]
        client = self.submit(*towns)
        self.supervise()
        self.until(lambda: self._has_crashed(client, self.sent[0]), what="an attempt", by=client)
        self.wait_until_queued(client)
        self.within(FAILURE_DELIVERY_S, self._has_resubmitted)
        if not client.returned:
            self.restart_server(client)
        self.must_survive_restart(client)
        if not self.reached("the server restarts while a label is queued", self.restarts):
            # A worker that prints in a subprocess survives, and empties the queue. So let none run before the restart.
            client = self.submit(*towns)
            self.wait_until_queued(client)
            self.restart_server(client)
            self.reached("the server restarts while a label is queued", True)
            self.must_survive_restart(client)

    def _has_crashed(self, client: Child, text: str) -> object:
        if self.workers[-1].wait(0) and not self.attempts(text):
            self.supervise()
        return client.returned or (self.attempts(text) and not self.workers[-1].running)

    def _has_resubmitted(self) -> bool:
        """Return whether the client has submitted the deadly label after its failure, and so has read that."""
        packets = [event for event in self.wire.shown[self._shown_since :] if event.who == "client"]
        failed = [index for index, event in enumerate(packets) if event.label == "WORK_FAIL"]
        later = packets[failed[-1] :] if failed else []
        return any(event.label.startswith("SUBMIT_JOB") and DEADLY in event.text for event in later)

    def must_survive_restart(self, client: Child) -> None:
        name = "takes_silence_for_failure" if self.result_of(client).value else "takes_silence_for_success"
        self.must_finish_correctly(client, name, too_few=5, too_many=5)

    def restart_server(self, client: Child) -> None:
        self.restarts += 1
        self.wait_for_reaction(client)
        self.wire.note("check: the job server is killed and restarts with an empty queue")
        with self.wire.refusing():
            self.server.nodes[0].kill()
            self.settles(self.wire.have_servers_closed, what="the job server's connections to close")
            self.wait_for_reaction(client)
            self.sleep(DOWNTIME_S)  # A client that retries only once gives up during this time.
            self.server.nodes[0].restart()
            self.wire.show("check: the job server is running again")

    # ---------------------------------------------------------------- helpers

    def submit(self, *towns: str) -> Child:
        """Start a client that submits one label for each town."""
        return self._submit_texts([self._address(town) for town in towns])

    def _submit_texts(self, texts: list[str]) -> Child:
        self.story()
        self._shown_since = len(self.wire.shown)
        self.sent = texts
        self.submitted.update(self.sent)
        self.wire.note(f"check: calls send_labels with {self.sent}")
        for text in self.sent:
            if failures := failures_of(text)[: MAX_ATTEMPTS + 1]:
                outcomes = ", ".join("raises an exception" if how == "raises" else "crashes" for how in failures)
                afterward = "and so on" if len(failures) > MAX_ATTEMPTS else "and then succeeds"
                self.wire.show(f"check: on successive attempts, label({text!r}) {outcomes}, {afterward}")
        return self.launch("client", run_client, hosts=self.hosts_for("client"), texts=self.sent)

    def _address(self, town: str) -> str:
        margin = UNUSUAL if self.workers else ""
        return f"{margin}{next(self.recipients)}{margin}, {self.run.random.randrange(1, 1000)} High Street, {town}"

    def hosts_for(self, who: str) -> list[str]:
        """Return the addresses at which the process `who` reaches the job server through the wiretap."""
        urls = [self.wire.relay(f"gearman://{host}", who, may_refuse=True) for host in self.server.hosts]
        return [url.rpartition("@")[2] for url in urls]

    def supervise(self) -> None:
        """Start a worker if none is running."""
        if not any(worker.running for worker in self.workers):
            who = f"worker {len(self.workers) + 1}"
            self.wire.note_progress(f"check: starts {who}")
            self.workers.append(self.launch(who, run_worker, hosts=self.hosts_for(who)))
            self.workers[-1].may_crash = True

    def wait_until_queued(self, client: Child) -> None:
        """Wait until the server has a job that no worker is running, or until the client has returned."""

        def has_queued_job() -> bool:
            return any(counts.jobs and not counts.running for counts in self.server.queues().values())

        self.until(lambda: has_queued_job() or client.returned, what="the client to submit a job", by=client)

    def attempts(self, text: str = "") -> int:
        """Return how often label() was called with this text, or with any text if none is given."""
        return sum(text in ("", event["text"]) for worker in self.workers for event in worker.heard("try"))

    def result_of(self, client: Child) -> Returned:
        """Return the result of send_labels, restarting workers as needed in the meantime."""
        while not (returned := client.returned):  # The timeout restarts with every attempt.
            text = max(self.sent, key=self.attempts)
            names = {"tries_without_end": text.endswith(ALWAYS)}
            self.must(
                self.attempts(text) <= ENDLESS_ATTEMPTS,
                misconception=names,
                sentence=f"the label {text!r} was attempted more than {ENDLESS_ATTEMPTS} times",
                expected=f"at most {MAX_ATTEMPTS} attempts",
                at=f": label({text!r})",
                requirement=4,
            )
            self.until(
                functools.partial(self._has_progressed, client, self.attempts()),
                what="send_labels to return",
                by=client,
                requirement=3,
            )
        given_up = returned[-1]["given_up"]
        self.must(
            given_up.value is not None,
            misconception="",
            sentence=f"send_labels returned {given_up} instead of a list of texts",
            expected="a list of the texts that failed three times",
            got=given_up,
            at=" from send_labels()",
            requirement=6,
        )
        return given_up

    def _has_progressed(self, client: Child, seen: int) -> object:
        self.supervise()
        return client.returned or self.attempts() > seen

    def must_finish_correctly(
        self, client: Child, gave_up_too_soon: Misconception = "", *, too_few: int = 3, too_many: int = 4
    ) -> None:
        """Require the right number of attempts for each text, and that the client reports exactly the failed ones.

        `too_few` and `too_many` are the requirements that a wrong number of attempts breaks.
        """
        given_up = self.result_of(client)
        self.wire.show(f"check: send_labels has returned {given_up}")
        for worker in self.workers:
            worker.kill("the client has finished")  # All of a worker's reports have been read once it has exited.
        for event in (event for worker in self.workers for event in worker.heard("try")):
            self.must(
                event["text"] in self.submitted,
                misconception="",
                sentence=f"label() was called with {event['text']!r}, which is not one of the submitted texts",
                at=f": label({event['text']!r})",
                requirement=1,
            )
        wanted = [text for text in self.sent if len(failures_of(text)) >= MAX_ATTEMPTS]
        for text in self.sent:
            attempts = self.attempts(text)
            expected = min(len(failures_of(text)) + 1, MAX_ATTEMPTS)
            exceeded = too_many if failures_of(text) else 4
            what = f"the label {text!r} was attempted {_times(attempts)} instead of {_times(expected)}"
            self.must(
                attempts == expected,
                misconception={gave_up_too_soon: attempts < expected},
                sentence=what,
                expected=_times(expected),
                got=_times(attempts),
                at=f": label({text!r})" if attempts else client,
                requirement=too_few if attempts < expected else exceeded,
            )
        same = sorted(given_up.value, key=str) == sorted(wanted)  # The list may contain values that are not strings.
        self.must(
            same,
            misconception="",
            sentence="send_labels must return exactly the texts that failed three times",
            expected=wanted,
            got=given_up,
            at=" from send_labels()",
            requirement=6,
        )
