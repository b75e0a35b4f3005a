"""The check of exercise 20.3: a chain stays linearizable while the master removes crashed servers and adds new ones."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Sequence

from labsupport.checks.run import situation
from labsupport.checks.trial import names_of
from labsupport.checks.weighted import weight
from labsupport.lessons.l20_replication.checks.clients import CROWD, NAMES, Clients, Request
from labsupport.lessons.l20_replication.checks.store_trial import (
    DEADLINE_S,
    LATE_RETRY_CASE,
    PROGRESS_REQUIREMENT,
    RANDOM_CASE,
    RETRY_CASE,
    StoreFaults,
    StoreTrial,
)
from labsupport.lessons.l20_replication.contract import Chain
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import Interference, Observer, Packet, StandIn
from labsupport.sim.scripted_faults import Action

MASTER = "master"
ANNOUNCE_INTERVAL_S = 0.25
CRASH_POINTS = 6
# What becomes of each of the tails that `play_joins` adds. The tail before a failed one has that role a second time.
FATES = ("fails after joining", "fails while joining", "stays", "stays")
LINEARIZABLE = 3  # Repeated joins combine many faults, so they cite this general requirement instead of their case's.


class Master(Observer):
    """Announces the chain that the script has set, and ends a join when the new tail has answered a get."""

    def __init__(self, clients: Clients, servers: Sequence[str], length: int) -> None:
        self.world = clients.world
        self.clients = clients
        self.servers = list(servers[:length])
        self.spares = list(servers[length:])
        self.joining: str | None = None
        self.number = 1
        self.world.observers.append(self)
        self.world.later(0.0, self._repeat)

    def may_crash(self, server: str) -> bool:
        """Return whether a server is a running member, without which another one still has the state."""
        running = {name for name in self.servers if self.world.hosts[name].up}
        return server in running and bool(running - {server, self.joining})

    def remove_crashed(self) -> None:
        running = [name for name in self.servers if self.world.hosts[name].up]
        if running != self.servers:
            self._change(running, self.joining if self.joining in running else None)

    def extend(self) -> None:
        if self.spares and not self.joining:
            tail = self.spares.pop(0)
            self._change([*self.servers, tail], tail)

    def sent(self, packet: Packet) -> None:
        if packet.sender == self.joining and packet.type == "command_result":
            request = self.clients.pending.get(packet.receiver)
            if request and not request.letter and packet.fields.get("seq") == request.seq:
                self._change(self.servers, None)

    def _change(self, servers: list[str], joining: str | None) -> None:
        self.number += 1
        self.servers = servers
        self.joining = joining
        self.world.remark(f"chain {self.number}: {', '.join(servers)}{' (joining)' if joining else ''}")
        self.world.later(0.0, self._announce)

    def _announce(self) -> None:
        for server in self.servers:
            self.world.send(MASTER, server, Chain(self.number, self.servers, self.joining))

    def _repeat(self) -> None:
        self._announce()
        self.clients.repeat(ANNOUNCE_INTERVAL_S, self._repeat)


class ChainFaults(StoreFaults):
    """Adds joins, and makes crashes permanent."""

    def __init__(self, master: Master) -> None:
        super().__init__(master.world, lambda: master.servers[len(master.servers) // 2])
        self.master = master

    def crash(self, server: str, action: Action, generator: random.Random) -> str:
        victim = server if action.moment else generator.choice(self.master.servers)
        if not self.master.may_crash(victim):
            return "nothing happens"
        self.world.crash(victim)
        self.world.servers.remove(victim)  # Otherwise, `end_faults` would restart it.
        self.later(generator.choice((0.0, action.duration_s / 2)), self.master.remove_crashed)
        return f"{victim} crashes"

    def extend(self, server: str, action: Action, generator: random.Random) -> str:
        self.master.extend()
        uninformed = generator.choice(self.master.servers)
        self.later(generator.choice((0.0, 0.02)), lambda: self._cut({(MASTER, uninformed)}, action.duration_s))
        return "the master adds a tail if it can"

    def replace(self, server: str, action: Action, generator: random.Random) -> str:
        self.later(action.duration_s / 4, self.master.extend)
        return self.crash(server, action, generator)


class Countdown(Observer):
    """Calls a function when the servers have sent a number of messages."""

    def __init__(self, count: int, action: Callable[[], object]) -> None:
        self.count = count
        self.action = action

    def sent(self, packet: Packet) -> None:
        self.count -= 1
        if self.count == 0:
            self.action()


class ChainCheck(StoreTrial):
    """Run chains that begin with one to four of the learner's servers."""

    passed = "every result was linearizable and every command finished, while servers crashed and joined the chain"

    @situation("chains of one to four servers, without faults", requirement=3)
    def no_faults(self) -> None:
        for length in range(1, 5):
            self.start(length)
            for op in ("get", "append", "append", "get"):
                self.complete(op)
            servers = self.master.servers
            for position, server in enumerate(servers):
                for packet in self.messages([server], servers[position + 2 :]):
                    self.must(
                        False,
                        misconception="",
                        sentence=f"{server} sent {packet.type} to {packet.receiver}, which bypasses its successor",
                        show=self.since(0.0),
                        about=packet,
                        requirement=1,
                    )

    @situation("the tail answers a get on its own", requirement=3)
    def local_read(self) -> None:
        self.start()
        self.complete("append")
        self.complete("get")
        self.world.partition([MASTER, "n1", "n2"])
        request = self.attempt("get", wait_s=DEADLINE_S)
        self.must(
            request.result is not None,
            misconception="",
            sentence=f"the tail n3 did not answer {request} while it was partitioned from the other servers",
            show=self.since(request.called_s),
            about=Last("deliver", "n3", peer=request.client),
            requirement=2,
        )

    @situation(RETRY_CASE, requirement=5)
    def retries(self) -> None:
        self.play_retries()

    @situation("an update is delayed on its way to the tail", requirement=3)
    def delayed_update(self) -> None:
        self.start()
        fault = self.block(["n2"], ["n3"], hold=True)
        append = self.clients.submit("append")
        self.wait(0.7)
        with self.blaming({"replies_before_tail": append.result}, "stale"):
            self.attempt("get")
        early = [self.attempt("get", to=server).result for server in ("n1", "n2")]
        with self.blaming({"reads_before_tail": any(early)}, "stale"):
            self.attempt("get")
        self.world.lift(fault)
        self.finish()

    @situation("the head or the tail crashes", requirement=4)
    def end_crashes(self) -> None:
        for victims in (("n1", "n2"), ("n3", "n2")):
            self.start()
            for victim in victims:
                self.append_without_result()
                self.remove(victim)
                self.complete("append")
                self.finish()

    @situation("updates overtake each other, and then the tail crashes", requirement=4)
    def reordered_updates(self) -> None:
        self.start(2)
        fault = self.block(["n1"], ["n2"], hold=True)
        self.wait(0.013)  # A resend timer is unlikely to fire in the next few milliseconds.
        first = self.clients.submit("append", retries=False)
        second = self.clients.submit("append", retries=False)
        self.wait(0.002)
        self.reach("two messages are in transit", lambda: len(fault.held) > 1)
        self.world.redeliver(what="", packets=reversed(fault.held))
        fault.held.clear()
        self.world.lift(fault)
        self.wait(0.3)
        self.remove("n2")
        is_swapped = first.result == second.letter + first.letter
        with self.blaming({"applies_out_of_order": is_swapped}, "stale"):
            self.finish()

    @situation("the middle server crashes with an update that it has not passed on", requirement=4)
    def middle_crashes(self) -> None:
        self.start()
        self.complete("append")
        self.block(["n2"], ["n3"])
        self.attempt("append", "stranded")
        self.reach("n2 has the update", lambda: "stranded" in str(self.messages(["n1"], ["n2"])))
        self.remove("n2")
        request = self.clients.submit("append")
        self.is_answered(request)
        is_resent = any("stranded" in str(packet.fields) for packet in self.messages(["n1"], ["n3"]))
        self.require_result(request, misconception={"no_resend": not is_resent})
        self.finish()

    @situation("a new tail receives a get before the state", requirement=6)
    def early_get(self) -> None:
        self.start(2, spares=1)
        self.complete("append")
        fault = self.block(["n1", "n2"], ["n3"])
        self.master.extend()
        self.wait(0.05)
        with self.blaming("new_tail_serves_early", "stale", node="n3"):
            self.attempt("get", wait_s=1.0)
        self.world.lift(fault)
        self.finish()

    @situation("a client retries at a server that joined after its first attempt", requirement=5)
    def retry_after_join(self) -> None:
        self.start(1, spares=1)
        self.append_without_result()
        self.master.extend()
        self.complete_join()
        self.remove("n1")
        with self.blaming("transfers_without_sessions", "surplus"):
            self.finish()

    @situation("a long history reaches a new tail one message at a time", requirement=6)
    def slow_join(self) -> None:
        self.start(1, spares=1)
        for _ in range(12):
            self.complete("append")
        fault = self.block(["n1"], ["n2"], hold=True)
        self.master.extend()
        self.wait(0.05)
        self.attempt("append")
        self.await_held(fault)
        for packet in fault.held[:3]:
            self.duplicate([packet])
            self.attempt("get", wait_s=0.01)
        self.world.lift(fault)
        self.finish()

    @situation("old messages and configurations arrive after a join", requirement=7)
    def late_duplicates(self) -> None:
        self.start(2, spares=1, joins_again=True)
        self.complete("append")
        self.master.extend()
        self.complete_join()
        earlier = self.messages(self.world.servers, self.world.servers)
        self.complete("append")
        fault = self.block(["n2"], ["n3"], hold=True)
        self.duplicate(earlier)
        self.attempt("append", wait_s=0.02)
        self.attempt("get", to="n2", wait_s=0.02)
        self.attempt("get")
        if not fault.held and self.await_held(fault):
            self.attempt("get", to="n2", wait_s=0.02)
            self.attempt("get")
        self.world.lift(fault)
        self.finish()
        self.play_joins(delayed="state")

    @situation("the tail receives old messages at each stage of a join and a repair", requirement=7)
    def replayed_join(self) -> None:
        for has_joined, victim in itertools.product((False, True), (None, "n1", "n2")):
            self.start(2, spares=1, settle_s=0.02)
            self.complete("append")
            self.master.extend()
            self.wait(0.3)
            if has_joined:
                self.complete_join()
            self.complete("append")
            earlier = self.messages(["n1", "n2"], ["n3"])
            self.complete("append")
            if victim:
                self.remove(victim)
            self.duplicate(earlier)
            self.finish()

    @situation("the chain changes while the tail is waiting for an update or for the state", requirement=3)
    def change_during_delay(self) -> None:
        for spares in (0, 1):
            self.crash_while_tail_waits(spares)
        # Only the first update of all fits a new tail that has no state yet.
        self.start(1, spares=1)
        self.master.extend()
        state = self.intercept(["n1"], ["n2"], ANNOUNCE_INTERVAL_S)
        self.attempt("append", wait_s=0.02)
        self.repeat(state)
        self.finish()

    @situation("the former tail receives a get during a join", requirement=3)
    def former_tail(self) -> None:
        self.start(2, spares=1)
        self.master.extend()
        self.wait(0.01)
        self.block([MASTER], ["n2"])
        self.wait(0.5)
        self.block(["n2"], ["n3"], hold=True)
        self.attempt("append")
        self.attempt("get", to="n2")
        self.attempt("get")
        self.world.end_faults()
        self.finish()

    @situation("a server misses configurations, including the first", requirement=3)
    def missed_configurations(self) -> None:
        self.join_behind_uninformed_server()
        for delayed in ("news for the members", "news for the new tail"):
            self.start(1, joins_again=True)
            self.complete("append")
            self.play_joins(delayed)

    @situation("each server crashes at each of the first messages of two appends", requirement=4)
    def crash_points(self) -> None:
        for victim in names_of(3):
            for count in range(1, CRASH_POINTS + 1):
                self.start(settle_s=0.02)
                self.crash_during_appends(victim, count)

    @situation("a server crashes while a new tail joins", requirement=6)
    @weight(8)
    def crash_during_join(self) -> None:
        self.start(self.random.randint(2, 3), spares=1, settle_s=0.02)
        self.complete("append")
        self.reorder()
        self.master.extend()
        self.crash_during_appends(self.random.choice(self.master.servers), self.random.randint(1, 2 * CRASH_POINTS))

    @situation("a new tail joins an empty store", requirement=6)
    def empty_join(self) -> None:
        self.start(1, spares=1)
        self.master.extend()
        self.audit()

    @situation("the tail waits for minutes for an update or for the state", requirement=3)
    def long_absence(self) -> None:
        self.keep_tail_waiting(spares=0, running="n1")
        self.keep_tail_waiting(spares=1, running="n2")

    @situation("many updates are lost on their way to the tail", requirement=3)
    def backlog(self) -> None:
        self.client_names = NAMES + CROWD
        self.start(2)
        fault = self.block(["n1"], ["n2"])
        requests = [self.clients.submit("append", client=client, retries=False) for client in CROWD]
        self.wait(0.02)
        self.world.lift(fault)
        for request in requests:  # Each gets its own deadline, because the statement demands no throughput.
            request.retries = True
            self.is_answered(request)
            self.require_result(request)
        self.finish()

    @situation(LATE_RETRY_CASE, requirement=5)
    def late_retry(self) -> None:
        self.play_late_retry()
        for tail in ("n3", "n2"):  # Each server has its own session table.
            self.remove(tail)
            self.finish()

    @situation("a removed server's messages arrive before its replacement has caught up", requirement=7)
    def former_successor(self) -> None:
        for spares in (0, 1):  # The new successor n3 is the tail already, or it joins.
            self.start(3 - spares, spares=spares, joins_again=bool(spares))
            fault = self.block(["n1", "n2"], ["n3"])
            self.attempt("append")
            self.remove("n2")
            self.master.extend()
            self.wait(0.02)
            self.duplicate(self.messages(["n2"], ["n1"]))
            self.world.lift(fault)
            self.finish()
        self.play_joins(delayed="responses")

    @situation(RANDOM_CASE, requirement=3)
    @weight(12)
    def random_faults(self) -> None:
        self.start(self.random.randint(1, 4), spares=2, settle_s=0.02)
        self.run_chaos(ChainFaults(self.master), {"crash": 1, "extend": 1, "replace": 2}, duration_s=3.0)
        self.master.remove_crashed()
        self.finish()
        self.audit()

    @situation("only a part of a large state reaches a new tail", requirement=6)
    def partial_transfer(self) -> None:
        def has_joined() -> bool:
            return self.wait_until(lambda: not self.master.joining, 0.35)

        self.client_names = NAMES + CROWD
        for loses in (None, 1):
            self.start(1, spares=1)
            self.fill_store()
            self.master.extend()
            self.clients.submit("get")
            parts = self.trickle("n1", "n2", has_joined, loses=loses)
            # The statement demands no throughput, so a slow transfer only misses the goal.
            if self.world.reached("the new tail answers", self.wait_until(lambda: not self.master.joining)):
                self.remove("n1")
                self.audit_store("n2")
            if parts == 1:
                return

    @situation("an update is held up while a server crashes, or is lost for minutes", requirement=4)
    def stalled_update(self) -> None:
        self.crash_while_tail_waits(spares=0)
        self.keep_tail_waiting(spares=0, running="n1")

    @situation("a server crashes while a new tail waits for the state", requirement=6)
    def crash_before_state(self) -> None:
        self.crash_while_tail_waits(spares=1)

    @situation("a server misses configurations during a join", requirement=3)
    def uninformed_server(self) -> None:
        self.join_behind_uninformed_server()

    @situation("a server learns of a join late, and clients send only appends", requirement=8)
    def join_without_get(self) -> None:
        # A get would end the join, and the next configuration could then repair a server that is stuck.
        for server in names_of(3):
            self.start(2, spares=1, settle_s=0.0)
            fault = self.block([MASTER], [server])
            self.wait(0.05)
            self.master.extend()
            self.wait(0.05)
            self.world.lift(fault)
            self.complete("append")
            self.finish()

    @situation("one new tail after another joins, and the first of them crashes", requirement=6)
    def successive_joins(self) -> None:
        self.start(1, spares=3)
        for delayed, crashes in (("state", True), ("news for the new tail", False), ("news for the members", False)):
            self.complete("append")
            fault = self.begin_join(delayed)
            self.world.lift(fault)
            self.finish()
            self.complete_join()
            if crashes:
                self.remove(self.master.servers[-1])
        self.audit()

    @situation("a server that has joined receives the state again after the next tail has joined", requirement=7)
    def state_reaches_middle_server(self) -> None:
        self.start(1, spares=2)
        self.complete("append")
        self.master.extend()
        self.wait(ANNOUNCE_INTERVAL_S)
        self.block([MASTER], ["n1"])  # The head keeps treating n2 as joining, so it may keep sending its state.
        for _ in range(2):
            self.clients.submit("get")
            self.reach("the new tail answers", lambda: not self.master.joining)
            self.master.extend()
        # A state that takes the place of this lost update would leave n2 without the update that n3 needs.
        loss = self.block(["n1"], ["n2"])
        self.attempt("append", wait_s=0.02)
        self.world.lift(loss)
        self.wait(ANNOUNCE_INTERVAL_S)
        self.world.end_faults()
        self.finish()
        self.audit()

    def start(self, length: int = 3, spares: int = 0, settle_s: float = 0.3, *, joins_again: bool = False) -> None:
        servers = names_of(length + spares + (len(FATES) if joins_again else 0))
        self.create({MASTER: StandIn, **dict.fromkeys(servers, self.kind)})
        self.master = Master(self.clients, servers, length)
        self.wait(settle_s)

    def route(self, request: Request) -> str:
        if self.is_chaotic and self.random.random() < 0.15:
            return self.random.choice(self.master.servers + self.master.spares[:1])
        return self.master.servers[0 if request.letter else -1]

    def remove(self, server: str) -> None:
        self.world.crash(server)
        self.master.remove_crashed()
        self.wait(0.01)

    def complete_join(self) -> None:
        """Send gets until the new tail answers one itself."""
        start_s = self.world.now_s
        while self.master.joining and self.world.now_s < start_s + DEADLINE_S:
            self.complete("get")
        self.must(
            not self.master.joining,
            misconception="",
            sentence=f"the new tail {self.master.joining} answered no get itself within {DEADLINE_S:g} s",
            show=self.since(start_s),
            about=[self.master.joining, Deadline()],
            requirement=PROGRESS_REQUIREMENT,
        )

    def crash_while_tail_waits(self, spares: int) -> None:
        """Crash each of the tail's predecessors while its messages are delayed. With a spare, the tail is joining."""
        for victim in ("n1", "n2"):
            self.start(3 - spares, spares=spares, settle_s=0.02)
            self.complete("append")
            fault = self.block(["n1", "n2"], ["n3"], hold=True)
            self.master.extend()
            self.wait(0.02)
            self.attempt("append")
            self.await_held(fault)
            self.remove(victim)
            self.attempt("get")
            self.world.lift(fault)
            self.finish()

    def keep_tail_waiting(self, spares: int, running: str) -> None:
        """Lose the messages to the tail for minutes. With a spare, the tail is joining."""
        self.start(2 - spares, spares=spares)
        self.complete("append")
        fault = self.block(["n1"], ["n2"])
        self.master.extend()
        self.attempt("append")
        self.long_outage(running)
        self.attempt("get")
        self.world.lift(fault)
        self.finish()

    def join_behind_uninformed_server(self) -> None:
        """Add a tail and send commands while one member receives no configurations."""
        for server, from_start in (("n1", True), ("n2", True), ("n2", False)):
            self.start(2, spares=1, settle_s=0.0 if from_start else 0.3)
            fault = self.block([MASTER], [server])
            self.wait(0.05)
            self.master.extend()
            self.wait(0.3)
            self.attempt("append")
            self.attempt("get")
            self.attempt("append", to="n2")
            self.world.lift(fault)
            self.finish()

    def play_joins(self, delayed: str) -> None:
        """Add one tail after another, so that servers repeat a handover with state and messages left over.

        The head fails after each lasting join, so a server that has joined also gets the other roles.
        """
        with self.citing(LINEARIZABLE, "stale", "conflict"):
            self.complete_join()
            for fate in FATES:
                earlier = self.distinct_messages(self.world.servers, self.master.servers)
                fault = self.begin_join(delayed)
                self.repeat(earlier)
                *members, tail = self.master.servers
                if fate == "fails while joining":
                    self.remove(tail)
                self.world.lift(fault)
                self.finish()
                self.complete_join()
                if fate == "fails after joining":
                    self.block(members, [tail])
                    self.attempt("append", wait_s=0.02)
                    self.remove(tail)
                elif fate == "stays":
                    self.attempt("append", to=tail, wait_s=0.02)
                    self.append_without_result()
                    self.remove(members[0])
                self.complete("append")
                self.finish()
            self.audit()

    def begin_join(self, delayed: str) -> Interference:
        """Add a tail, delay one kind of the join's messages, and send commands meanwhile."""
        members = self.master.servers
        tail = self.master.spares[0]
        senders, receivers = {
            "state": (members, [tail]),
            "responses": ([tail], members),
            "news for the members": ([MASTER], members),
            "news for the new tail": ([MASTER], [tail]),
        }[delayed]
        fault = self.block(senders, receivers, hold=True)
        self.master.extend()
        self.wait(ANNOUNCE_INTERVAL_S)
        for op, server in (("append", tail), ("append", members[0]), ("get", members[-1]), ("get", tail)):
            self.attempt(op, to=server, wait_s=0.02)
        return fault

    def crash_during_appends(self, victim: str, count: int) -> None:
        """Crash a server when `count` messages have been sent, and lose its messages that are in flight."""

        def crash() -> None:
            self.world.crash(victim)
            self.world.drop(
                what="", selects=lambda packet: packet.sender == victim, on_arrival=True, affects_clients=True
            )

        self.world.observers.append(Countdown(count, lambda: self.world.later(0.0, crash)))
        for _ in range(2):
            self.clients.submit("append")
            self.wait(0.004)
        self.wait(0.1)
        self.remove(victim)
        self.world.lift(*self.world.interferences)
        self.clients.submit("append")
        self.finish()

    def audit(self) -> None:
        """Crash one end of the chain after another, which exposes a server whose state differs."""
        self.complete_join()
        self.complete("append")
        while len(self.master.servers) > 1:
            self.remove(self.master.servers[self.random.choice((0, -1, -1))])
            self.finish()
