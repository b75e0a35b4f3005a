"""The check of exercise 12.3, labels printed by way of Gearman: each is done, or has failed three times.

A job whose worker has died, `--job-retries`: https://gearman.org/gearmand/; WORK_FAIL: https://gearman.org/protocol/.
"""

from __future__ import annotations

import collections
import functools
import os
import signal
import time
from typing import Any

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.services import Gearman

TRIES = 3
AGAIN_AND_AGAIN = 10  # tries of one label that nobody can take for a wrong count
RETURNS_S = 2.5  # in which a client is back that does not wait for an end, or not long enough
AWAY_S = 1.0  # for which the server is gone
NAMES = ("Zoë", "Jürgen", "Łukasz", "Tomáš", "Siân", "Renée", "Jiří", "Åsa", "Inês", "Björn")

# The town on a label decides what becomes of the tries that one worker makes at it; any further one prints it.
FINE, ONCE, TWICE, ALWAYS, DEADLY, MIXED = "Bath", "Derby", "Ely", "Hull", "Leeds", "York"
FATES = {ONCE: ["raises"], TWICE: ["raises"] * 2, ALWAYS: ["raises"] * 99}
FATES |= {DEADLY: ["dies"] * 99, MIXED: ["raises", "dies"] * 99}


def fate_of(text: str) -> list[str]:
    return FATES.get(text.rpartition(" ")[2], [])


def run_worker(given: Any, tell: Tell, hosts: list[str]) -> None:
    """In the child: the learner's worker, with a printer that fails for some labels."""

    def label(text: Any) -> None:
        tell("try", text=str(text))
        with open(f"tries{hash(str(text))}", "ab") as tries:  # not in memory: it may be called in a forked process
            fate = fate_of(str(text))[tries.tell() :]
            tries.write(b"x")
        if fate[:1] == ["dies"]:
            os.kill(os.getpid(), signal.SIGKILL)
        if fate:
            raise RuntimeError("the printer has no paper")

    given.label_worker(hosts, label)


def run_client(given: Any, tell: Tell, hosts: list[str], texts: list[str]) -> None:
    """In the child: one call of the learner's `send_labels`."""
    tell("returned", given_up=list(given.send_labels(hosts, texts)))


class OneLife(Gearman):
    """A job server that gives a job up when one worker has died with it."""

    def __init__(self) -> None:
        super().__init__(tries=1)


