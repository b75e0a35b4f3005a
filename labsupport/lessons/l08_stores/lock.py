"""The check of exercise 08.1: a lock in Redis expires under its holder's hands, and no change of the document is lost.

Why a lock alone cannot do that: M. Kleppmann, *How to do distributed locking*, 2016,
https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html.

When a lock is to expire, the check deletes it, which is all that Redis does.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import os
import socket
import time
from typing import Any

import redis

from labsupport.checks.answer import Child, ChildEnded
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.checks.wire import WireEvent
from labsupport.services import Redis

TTL_MS = 60_000
SHORT_MS = 500  # for who is killed: no whole number of seconds
TAKEN_S, PAUSE_S = 6.0, 2.0  # within the first a pause that doubles after each try outgrows the second
TRIES = 8  # commands after which somebody has surely found out that the lock is taken


def run_update(given: Any, tell: Tell, url: str, line: str, alone: bool, ttl_ms: int) -> None:
    """In the child: one update of the document by the learner's function, as if in a container if it is `alone`."""
    if alone:
        os.getpid, socket.gethostname = lambda: 1, lambda: line
    pause, time.sleep = time.sleep, lambda s: pause(float(s) / (10 if float(s) <= 0.5 else 1))  # 100 tries end soon
    given.update(url, lambda text: f"{text}{line};", ttl_ms)
    tell("returned")


