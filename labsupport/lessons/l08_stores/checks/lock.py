"""The check of exercise 08.1: no update of a document is lost, even if a Redis lock expires while its holder is paused.

For why a lock alone is not enough, see M. Kleppmann, *How to do distributed locking*, 2016,
https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html.

The check simulates the expiry of a lock by deleting it, which has the same effect.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import math
import os
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import redis

from labsupport.checks.ledger import HANDSHAKE, preload_client
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.child.clock import CLOCK, MUCH_LATER_S
from labsupport.observe.record.scene import Proof
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.services import Redis

TTL_MS = 60_000
SHORT_TTL_MS = 500  # This TTL is not a whole number of seconds, which exposes rounding.
MAX_RETRY_INTERVAL_S = 2.0  # An answer may wait this long between two attempts to acquire the lock.
LOCK_HELD_S = 6.0  # In this time, an unbounded exponential backoff grows beyond MAX_RETRY_INTERVAL_S.
MAX_COMMANDS = 8  # After this many commands, a process must have noticed that the lock is taken.
MAX_RETRY_COMMANDS = 40  # The check follows a process that starts over for this many commands.
WAITING_TTL_MS = 3_000  # A process with this TTL must keep trying for longer than its own lock would last.
LONG_WAIT_SLEEPS = 100  # For a process that waits for long, this many sleeps appear to take `MUCH_LATER_S`.
EXPIRIES = 20  # One process loses its lock this often in a row.
EXPIRIES_LIMIT_S = 3.0  # The expiries end after this time, in case the answer pauses in a way that cannot be skipped.
EVIDENCE = ("lock", "document", "EVAL")  # A script can access keys that its command does not name.
LOOK_AGAIN_S = 0.05  # Inspecting a waiting process after each of its attempts would slow it down.


def preload() -> None:
    """Prepare the Redis client in the fork server, because the cases start many processes."""
    preload_client()


def run_update(
    given: Any,
    tell: Tell,
    url: str,
    line: str,
    own_container: bool,
    ttl_ms: int,
    waits_long: bool = False,
    expiry_url: str = "",
    clears: bool = False,
) -> None:
    """In the child process, call the learner's `update` to append `line` to the document, and skip its sleeps.

    Args:
        own_container: Whether the process has PID 1 and a host name of its own, as it would in a container. A lock
            token that consists of only the PID is then not unique.
        waits_long: Whether the first `LONG_WAIT_SLEEPS` sleeps appear to take long. The process then reports
            "waited_long", and sleeps in real time.
        expiry_url: If given, `change` deletes the lock through this address during its first `EXPIRIES` calls.
        clears: Whether `change` returns the empty string instead.
    """
    if own_container:
        os.getpid = lambda: 1
        socket.gethostname = lambda: line
    sleeps = itertools.count(1)

    def lengthen_sleep(seconds: float) -> None:
        if threading.current_thread() is not threading.main_thread():
            return
        number = next(sleeps)
        if number <= LONG_WAIT_SLEEPS:
            CLOCK.advance(max(0.0, MUCH_LATER_S / LONG_WAIT_SLEEPS - seconds))
        elif number == LONG_WAIT_SLEEPS + 1:
            CLOCK.skip_sleeps(0)
            tell("waited_long")

    CLOCK.share_with("redis.lock")
    if waits_long:
        CLOCK.on_sleep = lengthen_sleep
    # Without a limit, the pauses of an unbounded backoff would soon be too long for `time.sleep`.
    CLOCK.skip_sleeps(MUCH_LATER_S if waits_long else math.inf)
    calls = itertools.count(1)
    direct = redis.Redis.from_url(expiry_url) if expiry_url else None
    expiries_end_at = time.monotonic() + EXPIRIES_LIMIT_S

    def change(document: str) -> str:
        has_time_left = time.monotonic() < expiries_end_at and CLOCK.offset_s < MUCH_LATER_S
        if direct and next(calls) <= EXPIRIES and has_time_left:
            direct.delete("lock")
        return "" if clears else f"{document}{line};"

    given.update(url, change, ttl_ms)
    tell("returned")


class LockCheck(Stage):
    """Run the learner's `update` in processes named ann and bob, each of which appends a line to one document."""

    passed = "every change was applied once and no lock was left behind, despite crashes and expired locks"

    def begin(self) -> None:
        server = self._open.enter_context(self.run.lend(Redis))
        self.store: Any = redis.Redis.from_url(server.url, decode_responses=True, encoding_errors="backslashreplace")
        self.url = server.account()
        self.lines: list[str] = []  # The document must end up with each of these lines exactly once.
        self.own_container = True

    def facts(self) -> list[str]:
        return [f"store: document is {self.store.get('document')!r}, lock is {self.store.get('lock')!r}"]

    # Test cases

    @situation("two processes update the document in turn", requirement=1)
    def consecutive_updates(self) -> None:
        for process_name in ("ann", "bob"):
            self.story(*EVIDENCE)
            self.must_return(self.start_update(process_name), "`update`")
            self.must_contain_all_lines(after="consecutive updates without any faults", requirement=1)
            self.must(
                any(event.concerns(["lock", "EVAL", "FCALL"]) for event in self.events),
                misconception="",
                sentence="`update` wrote the document without acquiring the lock",
                at=("-> Redis", "document"),
            )
            self.must(
                not self.store.exists("lock"),
                misconception="keeps_the_lock",
                sentence="`update` returned without releasing the lock",
                expected="no lock",
                got=self.store.get("lock"),
                at=" from update()",
            )
        self.went_well()
        # If only scripts access the document, no command names it.
        self.first_read = "document" if self.last_sent("command", about="document") else "lock"
        self.wire.show("check: ann calls update with a change that returns the empty string")
        options: dict[str, Any] = {"line": "", "own_container": False, "ttl_ms": TTL_MS, "clears": True}
        ann = self.launch("ann", run_update, url=self.wire.relay(self.url, "ann"), **options)
        self.must_return(ann, "`update`")
        self.must(
            not self.store.get("document"),
            misconception="",
            sentence="`change` returned the empty string, but `update` did not write it",
            expected="''",
            got=repr(self.store.get("document")),
            at=" from update()",
        )
        self.lines.clear()

    @situation("the lock holder is killed", requirement=3)
    def holder_killed(self) -> None:
        for ann, held in self.each_held("command", functools.partial(self.start_first_update, SHORT_TTL_MS)):
            self.kill(ann, held, why="the process can no longer release the lock")
            self.must_expire(held, SHORT_TTL_MS)
            self.reset_store()

    @situation("a former lock holder resumes while another process holds the lock", requirement=4)
    def former_holder_resumes(self) -> None:
        """Delay each of ann's commands after her read in turn. She need not start over yet."""
        misconception = "writes_without_its_lock"
        for ann, held in self.each_command_after_read():
            last_command = self.let_bob_take_over(ann, held, misconception)
            self.kill(ann, last_command, why="this round of the test case is over")
            self.reset_store()
            # Delaying the first command after the read did no harm. If delaying a later one does, the answer checks
            # the lock and writes in separate commands.
            misconception = "checks_then_writes"

    @situation("the lock expires and another process acquires it", requirement=4)
    def lock_expires_and_is_taken(self) -> None:
        """Delay each of ann's commands after her read in turn, and let bob acquire the lock in the meantime."""
        misconception = "writes_without_its_lock"
        for ann, held in self.each_command_after_read():
            held_lock = self.store.exists("lock")
            self.let_bob_take_over(ann, held, misconception).release()
            self.must_return(ann, "`update`")
            scenario = "ann's lock expired" if held_lock else "ann read the document without holding the lock"
            self.must_contain_all_lines(
                after=scenario,
                misconception_if_lost={"ann": "forgets_a_refused_change"},
                requirement=5 if held_lock else 1,
            )
            misconception = "checks_then_writes"

    @situation("the lock expires and another process on the same host acquires it", requirement=4)
    def lock_taken_on_same_host(self) -> None:
        self.own_container = False
        self.lock_expires_and_is_taken()

    @situation("the lock expires and another process completes an update", requirement=4)
    def lock_expires_and_is_released_again(self) -> None:
        """Resume ann after bob's update, when the lock is free again but the value that she read is stale."""
        for ann, held in self.each_command_after_read():
            held_lock = self.expire_lock(then="lets bob complete an update")
            self.must_return(self.start_update("bob"), "`update`")
            self.wire.note("check: lets ann continue while the lock is free")
            held.release()
            self.must_return(ann, "`update`")
            scenario = f"ann {'lost the lock' if held_lock else 'read without the lock'} and bob completed an update"
            misconception = "takes_a_free_lock_for_its_own" if held_lock else ""
            self.must_contain_all_lines(
                after=scenario, misconception_if_lost={"bob": misconception}, requirement=5 if held_lock else 1
            )
        for ann, held in self.each_command_after_read():
            self.wire.note("check: delays ann's command and expires the lock, which no other process acquires")
            self.must_acquire_before_writing(ann, TTL_MS, resume=held.release, requirement=4)
            self.must_return(ann, "`update`", requirement=5)
            self.must_contain_all_lines(after="ann's lock expired")

    @situation("the lock expires many times in a row", requirement=5)
    def lock_expires_repeatedly(self) -> None:
        self.wire.show(f"check: the next update loses its lock during each of up to {EXPIRIES} calls of change")
        self.must_return(self.start_first_update(expiry_url=self.url), "`update`", requirement=5)
        self.must_contain_all_lines(after="ann's lock expired many times in a row")

    @starts_lane()
    @situation("another process holds the lock for several seconds", requirement=2)
    def lock_held_for_long(self) -> None:
        self.store.set("lock", "another-owner", px=10 * TTL_MS)
        self.wire.show("check: another process acquires the lock, with the token another-owner")
        ann = self.start_first_update(WAITING_TTL_MS, waits_long=True)
        self.until(lambda: self.events or ann.returned, what="`update` to connect", by=ann)
        began_s = ann.usable_s
        while ann.usable_s < began_s + LOCK_HELD_S and not self.has_skipped_the_wait(ann):
            has_retried = functools.partial(self.has_continued, ann, event_count=len(self.events))
            retried = self.happens(has_retried, silence_s=MAX_RETRY_INTERVAL_S, by=ann)
            self.must_still_wait(ann)
            self.must(
                retried,
                misconception="",
                sentence=f"`update` waited more than {MAX_RETRY_INTERVAL_S:g} s between attempts to acquire the lock",
                at=ann,
            )
            self.sleep(LOOK_AGAIN_S)
        self.must_still_wait(ann)
        has_same_owner = self.store.get("lock") == "another-owner"
        changed = "the time to live" if has_same_owner else "the value or the time to live"
        self.must(
            has_same_owner and self.store.pttl("lock") > WAITING_TTL_MS,
            misconception="",
            sentence=f"while it was waiting, `update` changed {changed} of another process's lock",
            at=("ann -> Redis", "lock"),
            requirement=3 if has_same_owner else 2,  # A lock that waiters renew outlives a holder that has crashed.
        )
        self.wire.show("check: the other process appends 'other;', and releases the lock")
        self.lines.append("other")
        self.store.append("document", "other;")
        self.must_acquire_before_writing(ann, WAITING_TTL_MS, requirement=1)
        self.must_return(ann, "`update`")
        self.must_contain_all_lines(after="the other process released the lock", requirement=1)

    # Helpers

    def reset_store(self) -> None:
        self.wire.show("check: deletes the lock and the document")
        self.store.delete("lock", "document")
        self.lines.clear()

    def expire_lock(self, *, then: str) -> bool:
        """Delete the lock while ann's command is delayed, and return whether it existed. `then` is the next action."""
        existed = bool(self.store.delete("lock"))
        self.wire.note(f"check: delays ann's command{', expires the lock' if existed else ''} and {then}")
        return existed

    def let_bob_take_over(self, ann: Child, held: Stop, misconception: str) -> Stop:
        """Expire the lock, and require that ann does not disturb bob's update. Return ann's last breakpoint."""
        self.expire_lock(then="starts bob")
        bob_write = self.wire.stop_at(self.is_locked_write_by_bob)
        bob = self.start_update("bob")
        self.happens(functools.partial(self.is_held, bob_write, bob), by=bob)
        self.must(
            bob_write.reached,
            misconception="",
            sentence="the second process (bob) did not write while holding the lock",
            at=bob,
            requirement=1,
        )
        document = self.store.get("document")
        lock = self.store.get("lock")
        self.wire.note("check: lets ann continue while bob holds the lock")
        next_command = self.wire.stop_at(lambda event: event.who == "ann" and event.kind == "command")
        held.release()
        with contextlib.suppress(ChildEnded):
            for command in itertools.islice(self.steps(ann, next_command), MAX_COMMANDS):
                held = command
                self.must_be_unchanged(document, lock, misconception=misconception)
        self.must_be_unchanged(document, lock, misconception=misconception)
        bob_write.release()
        self.must_return(bob, "`update`")
        return held

    def each_command_after_read(self) -> Iterator[tuple[Child, Stop]]:
        """Repeat ann's update, and hold back each of the commands that follow her read in turn."""
        return self.each_held("command", self.start_first_update, behind=self.first_read)

    def must_expire(self, held: Stop, ttl_ms: int) -> None:
        """Require that the lock would expire within `ttl_ms` if its holder crashed before the command in `held`."""
        sets_ttl = "EXPIRE" in held.event.name
        attempts = [event.words for event in self.events if event.words[:2] == ("SET", "lock") and "NX" in event.words]
        had_ttl = attempts and {"PX", "EX"}.intersection(attempts[-1])
        remaining_ms = self.store.pttl("lock")  # The value -1 means that the key exists and has no TTL.
        self.must(
            remaining_ms != -1,
            misconception={"expires_in_a_second_step": sets_ttl and not had_ttl, "never_expires": not had_ttl},
            sentence="the lock stays locked forever if its holder is killed at this point",
            expected="the lock expires",
            at=held.event if sets_ttl else ("-> Redis", "SET", "lock"),
        )
        self.must(
            remaining_ms <= ttl_ms,
            misconception="",
            sentence=f"the lock expires in {remaining_ms} ms, although `ttl_ms` is {ttl_ms}",
            expected=f"at most {ttl_ms} ms",
            got=f"{remaining_ms} ms",
            at=("-> Redis", "SET", "lock"),
            requirement=3,
        )

    def must_acquire_before_writing(
        self, ann: Child, ttl_ms: int, *, requirement: int, resume: Callable[[], object] = lambda: None
    ) -> None:
        """Delete the lock and call `resume`. Require that ann acquires a lock that expires before she writes."""
        command = self.wire.stop_at(lambda event: event.who == "ann" and event.kind == "command")
        self.store.delete("lock")
        document = self.store.get("document")
        resume()

        def has_lock() -> bool:
            current_document, lock = self.store.mget("document", "lock")
            self.must(
                current_document == document,
                misconception="",
                sentence="`update` wrote the document while the lock was free, without acquiring it first",
                expected="only the lock holder writes",
                at=self.last_sent("command", about="document"),
                requirement=requirement,
            )
            return lock is not None

        with contextlib.suppress(ChildEnded):
            for step in itertools.islice(self.steps(ann, command), MAX_RETRY_COMMANDS):
                command = step
                if has_lock():
                    self.must_expire(command, ttl_ms)
                    command.release()
                    return
        has_lock()
        command.release()

    def start_update(self, process_name: str, ttl_ms: int = TTL_MS, **options: Any) -> Child:
        """Start a process that adds a line to the document. See `run_update` for the options."""
        self.lines.append(f"{process_name}{len(self.lines) + 1}")
        url = self.wire.relay(self.url, process_name)
        self.wire.show(f"check: {process_name} calls update to append '{self.lines[-1]};', with ttl_ms={ttl_ms}")
        return self.launch(
            process_name,
            run_update,
            url=url,
            line=self.lines[-1],
            own_container=self.own_container,
            ttl_ms=ttl_ms,
            **options,
        )

    def start_first_update(self, ttl_ms: int = TTL_MS, **options: Any) -> Child:
        """Start ann's update, and restart the evidence that a verdict shows."""
        self.story(*EVIDENCE)
        return self.start_update("ann", ttl_ms, **options)

    def has_skipped_the_wait(self, ann: Child) -> bool:
        """Return whether ann has waited for long on her own clock, and cannot have read the real time from Redis."""
        commands = (event for event in self.said(ann, "command") if event.name not in HANDSHAKE)
        only_tries_lock = all(event.name == "SET" and event.words[1:2] == ("lock",) for event in commands)
        return only_tries_lock and bool(ann.heard("waited_long"))

    def overlong_sleep_s(self, ann: Child) -> float:
        """Return the length of ann's first sleep of more than a second, or 0."""
        lengths_s = [sleep.seconds for sleep in ann.sleeps if sleep.is_main_thread]
        return next((seconds for seconds in lengths_s[:LONG_WAIT_SLEEPS] if seconds > 1), 0.0)

    def must_still_wait(self, ann: Child) -> None:
        ann.sync()
        slept_s = self.overlong_sleep_s(ann)
        self.must(
            not slept_s,
            misconception="",
            sentence=f"`update` slept for {slept_s:.3g} s between attempts to acquire the lock",
            expected="at most 1 s",
            at=ann,
        )
        self.must(
            not ann.returned,
            misconception="",
            sentence="`update` returned while another process still held the lock",
            at=" from update()",
        )

    def has_continued(self, child: Child, event_count: int) -> bool:
        """Return whether more than `event_count` messages have been recorded, or the child has ended the wait."""
        return len(self.events) > event_count or bool(child.returned or self.overlong_sleep_s(child))

    def is_locked_write_by_bob(self, event: WireEvent) -> bool:
        """Return whether `event` is a write by bob while the lock exists.

        Requiring the lock excludes a Lua script that acquires it and reads the document in one command.
        """
        is_bob_command = event.who == "bob" and event.kind == "command"
        is_write = event.concerns(["document", f"{self.lines[-1]};"]) and event.name != "GET"
        return is_bob_command and is_write and bool(self.store.exists("lock"))

    def must_be_unchanged(self, document: str, lock: str, *, misconception: str) -> None:
        """Require that ann has changed neither the document nor the lock that bob holds."""
        self.must(
            self.store.get("document") == document,
            misconception=misconception,
            sentence="one process (ann) wrote the document while another (bob) held the lock",
            expected="only the lock holder writes",
            at=self.last_sent("command", about=self.lines[-2], by="ann"),
        )
        current_lock = self.store.get("lock")  # A different value means that the lock was overwritten.
        self.must(
            current_lock == lock,
            misconception="" if current_lock else "deletes_another_lock",
            sentence=(
                f"one process (ann) {'overwrote' if current_lock else 'deleted'} the lock while another (bob) held it"
            ),
            expected=lock,
            got=current_lock,
            at=("ann -> Redis", "lock"),
        )

    def must_contain_all_lines(
        self, *, after: str, misconception_if_lost: Mapping[str, str] | None = None, requirement: int = 5
    ) -> None:
        """Require that the document contains each expected line exactly once.

        Args:
            after: What has just happened, for the verdict.
            misconception_if_lost: Maps a process's name to the misconception that the loss of its line proves.
            requirement: The requirement that a missing or repeated line breaks.
        """
        found = (self.store.get("document") or "").split(";")[:-1]
        wrong_line = next((line for line in self.lines if found.count(line) != 1), "")
        if wrong_line in found:
            problem = f"appeared {found.count(wrong_line)} times in"
            candidates = {}
        else:
            problem = "was missing from"
            by_author = misconception_if_lost or {}
            candidates = {misconception: wrong_line.startswith(author) for author, misconception in by_author.items()}
        # A refused write is correct. The mistake is to return after it.
        is_forgotten = candidates.get("forgets_a_refused_change")
        proof: Proof = ("ann", " from update()") if is_forgotten else (f"{wrong_line[:3]} -> Redis", wrong_line)
        if found and wrong_line.startswith("bob") and wrong_line not in found:
            # Bob's write is correct if ann has replaced it with a document that lacks his line.
            overwrite = self.last_sent("command", about=f"{found[-1]};", by="ann")
            if overwrite and not overwrite.concerns([f"{wrong_line};"]):
                proof = overwrite
        self.must(
            not wrong_line,
            misconception=candidates,
            sentence=f"the change {wrong_line!r} {problem} the document after {after}",
            expected=self.lines,
            got=found,
            at=proof,
            requirement=requirement,
        )