class Labels(Stage):
    """A job server, a client, and a worker that is started again whenever it has ended."""

    passed = "each label was printed, or had three tries, whichever way it failed"

    def begin(self) -> None:
        self.server = self._open.enter_context(self.run.lend(OneLife))
        self.people = iter(NAMES)
        self.team: list[Child] = []

    def round_trip(self) -> None:
        self.server.queues()

    def facts(self) -> list[str]:
        failed = [worker.failure.lines[-1] for worker in self.team if worker.failure]
        calls = [
            f"worker {number} called label({text!r}) {count} ×"
            for number, worker in enumerate(self.team, 1)
            for text, count in collections.Counter(event["text"] for event in worker.heard("try")).items()
            if text in self.sent
        ]
        return [*calls, *(f"the last worker that ended by an exception: {line}" for line in failed[-1:])]

    # ---------------------------------------------------------------- the situations

    @situation("a label is sent before anybody is at work")
    def early(self) -> None:
        client = self.sends(FINE)
        self.waits_in_the_queue(client)
        left = self.within(RETURNS_S, lambda: client.returned)
        name = "" if left and left[0]["given_up"] else "takes_accepted_for_done"
        self.must(not left, name, "send_labels returned, and no worker had been there yet", "it waits for the end")
        self.supervise()
        self.until(self.tries, "the worker to call label()", by=self.team[0])
        (sent,), got = self.sent, self.team[0].heard("try")[0]["text"]
        self.must(got == sent, "bytes_for_text", "label() did not get the text that was sent", sent, got)
        self.must_end(client)

    @situation("the printer fails once")
    def once_more(self) -> None:
        client, before = self.sends(ONCE), len(self.team)
        given_up = self.end_of(client)
        what = "label() raised, as it may, and the worker's process ended"
        self.must(len(self.team) == before + 1, "ends_to_get_a_retry", what, "it takes the next job", "it ended")
        self.must_end(client, "expects_a_retry" if given_up else "takes_failed_for_done")

    @situation("two labels that always fail, one that fails twice, and one that is fine")
    def hopeless(self) -> None:
        self.must_end(self.sends(ALWAYS, FINE, TWICE, ALWAYS))

    @situation("a label that ends whoever prints it, and one that fails in both ways")
    def poison(self) -> None:
        self.must_end(self.sends(DEADLY), "counts_in_the_worker")
        self.must_end(self.sends(MIXED))

    @situation("the server is killed while a label waits, and comes back")
    def restarted(self) -> None:
        client = self.sends(DEADLY, FINE)
        self.supervise()
        last = self.team[-1]
        self.until(lambda: client.returned or (self.tries(self.sent[0]) and not last.running), "a first try", by=client)
        self.waits_in_the_queue(client)
        time.sleep(AWAY_S)  # the client has heard of the first failure
        self.wire.note("check: the server is killed, and comes back with an empty memory")
        self.server.nodes[0].kill()
        time.sleep(AWAY_S)  # long enough for a client that asks once more and gives up
        self.server.nodes[0].restart()
        name = "takes_silence_for_failure" if self.end_of(client) else "takes_silence_for_success"
        self.must_end(client, name)

    # ---------------------------------------------------------------- who sends, and who prints

    def sends(self, *towns: str) -> Child:
        self.story()
        self.sent = [f"{next(self.people)}, {self.run.random.randrange(1, 1000)} High Street, {town}" for town in towns]
        self.wire.note(f"check: send_labels gets {self.sent}")
        return self.launch("client", run_client, hosts=self.server.hosts, texts=self.sent)

    def supervise(self) -> None:
        """Start a worker where there is none."""
        if not any(worker.running for worker in self.team):
            self.wire.note(f"check: starts worker {len(self.team) + 1}")
            self.team.append(self.launch("worker", run_worker, hosts=self.server.hosts))

    def waits_in_the_queue(self, client: Child) -> None:
        """Return when the server has a label, and nobody is there to print it, or the client has returned."""
        waits = lambda: any(counts.jobs and not counts.running for counts in self.server.queues().values())  # noqa: E731
        self.until(lambda: waits() or client.returned, "a job in the server's queue", by=client)

    def tries(self, text: str = "") -> int:
        """How often label() was called, with this text or with any."""
        return sum(text in ("", event["text"]) for worker in self.team for event in worker.heard("try"))

    def end_of(self, client: Child) -> list[str]:
        """What send_labels returns in the end; until then a worker that ended is replaced."""
        while not (returned := client.returned):  # each try has our patience anew
            text = max(self.sent, key=self.tries)
            names, what = {"tries_without_end": text.endswith(ALWAYS)}, f"{text!r} is tried again and again"
            self.must(self.tries(text) <= AGAIN_AND_AGAIN, names, what, f"{TRIES} tries at most")
            self.until(functools.partial(self._goes_on, client, self.tries()), "send_labels to return", by=client)
        return returned[-1]["given_up"]

    def _goes_on(self, client: Child, seen: int) -> object:
        self.supervise()
        return client.returned or self.tries() > seen

    def must_end(self, client: Child, gave_up_too_soon: str = "") -> None:
        """Each text must have had its tries, and the client must tell of those that had them all in vain."""
        given_up = self.end_of(client)
        for worker in self.team:
            worker.kill()  # only then have we surely read of all its tries
        wanted = [text for text in self.sent if len(fate_of(text)) >= TRIES]
        for text in self.sent:
            tried, right = self.tries(text), min(len(fate_of(text)) + 1, TRIES)
            what = f"{text!r} was tried {tried} ×, and send_labels returned {given_up}"
            self.must(tried == right, {gave_up_too_soon: tried < right}, what, f"{right} ×", f"{tried} ×")
        same = sorted(given_up, key=str) == sorted(wanted)  # it may hold what is no text
        self.must(same, "", "send_labels returned the wrong list", wanted, given_up)
