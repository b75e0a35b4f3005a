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
LAST_WORD_S = 2.0  # in which we have read what a worker has told
AWAY_S = 1.0  # for which the server is gone


def run_worker(given: Any, tell: Tell, hosts: list[str], once: str, always: list[str], deadly: list[str]) -> None:
    """In the child: the learner's worker, with a printer that fails for some labels."""
    tried = set()

    def label(text: Any) -> None:
        tell("try", text=str(text))
        if text in deadly:
            os.kill(os.getpid(), signal.SIGKILL)
        if text in always or (text == once and text not in tried):
            tried.add(text)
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
        names = ("Zoë", "Jürgen", "Łukasz", "Tomáš", "Siân", "Renée", "Jiří", "Åsa")
        self.first, self.good, self.once, self.always, self.never, self.deadly, self.late, self.last = (
            f"{name}, {self.run.random.randrange(1, 1000)} High Street" for name in names
        )
        self.team: list[Child] = []

    def round_trip(self) -> None:
        self.server.queues()

    def facts(self) -> list[str]:
        failed = [worker.failure.lines[-1] for worker in self.team if worker.failure]
        calls = [
            f"worker {number} called label({text!r}) {count} ×"
            for number, worker in enumerate(self.team, 1)
            for text, count in collections.Counter(event["text"] for event in self.heard(worker, "try")).items()
            if text in self.sent
        ]
        return [*calls, *(f"the last worker that ended by an exception: {line}" for line in failed[-1:])]

    # ---------------------------------------------------------------- the situations

    @situation("a label is sent before anybody is at work")
    def early(self) -> None:
        client = self.sends(self.first)
        self.waits_in_the_queue(client)
        left = self.within(RETURNS_S, lambda: self.heard(client, "returned"))
        name = "" if left and left[0]["given_up"] else "takes_accepted_for_done"
        self.must(not left, name, "send_labels returned, and no worker had been there yet", "it waits for the end")
        self.supervise()
        self.until(self.team[0], self.tries, "the worker to call label()")
        got = self.heard(self.team[0], "try")[0]["text"]
        self.must(got == self.first, "bytes_for_text", "label() did not get the text that was sent", self.first, got)
        self.must_end(client, {self.first: 1})

    @situation("the printer fails once")
    def once_more(self) -> None:
        client = self.sends(self.once)
        given_up = self.end_of(client)
        what = "label() raised, as it may, and the worker's process ended"
        self.must(len(self.team) == 1, "ends_to_get_a_retry", what, "it takes the next job", "it ended")
        self.must_end(client, {self.once: 2}, "expects_a_retry" if given_up else "takes_failed_for_done")

    @situation("two labels that always fail, and one between them")
    def hopeless(self) -> None:
        client = self.sends(self.always, self.good, self.never)
        self.must_end(client, {self.always: TRIES, self.good: 1, self.never: TRIES})

    @situation("a label that ends whoever prints it")
    def poison(self) -> None:
        self.must_end(self.sends(self.deadly), {self.deadly: TRIES}, "counts_in_the_worker")

    @situation("the server is killed while a label waits, and comes back")
    def restarted(self) -> None:
        for worker in self.team:
            worker.kill()
        client = self.sends(self.late, self.last)
        self.supervise()
        self.until(client, lambda: self.tries(self.late) and not self.team[-1].running, "the first try")
        self.waits_in_the_queue(client)
        time.sleep(AWAY_S)  # the client has heard of the first failure
        self.wire.note("check: the server is killed, and comes back with an empty memory")
        self.server.nodes[0].kill()
        time.sleep(AWAY_S)  # long enough for a client that asks once more and gives up
        self.server.nodes[0].restart()
        name = "takes_silence_for_failure" if self.end_of(client) else "takes_silence_for_success"
        self.must_end(client, {self.late: TRIES, self.last: 1}, name)

    # ---------------------------------------------------------------- who sends, and who prints

    def sends(self, *texts: str) -> Child:
        self.story()
        self.sent = texts
        self.wire.note(f"check: send_labels gets {list(texts)}")
        return self.launch("client", run_client, hosts=self.server.hosts, texts=texts)

    def supervise(self) -> None:
        """Start a worker where there is none."""
        if not any(worker.running for worker in self.team):
            self.wire.note(f"check: starts worker {len(self.team) + 1}")
            fails = {"once": self.once, "always": [self.always, self.never], "deadly": [self.deadly, self.late]}
            self.team.append(self.launch("worker", run_worker, hosts=self.server.hosts, **fails))

    def waits_in_the_queue(self, client: Child) -> None:
        """Return when the server has a label, and nobody is there to print it, or the client has returned."""
        waits = lambda: any(counts.jobs and not counts.running for counts in self.server.queues().values())  # noqa: E731
        self.until(client, lambda: waits() or self.heard(client, "returned"), "a job in the server's queue")

    def tries(self, text: str = "") -> int:
        """How often label() was called, with this text or with any."""
        return sum(text in ("", event["text"]) for worker in self.team for event in self.heard(worker, "try"))

    def end_of(self, client: Child) -> list[str]:
        """What send_labels returns in the end; until then a worker that ended is replaced."""
        while not (returned := self.heard(client, "returned")):  # each try has our patience anew
            text = max(self.sent, key=self.tries)
            name, what = "tries_without_end" * (text in (self.always, self.never)), f"{text!r} is tried again and again"
            self.must(self.tries(text) <= AGAIN_AND_AGAIN, name, what, f"{TRIES} tries at most")
            self.until(client, functools.partial(self._goes_on, client, self.tries()), "send_labels to return")
        return returned[-1]["given_up"]

    def _goes_on(self, client: Child, seen: int) -> object:
        self.supervise()
        return self.heard(client, "returned") or self.tries() > seen

    def must_end(self, client: Child, tries: dict[str, int], gave_up_too_soon: str = "") -> None:
        """Each text must have had so many tries, and the client must tell of those that had them all in vain."""
        given_up = self.end_of(client)
        # What a worker told before that may still be on its way to us.
        self.within(LAST_WORD_S, lambda: all(self.tries(text) >= right for text, right in tries.items()))
        for text, right in tries.items():
            tried = self.tries(text)
            what = f"{text!r} was tried {tried} ×, and send_labels returned {given_up}"
            name = gave_up_too_soon if tried < right else ""
            self.must(tried == right, name, what, f"{right} ×", f"{tried} ×")
        wanted = [text for text, right in tries.items() if right == TRIES]
        self.must(sorted(given_up) == sorted(wanted), "", "send_labels returned the wrong list", wanted, given_up)
