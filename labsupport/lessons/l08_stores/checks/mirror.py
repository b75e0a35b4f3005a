"""The check of exercise 08.2: a dictionary mirrors etcd across broken connections and compactions.

The guarantees of a watch are described at https://etcd.io/docs/v3.5/learning/api_guarantees/#watch-apis.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from labsupport.checks.run import Cited, production_case, situation
from labsupport.checks.stage import Stage
from labsupport.lessons.l08_stores.checks.mirror_drivers import MAX_PAUSE_S, PREFIX, run_mirror, run_without_etcd
from labsupport.observe.child import ChildEnded
from labsupport.observe.child.returned import Returned, capture
from labsupport.observe.wiretap import WireEvent
from labsupport.services import Etcd, Proxy
from labsupport.services import etcd_client as etcd
from labsupport.services.network import ports

SHORT_OUTAGE_S = 3.0  # This is longer than the client's request timeout of 2 s.
REQUEST_WAIT_S = 3.0  # The check waits this long for a request that it wants to delay, which may never be sent.
# If a mirror stops because it does not reconnect, the last line of its error starts with one of these strings.
CONNECTION_FAILURES = ("it returned", "Connection", "BrokenPipe", "Timeout", "OSError")
LONG_OUTAGE_S = 6.0  # After such an outage, an unbounded exponential backoff sleeps too long.
# Each compaction can cancel a correct mirror's watch, so a few canceled watches are normal.
MAX_CANCELED_WATCHES = 5
SILENT_WATCH_S = 10.0  # A mirror must replace a silent connection within this time.
MAX_STALE_RESPONSES = 20  # A mirror that is late and has received this many responses will not catch up anymore.
POLLING_RESPONSES = 3  # A mirror that gets more responses without starting a watch polls instead.
FAILED_ATTEMPTS = 100  # This many attempts in a row fail for a mirror that starts without etcd.


def _is_watch_request(event: WireEvent) -> bool:
    """Leave out etcd's responses, because it sends a last one on a watch whose connection has broken."""
    return event.name == "watch" and event.kind == "command"


