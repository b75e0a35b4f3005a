"""Check exercise 09.3: candidates queue up in ZooKeeper while connections break and the leader is partitioned.

The recipe is described at https://zookeeper.apache.org/doc/r3.9.5/recipes.html#sc_leaderElection.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import logging
import signal
import threading
import time
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.observe.child import Child, Tell
from labsupport.observe.record.calls import call_in, shown_as
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.zookeeper import NO_NODE
from labsupport.services import Proxy, ZooKeeper

QUEUE_PATH = "/line"
SESSION_TIMEOUT_S = 3.0  # A client gives up on a silent connection after two thirds of this timeout.
WORK_S = 0.1
RESIGNS = "from now on, work() returns False"
OBSERVED_CALLS = 5  # The check observes this many calls to work() to see which candidate acts as the leader.
MAX_REQUESTS_WHILE_WAITING = 4  # A waiting candidate may send this many requests while another session expires.
REQUESTS_PER_RECONNECTION = 2 * MAX_REQUESTS_WHILE_WAITING  # Losing and regaining a connection can each wake it.
HAL_CALLS = 1  # Hal's work() returns False at this call.
QUIET_S = 1.0  # A candidate that sends further requests after setting its watch counts as waiting after this silence.
HAL_FINISHES = "hal to take over, resign and return"
logging.getLogger("kazoo").setLevel(logging.CRITICAL)  # Otherwise kazoo logs every connection that we break.


def run_line(given: Any, tell: Tell, hosts: str, last_call: int = 0) -> None:
    """Run the learner's function in the child process. After SIGTERM, or at its `last_call`, `work` returns False."""
    numbers = itertools.count(1)
    terminated = threading.Event()
    returned_false = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: terminated.set())
    client = KazooClient(hosts, timeout=SESSION_TIMEOUT_S)
    client.start(60)

    def work() -> bool:
        time.sleep(WORK_S)
        # "unasked" reports a call that the answer makes after work() has already returned False.
        tell("unasked" if returned_false.is_set() else "worked", **shown_as("work()"))
        if next(numbers) == last_call or terminated.is_set():
            returned_false.set()
        return not returned_false.is_set()

    given.stand_in_line(client, work)
    tell("returned")
    signal.pause()  # The session stays open, so only an explicit delete removes the znode.