class Editors(Stage):
    """Several processes add a line each to the same document."""

    passed = "no change was lost, and no lock was left, whoever died or came too late"

    def begin(self) -> None:
        server = self._open.enter_context(self.run.lend(Redis))
        self.store: Any = redis.Redis.from_url(server.url, decode_responses=True)
        self.url = server.account()
        self.lines, self.alone = list[str](), True

    def facts(self) -> list[str]:
        return [f"store: document is {self.store.get('document')!r}, lock is {self.store.get('lock')!r}"]

    # ---------------------------------------------------------------- the situations

    @situation("one after the other")
    def in_turn(self) -> None:
        for _ in range(2):
            self.must_return(self.edits_again(), "update")
            self.must_have_all("two processes changed the document, one after the other")
            what = "update has returned, and the lock is still taken"
            self.must(not self.store.exists("lock"), "keeps_the_lock", what, "no lock", self.store.get("lock"))
        self.went_well()

    @situation("killed with the lock in its hands")
    def killed(self) -> None:
        for ann, held in self.each_held("command", functools.partial(self.edits_again, SHORT_MS)):
            self.kill(ann, held, "nobody will ever give the lock back")
            name = "expires_in_a_second_step" if "EXPIRE" in held.event.name else "never_expires"
            left_ms = self.store.pttl("lock")  # -1: it is there, and stays for ever
            self.must(left_ms != -1, name, "its holder was killed, and the lock stays taken for ever", "a time to live")
            self.must(left_ms <= SHORT_MS, "", "the lock lives for more milliseconds than it was to", SHORT_MS, left_ms)
            self.store.delete("lock", "document")
            self.lines.clear()

    @situation("the lock expires, and somebody else takes it")
    def expired(self) -> None:
        name = "writes_without_its_lock"
        for ann, held in self.each_held("command", self.edits_again, behind="document"):
            self.wire.note("check: holds that back; whoever had the lock has it no more, and bob takes it")
            had_it = self.store.delete("lock")
            writes = self.wire.stop_at(self.writes_with_the_lock)
            bob = self.edits("bob")
            self.happens(functools.partial(self.is_held, writes, bob), by=bob)
            self.must(writes.reached, "", "bob did not change the document while he had the lock")
            text, lock = self.store.get("document"), self.store.get("lock")
            self.wire.note("check: lets ann go on, while bob has the lock")
            following = self.wire.stop_at(lambda event: event.who == "ann" and event.kind == "command")
            held.release()
            with contextlib.suppress(ChildEnded):
                for each in itertools.islice(self.steps(ann, following), TRIES):
                    held = each
                    self.must_leave_alone(text, lock, name)
            self.must_leave_alone(text, lock, name)
            held.release()
            writes.release()
            for child in (bob, ann):
                self.must_return(child, "update")
            self.must_have_all(f"ann {'lost' if had_it else 'read without'} the lock", ann="forgets_a_refused_change")
            name = "checks_then_writes"  # it did not write at once

    @situation("the same, and both run on one machine")
    def neighbours(self) -> None:
        self.alone = False
        self.expired()

    @situation("the lock expires, and somebody else has come and gone")
    def too_late(self) -> None:
        """The lock is free again, and what ann has read is old."""
        for ann, held in itertools.islice(self.each_held("command", self.edits_again, behind="document"), 1):
            self.wire.note("check: holds that back; the lock expires, and bob does all that he wants")
            had_it = self.store.delete("lock")
            self.must_return(self.edits("bob"), "update")
            self.wire.note("check: lets ann go on; nobody has the lock")
            held.release()
            self.must_return(ann, "update")
            what = f"ann {'had lost the lock' if had_it else 'had read without the lock'}, and bob had come and gone"
            self.must_have_all(what, bob="takes_a_free_lock_for_its_own" if had_it else "")

    @situation("somebody else has the lock for some seconds")
    def taken(self) -> None:
        self.store.set("lock", "somebody", px=TTL_MS)
        ann = self.edits_again(3_000)  # her own time to live is no reason to give up
        while not self.events or time.monotonic() < self.events[0].at + TAKEN_S:  # since her first word
            passed = len(self.events)
            asks = self.happens(lambda: len(self.events) > passed or ann.returned, PAUSE_S, by=ann)  # noqa: B023
            self.must(asks, "", f"somebody else had the lock, and ann did not ask for it for {PAUSE_S:g} s")
            self.must(not ann.returned, "", "somebody else had the lock, and ann's update returned")
        self.store.delete("lock")
        self.must_return(ann, "update")
        self.must_have_all("somebody else gave the lock back")

    # ---------------------------------------------------------------- editors

    def edits(self, who: str, ttl_ms: int = TTL_MS) -> Child:
        """Start a process that adds a line to the document."""
        self.lines.append(f"{who}{len(self.lines) + 1}")
        url = self.wire.relay(self.url, who)
        return self.launch(who, run_update, url=url, line=self.lines[-1], alone=self.alone, ttl_ms=ttl_ms)

    def edits_again(self, ttl_ms: int = TTL_MS) -> Child:
        self.story("lock", "document")
        return self.edits("ann", ttl_ms)

    def writes_with_the_lock(self, event: WireEvent) -> bool:
        """Whether bob is about to change the document. (Who takes the lock and reads in one script has none before.)"""
        is_his = event.who == "bob" and event.kind == "command" and event.concerns(["document"])
        return is_his and event.name != "GET" and bool(self.store.exists("lock"))

    def must_leave_alone(self, text: str, lock: str, misconception: str) -> None:
        """Bob has the lock, and is at work."""
        what = "bob had the lock and was at work, and ann's process changed the document"
        self.must(self.store.get("document") == text, misconception, what, "the change of whoever has the lock")
        now = self.store.get("lock")  # another one: it was overwritten, not deleted
        self.must(now == lock, "" if now else "deletes_another_lock", "ann's process took bob's lock away", lock, now)

    def must_have_all(self, what: str, **misconceptions: str) -> None:
        """Each line is in the document once; a misconception is proved by whose line is missing."""
        found = (self.store.get("document") or "").split(";")[:-1]
        wrong = next((line for line in self.lines if found.count(line) != 1), "")
        name = next((name for who, name in misconceptions.items() if wrong.startswith(who) and wrong not in found), "")
        self.must(not wrong, name, f"{what}: {wrong} is in the document {found.count(wrong)} times", self.lines, found)