class MirrorCheck(Stage):
    """Change keys in etcd and break the mirror's connection, and require the mirror to catch up each time."""

    passed = "the table matched etcd after writes, deletions, broken connections and a compaction"
    connection_was_broken = False

    def begin(self) -> None:
        self.url = self._open.enter_context(self.run.lend(Etcd)).nodes[0].url
        self.proxy = self._open.enter_context(Proxy(self.wire.relay(self.url, "the mirror")))

    def facts(self) -> list[str]:
        return [f"etcd has {etcd.read(self.url, PREFIX)[0]}", f"your table has {self.reported_table()}"]

    # Test cases

    @situation("there are 5 apples, and then a client writes 4", requirement=3)
    def example(self) -> None:
        self.write("apples", "5")
        self.mirror, self.peer = self.launch_peer("the mirror", run_mirror, url=self.proxy.url)
        self.happens(self.responses, by=self.mirror)
        has_read = self.has_response("kv/range")
        self.must_catch_up(after="the mirror started with 5 apples in etcd", requirement=1 if has_read else 2)
        # A write before the watch has begun belongs to the next case.
        self.wait_for_request(lambda: self.has_response("watch") or self.responses() > POLLING_RESPONSES)
        self.write("apples", "4")
        misconception = "" if self.has_response("watch") else "reads_once"
        self.must_catch_up(misconception=misconception, after="stock/apples was set to 4")
        self.kill(self.mirror, None, why="the test case is over")

    @situation("a key is written while the mirror starts", requirement="startup")
    def write_during_startup(self) -> None:
        """Write a key between the mirror's first read and its watch, if it uses one."""
        self.story()
        self.write("apples", "5")
        self.write("pears", "3")
        earlier = self.responses()
        watch = self.wire.stop_at(_is_watch_request)
        self.mirror, self.peer = self.launch_peer("the mirror", run_mirror, url=self.proxy.url)
        self.happens(lambda: self.mirrored_table() or watch.reached or self.responses() > earlier + 1, by=self.mirror)
        self.wait_for_request(lambda: watch.reached)
        self.write("plums", "1")
        watch.release()
        # An empty table proves no misconception, because the answer may have filled a different dictionary.
        misconception = "reads_once" if self.mirrored_table() else ""
        if watch.reached:
            misconception = "watches_from_now" if watch.event.concerns(['"start_revision": 0']) else ""
        self.must_catch_up(
            misconception=misconception,
            after="the mirror started with two existing keys and a third was written before its watch",
        )

    @situation("keys are written and deleted", requirement="deletions")
    def writes_and_deletes(self) -> None:
        self.write("apples", "4")
        self.must_catch_up(after="stock/apples was overwritten")
        self.delete("pears")
        self.must_catch_up(misconception="ignores_deletes", after="stock/pears was deleted")
        self.write("peas", "9")
        self.write("peaches", "2")
        self.must_catch_up(after="stock/peas and stock/peaches were created")
        self.delete("pea")
        self.must_catch_up(after="stock/peas and stock/peaches were deleted in a single revision")

    @situation("keys change while the connection is broken", requirement=4)
    def changes_during_outage(self) -> None:
        """Test a reset and a timeout apart, because a full read after one would hide a loss after the other."""
        self.connection_was_broken = True
        self.begin_outage()
        self.story()
        self.write("apples", "7")
        self.delete("plums")
        self.end_outage()
        self.must_catch_up(
            misconception="misses_what_came_meanwhile", after="one key was written and another deleted during an outage"
        )
        self.write("figs", "2")
        self.must_catch_up(after="stock/figs was created", requirement=3)
        self.begin_outage()
        retry = self.peer.ask("wait_for_retry")
        self.write("apples", "6")
        self.delete("figs")
        self.happens(lambda: retry.done() or self.mirror.has_ended, silence_s=SHORT_OUTAGE_S, by=self.mirror)
        self.end_outage()
        self.must_catch_up(
            misconception="misses_what_came_meanwhile",
            after="keys changed during an outage that outlasted the timeout of a request",
        )

    @situation("the history is compacted during an outage", requirement=5)
    def compaction_during_outage(self) -> None:
        """Compact revisions that the mirror has missed, both during an outage and while it recovers from one."""
        self.write("pears", "3")
        self.must_catch_up(after="stock/pears was created", requirement=3)
        self.begin_outage()
        self.write("apples", "8")
        self.delete("pears")
        self.compact(self.write("plums", "1"))
        watch = self.wire.stop_at(_is_watch_request)
        self.end_outage()
        self.wait_for_request(lambda: watch.reached)  # Compact between the read and the watch as well.
        self.write("cherries", "2")
        self.compact(self.write("plums", "2"))
        read = self.wire.stop_at(lambda event: event.name == "kv/range")
        watch.release()
        self.wait_for_request(lambda: read.reached)
        self.wire.show("check: breaks the mirror's connections again while it recovers")
        self.proxy.reset()
        read.release()
        self.must_catch_up(
            misconception="goes_on_behind_the_gap",
            after="the missed changes were compacted and the connection broke again",
        )
        self.begin_outage()
        self.delete("")
        self.compact(etcd.put(self.url, "elsewhere", "1"))
        self.end_outage()
        self.must_catch_up(after="all keys were deleted and compacted during an outage")
        if watch.reached:  # A mirror that only polls has no watch to cancel.
            self.compact_before_watch()

    def compact_before_watch(self) -> None:
        """Cancel a watch with no fault afterward, because a broken connection could cause a full read."""
        self.story()
        # Once this key has arrived, the watch that the next reset breaks is no longer on its way to the breakpoint.
        self.write("figs", "3")
        self.must_catch_up(after="stock/figs was created", requirement=3)
        watch = self.wire.stop_at(_is_watch_request)
        self.wire.show("check: breaks the mirror's connections, and delays its next watch")
        self.proxy.reset()
        self.wait_for_request(lambda: watch.reached)
        self.write("cherries", "3")
        self.compact(self.write("plums", "3"))
        watch.release()
        self.must_catch_up(
            misconception="goes_on_behind_the_gap", after="two writes were compacted just before the watch began"
        )

    @situation("all keys are deleted during a long outage", requirement=4)
    def all_keys_deleted_during_long_outage(self) -> None:
        # A second mirror starts with an address at which nothing listens. It must keep retrying.
        self.wire.show("check: starts an early mirror with an address at which etcd is not running")
        (closed_port,) = ports.draw(1)
        self._open.callback(ports.give_back, [closed_port])
        url = f"http://{ports.HOST}:{closed_port}"
        early_mirror = self.launch("an early mirror", run_without_etcd, url=url, attempts=FAILED_ATTEMPTS)
        self.write("apples", "7")
        self.must_catch_up(after="stock/apples was created", requirement=3)
        self.wire.show("check: from now on, every connection to etcd breaks when it carries data, which is lost")
        self.proxy.cut_after(1)
        self.delete("")
        began = time.monotonic()
        self.wire.show(f"check: skips the next {LONG_OUTAGE_S:g} s of the mirror's sleep")
        self.mirror.skip_sleeps(LONG_OUTAGE_S)

        def is_outage_over() -> bool:
            return self.mirror.has_ended or time.monotonic() + self.mirror.skipped_s() > began + LONG_OUTAGE_S

        self.within(LONG_OUTAGE_S, is_outage_over)
        self.mirror.skip_sleeps(0)
        attempts = self.proxy.bytes["server"]  # Each connection attempt adds one byte.
        self.within(2 * LONG_OUTAGE_S, lambda: self.proxy.bytes["server"] > attempts or self.mirror.has_ended)
        self.end_outage()
        self.must_catch_up(after="all keys were deleted during an outage of several seconds")
        self.write("pears", "")
        self.must_catch_up(after="stock/pears was set to the empty string", requirement="empty value")

        def has_early_result() -> object:
            really_pauses = early_mirror.has_started and early_mirror.usable_s > LONG_OUTAGE_S
            return early_mirror.heard("outage") or early_mirror.has_ended or really_pauses

        self.happens(has_early_result, by=early_mirror)
        early_mirror.sync()
        ending = early_mirror.failure.lines[-1] if early_mirror.failure else "it returned"
        self.must(
            not early_mirror.has_ended,
            misconception={"ends_at_a_break": ending.startswith(CONNECTION_FAILURES)},
            sentence="`mirror` stopped when etcd was unreachable from its start",
            expected="it keeps retrying",
            got=ending,
            at=early_mirror,
        )
        for outage in early_mirror.heard("outage"):
            self.must(
                outage["paused_s"] <= MAX_PAUSE_S,
                misconception="",
                sentence=f"after {outage['attempts']} failed attempts, `mirror` slept for {outage['paused_s']:.2g} s",
                expected=f"at most {MAX_PAUSE_S:g} s, so that it catches up in time",
                at=early_mirror,
                requirement=4,
            )

    @situation("the first request of a new mirror fails", requirement=4)
    def lose_first_request(self) -> None:
        """Replace the mirror with a new process, and break the connection of its first request."""
        self.mirror.kill("a new mirror starts")
        self.story()
        self.write("apples", "9")
        # The name sets this request apart from the killed mirror's messages, which may still be in flight.
        name = "a new mirror"
        request = self.wire.stop_at(lambda event: event.who == name and event.kind == "command")
        self.mirror, self.peer = self.launch_peer(name, run_mirror, url=self.wire.relay(self.url, name))
        self.until(lambda: request.reached, what="the mirror's first request", by=self.mirror, requirement=2)
        request.cut()
        self.must_catch_up(after="the first request of a new mirror failed", requirement=4)

    @production_case("the connection goes silent without breaking")
    def half_open_connection(self) -> None:
        self.write_during_startup()
        self.story()
        self.proxy.half_open()
        self.wire.note("check: the open connections go silent, and stock/apples is overwritten")
        self.write("apples", "6")

        def has_new_value() -> bool:
            return self.mirrored_table().get(f"{PREFIX}apples") == "6"

        caught_up = self.happens(has_new_value, silence_s=SILENT_WATCH_S, by=self.mirror)
        self.must(
            caught_up,
            misconception={"trusts_a_silent_watch": not self.said(self.mirror, "command")},
            sentence=f"your table does not catch up within {SILENT_WATCH_S:g} s after its connection goes silent",
            expected="a new connection, and then the same contents as etcd",
            at="connections go silent",
        )

    # Helpers

    def responses(self) -> int:
        """Return how many responses etcd has sent to the mirror in the whole check."""
        return sum(event.kind == "reply" for event in self.wire.events)

    def has_response(self, operation: str) -> bool:
        return any(event.kind == "reply" and event.name == operation for event in self.events)

    def wait_for_request(self, is_held: Callable[[], object]) -> None:
        """Wait for a request that the check wants to delay. Some designs never send it, and others poll instead."""
        began = time.monotonic()
        earlier = self.responses()

        def is_decided() -> object:
            goes_on_without = time.monotonic() > began + REQUEST_WAIT_S and self.responses() > earlier + 2
            return is_held() or goes_on_without or self.mirror.has_ended

        self.happens(is_decided, silence_s=REQUEST_WAIT_S, by=self.mirror)

    def write(self, key: str, value: str) -> int:
        """Write a key under `PREFIX`, and return the new revision."""
        self.wire.show(f"check: sets {PREFIX}{key} to {value!r}")
        return etcd.put(self.url, PREFIX + key, value)

    def compact(self, revision: int) -> None:
        self.wire.show(f"check: compacts etcd's history up to revision {revision}")
        etcd.compact(self.url, revision)

    def begin_outage(self) -> None:
        self.wire.show("check: breaks the mirror's connections, and drops all of its traffic")
        self.proxy.stall()
        self.proxy.reset()

    def end_outage(self) -> None:
        self.wire.show("check: the network works again")
        self.proxy.heal()

    def delete(self, key_prefix: str) -> None:
        """Delete all keys that start with `PREFIX` and `key_prefix`, in a single revision."""
        self.wire.show(f"check: deletes all keys that start with {PREFIX}{key_prefix}")
        etcd.ask(self.url, "kv/deleterange", **etcd.keys_with(PREFIX + key_prefix))

    def reported_table(self) -> Returned:
        """Return the latest contents that the child has reported for the learner's dictionary."""
        reports = self.mirror.heard("table")
        return reports[-1]["now"] if reports else capture({})

    def mirrored_table(self) -> dict[str, str]:
        """Return those contents for a comparison. A table with keys such as bytes has none of etcd's keys."""
        return self.reported_table().value or {}

    def must_catch_up(self, *, after: str, misconception: str = "", requirement: Cited = "") -> None:
        """Wait until the learner's table matches etcd, and reject the answer if it never does.

        Args:
            after: What has just happened, for the verdict.
            misconception: The mistake that a stale table proves, unless the evidence shows another cause.
            requirement: The requirement that a stale table breaks, if it is not that of the test case.
        """
        in_etcd = etcd.read(self.url, PREFIX)[0]
        self.wire.note(f"check: {after}")
        began_s = self.mirror.usable_s
        earlier_responses = self.responses()
        table: dict[str, str] = {}

        def is_decided() -> bool:
            nonlocal table
            is_late = self.mirror.usable_s > began_s + self.silence_s
            is_hopeless = is_late and self.responses() > earlier_responses + MAX_STALE_RESPONSES
            table = self.mirrored_table()  # This comes last, in case the check has to wait for a CPU in between.
            return is_hopeless or table == in_etcd

        try:
            # A mirror may empty its table for a moment, so the table that ended the wait is the one that counts.
            self.happens(is_decided, by=self.mirror)
        except ChildEnded as ended:
            lines = ended.child.failure.lines if ended.child.failure else ["it returned"]
            candidates = {"ends_at_a_break": self.connection_was_broken and lines[-1].startswith(CONNECTION_FAILURES)}
            self.must(
                False,
                misconception=candidates,
                sentence=f"`mirror` stopped running after {after}",
                expected="it keeps running",
                got=lines[-1],
                at=self.mirror,
                requirement=requirement if ended.child.failure else 1,
            )
        if table == in_etcd:
            return
        canceled_watches = sum(event.concerns(['"canceled":true']) for event in self.wire.events)
        retries_compacted_revision = canceled_watches > MAX_CANCELED_WATCHES
        stores_none = None in table.values()
        if retries_compacted_revision or stores_none or not self.said(self.mirror, "command"):
            misconception = ""  # The table is wrong for a reason other than the one that the case tests.
        wrong_keys = sorted(key for key in in_etcd | table if in_etcd.get(key, ...) != table.get(key, ...))
        if misconception == "goes_on_behind_the_gap" and in_etcd.keys().isdisjoint(wrong_keys):
            # The mirror read all keys again, but it did not remove the deleted ones.
            misconception = "misses_what_came_meanwhile"
        self.must(
            False,
            misconception=misconception,
            sentence=f"your table did not catch up with etcd within 3 s after {after}",
            expected="the same contents as etcd",
            got=f"wrong keys: {', '.join(wrong_keys[:5])}",
            at=self.last_sent(about="watch") if misconception == "watches_from_now" else f"check: {after}",
            requirement=requirement,
        )