class ElectionQueueCheck(Stage):
    """Run the learner's code as seven candidates, named Ann to Gus, who join the election one by one.

    Cid connects through a proxy, so that the check can break his connection.
    """

    passed = "the candidates led one at a time, in queue order, despite crashes and lost connections"

    def begin(self) -> None:
        self.server = self._open.enter_context(self.run.lend(ZooKeeper))
        self.proxy = self._open.enter_context(Proxy(self.server.hosts))
        self.admin = KazooClient(self.server.hosts)
        self.admin.start(60)
        self._open.callback(self.admin.stop)
        self.admin.delete(QUEUE_PATH, recursive=True)
        self.admin.ensure_path(QUEUE_PATH)
        self.candidates: dict[str, Child] = {}
        self.model: tuple[str, bytes] | tuple[()] = ()  # The path and the data of the znodes that the check creates.
        self.has_own_read_as_leader = False  # Whether the answer sends a kind of read only once it leads.
        self.rejoins_after_lost_read = False  # Whether a lost response to a read made the answer own a second znode.
        # A client may have been idle for half of its session when a stall begins.
        self.keep_open(self.excusing_stalls(SESSION_TIMEOUT_S / 2, ping=lambda: self.admin.exists(QUEUE_PATH)))

    def before_each(self) -> None:
        self.story(f"{QUEUE_PATH}/", "changed")
        self.earlier_calls = {candidate: len(child.heard("worked")) for candidate, child in self.candidates.items()}

    def facts(self) -> list[str]:
        return [f"ZooKeeper: {QUEUE_PATH} has {', '.join(self.znodes()) or 'no children'}"]

    def diagnose_timeout(self, actor: Child) -> str:
        """Detect a candidate that has been silent since `exists` reported that another candidate's znode is gone.

        One test case provokes this race, but it can also occur by chance whenever a leader resigns.
        """
        name = self._names[actor]
        messages = [event for event in self.wire.events if event.who == name and event.kind in ("command", "reply")]
        if not messages or messages[-1].name != "exists" or messages[-1].words[-1] != NO_NODE:
            return ""
        missing_path = messages[-1].words[1]
        created_by_another = any(
            event.words == ("create", missing_path) and event.who != name for event in self.wire.events
        )
        return "waits_for_who_is_gone" if created_by_another else ""

    def join_four(self) -> None:
        for candidate in ("ann", "bob", "cid", "dot"):
            self.join(candidate)
        time.sleep(2 * WORK_S)  # A call to work() that is already in progress may still finish.

    def elect_eve(self) -> None:
        self.join("eve")
        self.wait_for_work("eve")

    # Test cases

    @situation("four candidates join, one after another", requirement=2)
    def candidates_join(self) -> None:
        self.join_four()
        self.before_each()
        self.must_be_sole_leader("ann")

    @situation("a waiting candidate crashes", requirement=2)
    def waiting_candidate_crashes(self) -> None:
        znode = self.znodes()[1]
        is_persistent = not self.admin.exists(f"{QUEUE_PATH}/{znode}").ephemeralOwner
        self.kill(self.candidates["bob"], None, why="bob's session will expire soon")
        self.must(
            not is_persistent,
            misconception="outlives_its_owner",
            sentence="bob crashed, but his znode is not ephemeral and will never be deleted",
            at="kills bob",
        )
        self.settles(lambda: znode not in self.znodes(), what="bob's session to expire")
        self.wire.show("check: bob's session has expired, and ZooKeeper has deleted his znode")
        self.must_be_sole_leader("ann", misconception="takes_waking_for_its_turn")
        requests = len(self.said(self.candidates["dot"], "command"))
        # On a busy machine, a late heartbeat makes a client reconnect, and it must then set its watch again.
        reconnections = sum(event.name == "connect" for event in self.said(self.candidates["dot"], "other"))
        self.must(
            requests <= MAX_REQUESTS_WHILE_WAITING + REQUESTS_PER_RECONNECTION * reconnections,
            misconception="",
            sentence=f"dot sent {requests} requests to ZooKeeper while waiting for cid",
            at="dot -> ZooKeeper",
            requirement=3,
        )

    @situation("the leader resigns", requirement=3)
    def leader_resigns(self) -> None:
        self.resign("ann")
        self.must_be_sole_leader("cid")
        notifications = [event for event in self.events if (event.who, event.name) == ("dot", "changed")]
        # Cid's znode still exists, so a notification about it means that he modified it.
        modified_own_znode = any(event.concerns(self.znodes()[:1]) for event in notifications)
        self.must(
            not modified_own_znode,
            misconception="",
            sentence="cid modified his own znode, which triggered dot's watch although it was not dot's turn",
            expected="dot is not notified",
            at=notifications[0] if notifications else None,
        )
        self.must(
            not notifications,
            misconception="wakes_the_herd",
            sentence="dot was notified when ann resigned, although cid was next in the queue",
            at=notifications[0] if notifications else None,
        )

    @starts_lane(setup=join_four)
    @situation("a waiting candidate loses its connection", requirement=2)
    def waiting_candidate_disconnected(self) -> None:
        self.wire.note("check: cid's connection breaks")
        self.proxy.reset()
        self.until(lambda: self.proxy.links, what="cid to reconnect", by=self.candidates["cid"])
        self.must_be_sole_leader("ann", misconception="takes_waking_for_its_turn")

    @situation("the leader is partitioned from ZooKeeper", requirement=5)
    def leader_partitioned(self) -> None:
        for leader, successor in itertools.pairwise(["ann", "bob", "cid"]):
            self.resign(leader)
            self.wait_for_work(successor)
        self.before_each()
        cid = self.candidates["cid"]
        dot = self.candidates["dot"]
        znode = self.znodes()[0]
        self.wire.note("check: cid is partitioned from ZooKeeper")
        self.proxy.stall()
        self.settles(lambda: znode not in self.znodes(), what="cid's session to expire")
        self.wire.show("check: cid's session has expired, and ZooKeeper has deleted his znode")
        self.until(lambda: self.work_calls("dot") > 1, what="dot to take over and call work()", by=dot, requirement=2)
        cid.sync()
        before = self.work_calls("cid")
        self.until(lambda: self.work_calls("dot") > 10, what="dot to keep calling work()", by=dot, requirement=2)
        cid.sync()
        late_calls = self.work_calls("cid") - before
        self.must(
            late_calls <= 2,
            misconception="works_without_a_word",
            sentence=f"cid called work() {late_calls} more times after his session had expired and dot had taken over",
            expected="cid stops working while he is disconnected",
            at=call_in(cid, cid.heard("worked")[-1]),
        )
        self.before_each()
        self.wire.note("check: the partition heals")
        self.proxy.heal()
        self.until(
            lambda: len(self.znodes()) > 1 or self.work_calls("cid"),
            what="cid to rejoin the queue",
            by=cid,
            requirement=6,
        )
        self.must_be_sole_leader("dot", misconception="works_without_a_word" if self.work_calls("cid") else "")
        self.resign("dot")
        self.must_be_sole_leader("cid")

    @situation("the response to create is lost", requirement=4)
    def create_response_lost(self) -> None:
        self.stop_hal(why="another candidate takes his place")
        self.add_predecessor()
        self.lose_create_response()
        self.remove_predecessor()
        self.must_lead_with_one_znode()

    @starts_lane(setup=elect_eve)
    @situation("a predecessor disappears before the watch is set", requirement=2)
    def predecessor_gone_before_watch(self) -> None:
        self.join("gus")
        eve_znode, gus_znode = self.znodes()
        watch_request = self.wire.stop_at(
            lambda event: (event.who, event.kind) == ("fay", "command") and event.concerns([gus_znode])
        )
        self.join("fay")
        self.until(
            lambda: watch_request.reached,
            what="fay to set a watch on gus's znode",
            by=self.candidates["fay"],
            requirement=3,
        )
        self.wire.note("check: delays that request until gus's znode is deleted, and then deletes eve's znode")
        # The check deletes the znode itself, because Fay's client would time out before Gus had resigned.
        self.wire.show(f"check: deletes gus's znode {gus_znode}")
        self.admin.delete(f"{QUEUE_PATH}/{gus_znode}")
        watch_request.release()
        self.must_be_sole_leader("eve")
        self.wire.show(f"check: deletes eve's znode {eve_znode}")
        self.admin.delete(f"{QUEUE_PATH}/{eve_znode}")
        took_over = self.happens(lambda: self.work_calls("fay"), by=self.candidates["fay"])
        self.must(
            took_over,
            misconception="waits_for_who_is_gone",
            sentence=(
                "fay never took over: she kept waiting for gus's znode, which was deleted before she set her watch"
            ),
            at=watch_request.event,
        )
        self.empty_queue()
        self.expire_waiting_session()

    @situation("the response to a read is lost", requirement=2)
    def lose_each_kind_of_read(self) -> None:
        self.lose_first_reads(as_leader=False, allows_second_znode=True)

    def lose_first_reads(self, *, as_leader: bool, allows_second_znode: bool = False) -> None:
        """Break Hal's connection at the first response to each kind of read, either while he waits or once he leads.

        With `allows_second_znode`, a second znode only ends its scenario, because a later stage forbids it.
        """

        def is_fault_point(event: WireEvent) -> bool:
            if (event.who, event.kind) != ("hal", "reply") or event.name in ("create", "delete"):
                return False
            # A leader's read may be part of its resignation. Hal's own report of work() can arrive too late to tell.
            is_leading = not self.predecessor and event.name != "changed"
            is_first = sum((other.name, other.kind) == (event.name, "reply") for other in self.events) == 1
            self.has_own_read_as_leader |= is_first and is_leading
            return is_first and is_leading == as_leader

        start = functools.partial(self.start_hal, self.server.hosts)
        for hal, held in self.each_message(start, self.has_led_and_left, is_fault_point, what=HAL_FINISHES):
            held.cut()
            has_finished = functools.partial(self.has_led_and_left, hal, allows_second_znode=allows_second_znode)
            self.until(has_finished, what=HAL_FINISHES, by=hal, requirement=7 if self.has_resigned(hal) else 2)
            if self.most_hal_znodes > 1:
                self.rejoins_after_lost_read = True
                self.empty_queue()

    @situation("connections break during create and delete", requirement=4)
    def disconnected_during_create_and_delete(self) -> None:
        self.empty_queue()
        if self.has_own_read_as_leader:
            self.lose_first_reads(as_leader=True)
            self.stop_hal(why="other candidates take his place")
        self.before_each()
        self.join("dot")
        self.join("cid")
        self.resign("dot", lose_response=True)
        self.wait_for_work("cid")
        self.before_each()
        (cid_znode,) = self.znodes()
        delete_request = self.wire.stop_at(lambda event: (event.who, event.name) == ("cid", "delete"))
        self.lose_create_response()
        self.candidates["cid"].terminate(RESIGNS)
        self.until(
            lambda: self.is_held(delete_request, self.candidates["cid"]),
            what="cid to delete his znode",
            requirement=7,
            by=self.candidates["cid"],
        )
        self.wire.note("check: cid's connection breaks before his delete request reaches ZooKeeper")
        delete_request.cut()
        self.must_have_left("cid", cid_znode)
        self.must(
            not self.candidates["cid"].heard("unasked"),
            misconception="",
            sentence="cid called work() again after it had returned False",
            at="cid -> check: work()",
            requirement=7,
        )
        self.must_lead_with_one_znode()

    @situation("a candidate joins again after the response to a read is lost", requirement=4)
    def rejoins_after_read(self) -> None:
        """Repeat the lost responses if one of them led to a second znode, which the earlier stage has allowed."""
        if self.rejoins_after_lost_read:
            self.empty_queue()
            self.lose_first_reads(as_leader=False)

    # Hal joins after a znode of the check, takes over when the check deletes it, and resigns.

    def empty_queue(self) -> None:
        """Stop all candidates and delete their znodes. Keep the first as a model for the check's own."""
        if not self.model:
            znode = self.znodes()[0]
            # An answer may ignore or misread a znode whose name and data differ from those that it creates.
            self.model = f"{QUEUE_PATH}/{znode[:-10]}", self.admin.get(f"{QUEUE_PATH}/{znode}")[0]
        for child in self.candidates.values():
            if child.running:
                self.kill(child, None, why="the next scenario starts with an empty queue")
        for znode in self.znodes():
            with contextlib.suppress(NoNodeError):
                self.admin.delete(f"{QUEUE_PATH}/{znode}")
        self.candidates = {}
        self.wire.stop_at(self.count_hal_znodes)

    def expire_waiting_session(self) -> None:
        """Partition Hal while he waits, until his session has expired and another candidate leads."""
        hal = self.start_hal(self.proxy.url)
        self.until(self.is_hal_waiting, what="hal to watch his predecessor", by=hal, requirement=3)
        self.wire.note("check: hal is partitioned from ZooKeeper until his session has expired")
        self.proxy.stall()
        self.settles(lambda: len(self.znodes()) == 1, what="hal's session to expire")
        self.remove_predecessor()
        self.add_predecessor()
        self.wire.note("check: the partition heals")
        self.proxy.heal()
        has_finished = functools.partial(self.has_led_and_left, hal, requirement=6)
        self.until(has_finished, what="hal to rejoin the queue and take over", by=hal, requirement=6)

    def stop_hal(self, *, why: str) -> None:
        if hal := self.candidates.pop("hal", None):
            self.kill(hal, None, why=why)

    def start_hal(self, hosts: str) -> Child:
        self.stop_hal(why="hal is restarted for the next scenario")
        self.before_each()
        self.most_hal_znodes = 0
        self.add_predecessor()
        self.candidates["hal"] = self.launch("hal", run_line, hosts=self.tap("hal", hosts), last_call=HAL_CALLS)
        return self.candidates["hal"]

    def add_predecessor(self) -> None:
        self.predecessor = self.admin.create(*self.model, ephemeral=True, sequence=True)
        self.wire.show(f"check: creates {self.predecessor}, as another candidate would")

    def remove_predecessor(self) -> None:
        self.wire.note(f"check: deletes {self.predecessor}")
        znode = self.predecessor
        self.predecessor = ""  # The wiretap's thread reads this as soon as Hal reacts to the deletion.
        self.admin.delete(znode)

    def count_hal_znodes(self, event: WireEvent) -> bool:
        """Count Hal's znodes after each `create`, before he receives its response. This breakpoint never matches."""
        if (event.who, event.name, event.kind) == ("hal", "create", "reply"):
            created = {
                earlier.words[1] for earlier in self.events if (earlier.name, earlier.kind) == ("create", "reply")
            }
            owned = [znode for znode in self.znodes() if f"{QUEUE_PATH}/{znode}" in created]
            self.most_hal_znodes = max(self.most_hal_znodes, len(owned))
        return False

    def is_hal_waiting(self) -> bool:
        """Return whether Hal's last message was a response about his predecessor, or he has gone quiet after one."""
        messages = [event for event in self.events if event.who == "hal" and event.kind != "other"]
        is_quiet = bool(messages) and time.monotonic() > messages[-1].at + QUIET_S
        return any(
            event.kind == "reply" and event.concerns([self.predecessor]) and event not in self.wire.dropped
            for event in (messages if is_quiet else messages[-1:])
        )

    def has_resigned(self, hal: Child) -> bool:
        return len(hal.heard("worked")) >= HAL_CALLS

    def has_led_and_left(self, hal: Child, requirement: int = 2, *, allows_second_znode: bool = False) -> bool:
        """Test Hal's progress, delete his predecessor once he waits for it, and return whether he has returned.

        `requirement` is the one that he breaks if he returns without having led. With `allows_second_znode`, this
        also returns True once he has owned two znodes.
        """
        owned = self.most_hal_znodes
        if allows_second_znode and owned > 1:
            return True
        is_create_lost = any((event.who, event.name) == ("hal", "create") for event in self.wire.dropped)
        self.must(
            owned <= 1,
            misconception="takes_a_second_place" if is_create_lost else "",
            sentence=f"hal owned {owned} znodes at the same time",
            expected="1 znode",
            at="hal -> ZooKeeper: create",
            requirement=4,
        )
        self.must(
            not (self.predecessor and hal.heard("worked")),
            misconception="",
            sentence=f"hal called work() although {self.predecessor} was first in the queue",
            at="hal -> check: work()",
            requirement=2,
        )
        if self.predecessor and self.is_hal_waiting():
            self.remove_predecessor()
        if not hal.returned:
            return False
        self.must(
            self.has_resigned(hal),
            misconception="",
            sentence="hal's function returned although work() had not returned False",
            at=hal,
            requirement=requirement,
        )
        self.must(
            not hal.heard("unasked"),
            misconception="",
            sentence="hal called work() again after it had returned False",
            at="hal -> check: work()",
            requirement="stops working",
        )
        self.must(
            not self.znodes(),
            misconception="",
            sentence="hal's function returned, but his znode still exists",
            at=hal,
            requirement=7,
        )
        return True

    # Helpers

    def tap(self, candidate: str, hosts: str) -> str:
        """Return the address at which a candidate reaches `hosts` through the wiretap."""
        return self.wire.relay(f"zookeeper://{hosts}", candidate).rpartition("@")[2]

    def join(self, candidate: str) -> None:
        """Start a candidate and wait until it has created a znode."""
        before = self.znodes()
        hosts = self.proxy.url if candidate == "cid" else self.server.hosts
        self.candidates[candidate] = self.launch(candidate, run_line, hosts=self.tap(candidate, hosts))
        self.until(
            lambda: set(self.znodes()) - set(before),
            what=f"{candidate} to create a znode",
            requirement=1,
            by=self.candidates[candidate],
        )

    def wait_for_work(self, candidate: str) -> None:
        child = self.candidates[candidate]
        self.until(lambda: self.work_calls(candidate), what=f"{candidate} to call work()", by=child, requirement=2)

    def lose_create_response(self) -> None:
        """Let Eve join, and drop the response to her create request."""
        response = self.wire.stop_at(lambda event: (event.who, event.name, event.kind) == ("eve", "create", "reply"))
        self.join("eve")
        self.until(lambda: response.reached, what="eve to create a znode", by=self.candidates["eve"])
        self.wire.note("check: eve's znode is created, but her connection breaks before the response arrives")
        response.cut()

    def must_lead_with_one_znode(self) -> None:
        """Require that Eve, who is the last candidate, leads and has no second znode."""
        self.happens(lambda: self.work_calls("eve"), by=self.candidates["eve"])
        znodes = self.znodes()
        self.must(
            len(znodes) == 1,
            misconception="takes_a_second_place",
            sentence=f"eve is the only candidate left, but the queue contains {len(znodes)} znodes",
            expected="1 znode",
            got=f"{len(znodes)} znodes",
            at="eve -> ZooKeeper: create",
        )
        self.must_be_sole_leader("eve")

    def resign(self, candidate: str, *, lose_response: bool = False) -> None:
        """Make the leader resign, optionally dropping the response to its delete request."""
        self.before_each()
        znode = self.znodes()[0]

        def is_response_to_drop(event: WireEvent) -> bool:
            return lose_response and (event.who, event.name, event.kind) == (candidate, "delete", "reply")

        response = self.wire.stop_at(is_response_to_drop)
        self.candidates[candidate].terminate(RESIGNS)
        self.until(
            lambda: self.is_held(response, self.candidates[candidate]),
            what=f"{candidate}'s znode to be deleted",
            requirement=7,
            by=self.candidates[candidate],
        )
        response.cut()
        self.must_have_left(candidate, znode)

    def must_have_left(self, candidate: str, znode: str) -> None:
        """Wait until a candidate's function returns, and require that its znode is gone."""
        self.must_return(self.candidates[candidate], "stand_in_line", requirement=7)
        self.must(
            znode not in self.znodes(),
            misconception="",
            sentence=f"{candidate}'s function returned, but the znode {znode} still exists",
            at=self.candidates[candidate],
            requirement=7,
        )

    def znodes(self) -> list[str]:
        """Return the names of the znodes in sequence order."""
        return sorted(self.admin.get_children(QUEUE_PATH), key=lambda name: name[-10:])

    def work_calls(self, candidate: str) -> int:
        """Return how often a candidate has called `work` in the current scenario."""
        return len(self.candidates[candidate].heard("worked")) - self.earlier_calls.get(candidate, 0)

    def sync_candidates(self) -> None:
        for child in self.candidates.values():
            child.sync()

    def has_reacted(self, candidate: str) -> bool:
        """Return whether a candidate has ended, is working, or is blocked without a request in flight."""
        child = self.candidates[candidate]
        if not child.running or self.work_calls(candidate):
            return True
        messages = (event for event in reversed(self.wire.events) if event.who == candidate and event.kind != "other")
        latest = next(messages, None)
        return child.is_asleep and (latest is None or latest.kind != "command")

    def must_be_sole_leader(self, candidate: str, *, misconception: str = "") -> None:
        """Wait for more calls to `work`, and require that only `candidate` made any among those still in the queue."""
        # On a busy machine, a candidate that is about to act wrongly may still be waiting for a CPU or for a response.
        others = [name for name in self.candidates if name != candidate]
        self.within(SESSION_TIMEOUT_S, lambda: all(map(self.has_reacted, others)))
        self.sync_candidates()
        before = {name: self.work_calls(name) for name in self.candidates}
        has_worked_by = {child: child.usable_s + 2 * WORK_S for child in self.candidates.values() if child.running}
        target_calls = sum(before.values()) + OBSERVED_CALLS
        self.until(
            lambda: sum(map(self.work_calls, self.candidates)) >= target_calls,
            what=f"{candidate} to call work()",
            requirement=2,
            by=self.candidates[candidate],
        )
        self.within(SESSION_TIMEOUT_S, lambda: all(child.usable_s > end_s for child, end_s in has_worked_by.items()))
        self.sync_candidates()
        working = [name for name, child in self.candidates.items() if self.work_calls(name) and not child.returned]
        alphabetically_first = min(self.znodes(), default="?")
        owners = {
            event.who for event in self.wire.events if event.name == "create" and event.concerns([alphabetically_first])
        }
        if misconception:
            # The case's own diagnosis is in doubt if the rightful leader has hardly worked.
            may_follow_wrong_order = self.work_calls(candidate) < before[candidate] + 2
        else:
            # The rightful leader may have worked until the other znode appeared, and then begun to watch it.
            requests = (event for event in self.events if event.who == candidate and event.kind == "command")
            has_yielded = any(event.concerns([alphabetically_first]) for event in requests)
            may_follow_wrong_order = has_yielded or len(working) < len(self.znodes())
        if may_follow_wrong_order and (owners & set(working)) - {candidate}:
            # The owner of the alphabetically first znode is working, instead of the lowest sequence number's owner.
            misconception = "compares_whole_names"
        usurpers = [self.candidates[name] for name in working if name != candidate]
        callers = " and ".join(working) or "none of the remaining candidates"
        self.must(
            working == [candidate],
            misconception=misconception,
            sentence=f"only {candidate}, who is first in the queue, should have called work(), but {callers} did",
            expected=f"only {candidate}",
            got=", ".join(working),
            at=call_in(usurpers[0], usurpers[0].heard("worked")[-1]) if usurpers else None,
            requirement=2,
        )
