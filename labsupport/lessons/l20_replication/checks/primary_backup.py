"""The check of exercise 20.2: a primary-backup store stays linearizable through view changes and partitions.

The check plays the view service. It needs no failure detector, because the script decides when the view changes.
"""

from __future__ import annotations

import dataclasses
import itertools
import random
from collections.abc import Sequence

from labsupport.checks.run import situation
from labsupport.checks.trial import names_of
from labsupport.checks.weighted import weight
from labsupport.lessons.l20_replication.checks.clients import CROWD, NAMES, Request
from labsupport.lessons.l20_replication.checks.store_trial import (
    DEADLINE_S,
    LATE_RETRY_CASE,
    PROGRESS_REQUIREMENT,
    RANDOM_CASE,
    RETRY_CASE,
    StoreFaults,
    StoreTrial,
)
from labsupport.lessons.l20_replication.contract import View
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import BrokenInvariant, Interference, Observer, Packet, ScriptedWorld, StandIn
from labsupport.sim.scripted_faults import Action, earlier_messages

VIEWS = "views"
NEWS_S = 0.12  # Within this time, every connected server has pinged and received the current view.
LONG_STALL_S = 2.0
LINEARIZABLE = 2  # A lap combines many faults, so it cites this general requirement instead of its case's.


@dataclasses.dataclass(frozen=True)
class Lap:
    """A member leaves the view with commands in flight, returns as the backup, and is promoted.

    Attributes:
        leaver: The role of that member, "primary" or "backup".
        stalled: The role whose messages to the other member are delayed while the commands are in flight.
        stall_s: How long that lasts. A primary that counts its attempts gets ahead of its successor meanwhile.
        is_brief: Whether the member returns at once, so that no server sees the view without it.
        is_informed: Whether it receives the views, or else only the primary's messages at first.
        restarts: Whether it restarts before it returns, and thus may number its messages again.
        has_backup: Whether it has a backup as soon as it is promoted.
        has_duplicates: Whether old messages and views arrive again meanwhile.
    """

    leaver: str
    stalled: str = "primary"
    stall_s: float = 0.02
    is_brief: bool = False
    is_informed: bool = True
    restarts: bool = False
    has_backup: bool = True
    has_duplicates: bool = True


class ScriptedViews(Observer):
    """Answers each ping with the view that the script has set."""

    def __init__(self, world: ScriptedWorld, servers: Sequence[str]) -> None:
        self.world = world
        self.starts = dict.fromkeys(servers, 1)
        self.number = 0
        self.primaries: list[str] = []
        self.announce(servers[0], None)
        world.observers.append(self)

    def announce(self, primary: str, backup: str | None) -> None:
        self.number += 1
        self.primary = primary
        self.backup = backup
        self.incarnations = {name: self.starts[name] for name in (primary, backup) if name}
        self.is_acknowledged = False
        self.primaries.append(primary)
        self.world.remark(f"view {self.number}: primary {primary}, backup {backup}")

    def is_intact(self, server: str | None) -> bool:
        """Return whether a member of the view has not crashed since it got its role."""
        return server is not None and self.incarnations[server] == self.starts[server]

    @property
    def can_promote(self) -> bool:
        return self.is_acknowledged and self.is_intact(self.backup)

    def crashed(self, server: str) -> None:
        self.starts[server] += 1

    def sent(self, packet: Packet) -> None:
        if packet.type == "view_ping" and packet.fields.get("incarnation") != self.starts[packet.sender]:
            raise BrokenInvariant(
                f"{packet.sender} pinged with incarnation {packet.fields.get('incarnation')!r} after its start number "
                f"{self.starts[packet.sender]}",
                requirement=1,
            )

    def delivered(self, packet: Packet) -> None:
        if packet.receiver == VIEWS and packet.type in ("view_ping", "get_view"):
            acknowledgement = {"incarnation": self.incarnations[self.primary], "acked": self.number}
            self.is_acknowledged |= packet.sender == self.primary and packet.fields == acknowledgement
            self.world.respond(packet, View(self.number, self.primary, self.backup, self.incarnations))


class ViewFaults(StoreFaults):
    """Adds view changes, and crashes that leave a server with the state."""

    def __init__(self, views: ScriptedViews) -> None:
        super().__init__(views.world, lambda: views.primary)
        self.views = views

    def crash(self, server: str, action: Action, generator: random.Random) -> str:
        views = self.views
        is_needed = {
            VIEWS: True,
            views.primary: not views.can_promote,
            views.backup: not views.is_intact(views.primary),
        }
        if is_needed.get(server):
            return "nothing happens"
        self.later(action.duration_s / 2, lambda: self.repair(generator))
        return super().crash(server, action, generator)

    def depose(self, server: str, action: Action, generator: random.Random) -> str:
        """Promote the backup, and keep the news from the old primary."""
        if self.views.can_promote:
            self._cut({(VIEWS, self.views.primary)}, action.duration_s)
        self._change(generator, promote=self.views.can_promote)
        return "the view changes"

    def replace_backup(self, server: str, action: Action, generator: random.Random) -> str:
        self._change(generator, promote=not self.views.is_intact(self.views.primary))
        return "the view changes"

    def repair(self, generator: random.Random) -> None:
        """Change the view if one of its members has crashed."""
        if not all(map(self.views.is_intact, self.views.incarnations)):
            self._change(generator, promote=not self.views.is_intact(self.views.primary))

    def _delay_news(self, server: str, generator: random.Random) -> None:
        """Let one server learn of a view late, and deliver old messages while the servers disagree."""
        self._cut({(VIEWS, server)}, generator.uniform(0.1, 0.4))
        earlier = earlier_messages(self.world, generator.choice(self._others(VIEWS)), generator)
        self.later(0.12, lambda: self.world.redeliver(what="earlier messages", packets=earlier))

    def _change(self, generator: random.Random, *, promote: bool) -> None:
        primary = self.views.backup if promote else self.views.primary
        assert primary is not None
        spares = [name for name in self._others(primary, VIEWS) if self.world.hosts[name].up]
        if generator.random() < 0.5:
            self._delay_news(generator.choice([primary, *spares]), generator)
        self.views.announce(primary, generator.choice(spares) if spares and generator.random() < 0.85 else None)


class PrimaryBackupCheck(StoreTrial):
    """Run two to four of the learner's servers."""

    passed = "every result was linearizable and every command finished, despite failovers, partitions and duplicates"

    @situation("a primary serves alone, and then with a backup", requirement=2)
    def no_faults(self) -> None:
        self.start(backup=None)
        self.complete("get")
        self.complete("append")
        self.change_view("n1", "n2")
        self.start_workload(0.5)
        self.wait(0.5)
        self.finish()

    @situation(RETRY_CASE, requirement=4)
    def retries(self) -> None:
        self.play_retries()

    @situation("the primary crashes, and a client retries at its successor", requirement=2)
    def failover(self) -> None:
        self.start(backup=None)
        self.complete("append")
        self.change_view("n1", "n2")
        self.append_without_result()
        self.complete("append")
        self.wait(0.3)
        self.fail_over()

    @situation("the primary cannot reach the backup, and then crashes", requirement=2)
    def unreachable_backup(self) -> None:
        self.start(count=2)
        self.block(["n1"], ["n2"])
        request = self.clients.submit("append")
        self.is_answered(request)
        request.retries = False
        with self.blaming({"replies_before_backup": request.result}, "stale"):
            self.fail_over()

    @situation("an isolated primary is deposed and receives a get", requirement=3)
    def isolated_primary(self) -> None:
        self.start()
        self.complete("append")
        self.world.partition([VIEWS, "n2", "n3"])
        self.views.announce("n2", None)
        self.wait(0.12)
        self.complete("append")
        self.complete("append", "y")
        with self.blaming("reads_locally", "stale", node="n1"):
            self.duplicate(self.messages([VIEWS], ["n1"])[-1:])  # A view that has just arrived proves nothing.
            self.clients.submit("get", "y", to="n1")  # The absence of a key can be stale too.
            self.is_answered(self.clients.submit("get", to="n1"), 1.5)
        self.finish()

    @situation("a deposed primary can still reach its former backup", requirement=3)
    def deposed_primary(self) -> None:
        for is_backup_again in (False, True):
            self.start()
            self.complete("append")
            self.block([VIEWS], ["n1"])
            self.change_view("n2", "n3")
            if is_backup_again:
                self.change_view("n3", "n2")
            self.complete("append")
            with self.blaming("accepts_old_view", "stale", node="n1"):
                self.attempt("get", to="n1")
                self.attempt("append", to="n1")
            self.finish()

    @situation("the state transfer to a new backup is lost", requirement=5)
    def lost_transfer(self) -> None:
        for old_backup, primary in ((None, "n1"), ("n2", "n1"), ("n2", "n2")):
            self.start(backup=old_backup)
            self.complete("append")
            fault = self.block(["n1", "n2"], ["n3"])
            self.views.announce(primary, "n3")
            is_early = self.wait_until(lambda: self.views.is_acknowledged, 2.0)
            if not is_early:
                self.attempt("get", to="n3")
                self.world.lift(fault)
                self.require_acknowledgement()
            with self.blaming({"acknowledges_before_transfer": is_early}, "stale"):
                self.fail_over()
        self.replace_backup_during_transfer("n3")

    @situation("a client retries at a server that joined after its first attempt", requirement=4)
    def retry_after_transfer(self) -> None:
        self.start()
        self.append_without_result()
        self.change_view("n1", "n3")
        with self.blaming("transfers_without_sessions", "surplus"):
            self.fail_over()

    @situation("the backup receives late duplicates, and is then promoted", requirement=7)
    def late_duplicates(self) -> None:
        self.start(count=2)
        self.complete("append")
        earlier = self.messages(["n1"], ["n2"])
        self.complete("append")
        self.world.crash("n1")
        self.duplicate(earlier)
        with self.blaming("duplicate_rolls_back", "stale"):
            self.fail_over()

    @situation("the primary restarts before the view changes", requirement=6)
    def quick_restart(self) -> None:
        self.start(count=2)
        self.complete("append")
        for _ in range(2):
            self.world.reboot("n1")
            self.wait(0.4)
            with self.blaming("serves_after_restart", "stale", node="n1"):
                self.attempt("get", to="n1")
        self.change_view("n2", "n1")
        self.fail_over()

    @situation("servers receive old views, and commands that are not for them", requirement=7)
    def old_views(self) -> None:
        self.start()
        earlier = self.messages([VIEWS], ["n1"])
        self.change_view("n2", "n3")
        self.complete("append")
        self.duplicate(earlier)
        self.attempt("get", to="n1")
        self.attempt("append", to="n3")
        self.complete("get")
        self.finish()

    @situation("the members of an earlier view receive all its messages again, also after a restart", requirement=7)
    def replayed_view(self) -> None:
        former = ["n1", "n2"]
        for backup, restarted in itertools.product((None, "n2"), ([], ["n1"], ["n2"], former)):
            self.start(backup=backup)
            self.complete("append")
            self.complete("get")
            earlier = self.messages([VIEWS, *former], former)
            if backup is None:
                self.change_view("n1", "n2")
            self.block([VIEWS], ["n1"])
            self.change_view("n2", "n3")
            self.change_view("n3", None)
            self.complete("append")
            self.world.partition(former, [VIEWS, "n3"])
            for server in restarted:
                self.world.reboot(server, downtime_s=0.001)
            self.wait(0.01)
            # The first replay can restore the old roles, and the second can appear to confirm a waiting get.
            for _ in range(2):
                self.world.redeliver(what="earlier messages", packets=earlier)
                self.attempt("get", to="n1", wait_s=0.04)
            self.wait(0.2)
            self.finish()

    @situation("a server is the backup twice, and the primary misses the view in between", requirement=5)
    def backup_returns(self) -> None:
        self.start(count=2)
        self.complete("append")
        earlier = self.messages(["n2"], ["n1"])
        self.world.reboot("n2", 0.001)
        self.wait(0.01)
        fault = self.block(["n1"], ["n2"])
        self.views.announce("n1", None)
        self.views.announce("n1", "n2")
        self.wait(0.25)
        self.duplicate(earlier)
        if not self.wait_until(lambda: self.views.is_acknowledged, 0.3):
            self.world.lift(fault)
            self.require_acknowledgement()
        self.fail_over()
        self.play_laps(Lap("backup", is_brief=True), Lap("primary", restarts=True), Lap("backup", restarts=True))
        self.replace_backup_during_transfer("n2")

    @situation("a former backup returns, and first receives the messages of its earlier view", requirement=7)
    def old_transfer(self) -> None:
        self.start(count=2)
        self.complete("append")
        earlier = self.messages(["n1"], ["n2"])
        self.change_view("n1", None)
        self.complete("append")
        self.append_without_result()
        fault = self.block(["n1"], ["n2"])
        self.views.announce("n1", "n2")
        self.wait(0.25)
        self.duplicate(earlier)
        self.world.lift(fault)
        self.require_acknowledgement()
        self.fail_over()
        self.play_laps(Lap("backup", "backup", LONG_STALL_S, is_informed=False), Lap("backup", has_backup=False))

    @situation("a command is in flight when its primary is deposed, and that server later returns", requirement=2)
    def primary_returns(self) -> None:
        for sender, receiver in itertools.permutations(("n1", "n2")):
            self.start(count=2)
            fault = self.block([sender], [receiver], hold=True)
            self.clients.submit("append", to="n1")
            self.wait(0.02)
            self.await_held(fault)
            self.change_view("n2", None)
            self.complete("append")
            self.world.lift(fault)
            self.wait(0.4)
            self.change_view("n2", "n1")
            self.fail_over()
            stalled = "primary" if sender == "n1" else "backup"
            self.play_laps(
                Lap("primary", stalled, LONG_STALL_S),
                Lap("primary", stalled, is_informed=False, has_backup=False),
            )

    @situation("old acknowledgements arrive while the backup is unreachable", requirement=7)
    def old_acknowledgements(self) -> None:
        for later_backups in ((), (None, "n2")):  # A later view with the same members may reuse the commands' numbers.
            self.start(count=2)
            self.complete("append")
            for backup in later_backups:
                self.change_view("n1", backup)
            self.block(["n1"], ["n2"])
            request = self.attempt("append", wait_s=0.02)
            self.await_message("n1", "n2", request.called_s)
            self.duplicate(self.messages(["n2"], ["n1"]))
            self.wait(0.02)
            self.fail_over()

    @situation("messages between the primary and the backup are lost in one direction", requirement=2)
    def one_way_loss(self) -> None:
        for sender, receiver in itertools.permutations(("n1", "n2")):
            self.start(count=2)
            fault = self.block([sender], [receiver])
            self.attempt("append", wait_s=1.5)
            self.world.lift(fault)
            self.complete("append")
            self.fail_over()

    @situation("a command arrives during a state transfer whose acknowledgement is delayed", requirement=2)
    def command_during_transfer(self) -> None:
        self.start(count=2, backup=None)
        fault = self.block(["n2"], ["n1"], hold=True)
        self.views.announce("n1", "n2")
        self.world.reached("the acknowledgement is in transit", self.wait_until(lambda: fault.held))
        self.block(["n1"], ["n2"])
        self.attempt("append", wait_s=0.02)
        self.world.lift(fault)
        if not self.wait_until(lambda: self.views.is_acknowledged, 0.3):
            self.world.end_faults()
            self.require_acknowledgement()
        self.fail_over()

    @situation("concurrent commands are reordered, and then the primary fails", requirement=2)
    @weight(3)
    def reordered(self) -> None:
        self.start(count=2)
        fault = self.reorder()
        for op in ("append", "append", "get", "append", "append"):
            self.clients.submit(op)
        self.wait(self.random.choice((0.02, 0.2, 0.2)))
        self.world.lift(fault)
        self.fail_over()

    @situation("the backup changes while commands are in progress", requirement=2)
    @weight(3)
    def busy_view_change(self) -> None:
        self.start()
        ends = [self.random.sample(["n1", backup], 2) for backup in ("n2", "n3")]
        faults = [self.block([sender], [receiver], hold=True) for sender, receiver in ends]
        self.start_workload(0.6)
        self.wait(0.05)
        self.views.announce("n1", "n3")
        for fault in self.random.sample(faults, 2):
            self.wait(self.random.uniform(0.05, 0.3))
            self.world.lift(fault)
        self.wait(0.45)
        self.require_acknowledgement()
        self.fail_over()

    @situation("the backup is unreachable for minutes, during a command or a state transfer", requirement=2)
    def long_absence(self) -> None:
        for backup in ("n2", None):
            self.start(count=2, backup=backup)
            self.complete("append")
            fault = self.block(["n1"], ["n2"])
            if backup is None:
                self.views.announce("n1", "n2")
                self.wait(0.25)
            self.attempt("append")
            self.long_outage(running="n1")
            if not self.views.is_acknowledged:
                self.world.lift(fault)
                self.require_acknowledgement()
            self.fail_over()

    @situation(LATE_RETRY_CASE, requirement=4)
    def late_retry(self) -> None:
        self.play_late_retry()

    @situation(RANDOM_CASE, requirement=2)
    @weight(8)
    def random_faults(self) -> None:
        self.start(count=self.random.randint(2, 4))
        injector = ViewFaults(self.views)
        self.run_chaos(injector, {"crash": 2, "depose": 3, "replace_backup": 1}, duration_s=3.0)
        injector.repair(self.random)
        injector.heal_majority(self.random, majority=[VIEWS, *self.views.incarnations])
        self.require_acknowledgement()
        self.finish()
        self.complete("append")
        if self.views.backup:
            self.fail_over()

    @situation("only a part of a large state reaches a new backup", requirement=5)
    def partial_transfer(self) -> None:
        def is_acknowledged() -> bool:
            return self.wait_until(lambda: self.views.is_acknowledged, 0.5)

        self.client_names = NAMES + CROWD
        for loses in (None, 1):
            self.start(count=2, backup=None)
            self.fill_store()
            self.views.announce("n1", "n2")
            parts = self.trickle("n1", "n2", is_acknowledged, loses=loses)
            # The statement demands no throughput, so a slow transfer only misses the goal.
            if self.world.reached("the view is acknowledged", self.wait_until(lambda: self.views.is_acknowledged)):
                self.world.crash("n1")
                self.change_view("n2", None)
                self.audit_store("n2")
            if parts == 1:
                return

    @situation(
        "a primary learns that it is deposed, or has a new backup, while a command is unreplicated", requirement=2
    )
    def view_change_with_unreplicated_command(self) -> None:
        for primary, backup in (("n2", None), ("n1", "n3")):
            self.start()
            fault = self.block(["n1"], ["n2", "n3"])
            request = self.attempt("append", wait_s=0.02)
            self.await_message("n1", "n2", request.called_s)
            self.views.announce(primary, backup)
            self.is_answered(request, 0.5)
            self.world.lift(fault)
            self.require_acknowledgement()
            if backup:
                self.fail_over()
            self.finish()
        self.play_laps(Lap("primary", is_brief=True), Lap("primary", has_backup=False))

    @situation(
        "a stalled primary is deposed, and receives a get before the backup's last acknowledgement", requirement=3
    )
    def get_before_last_acknowledgement(self) -> None:
        self.start(count=2)
        self.block(["n2", VIEWS], ["n1"])
        request = self.attempt("get", wait_s=0.0)
        self.await_message("n1", "n2", request.called_s)
        self.await_message("n2", "n1", request.called_s)
        self.world.hold_timers("n1")
        self.change_view("n2", None)
        self.complete("append")
        self.attempt("get", to="n1", wait_s=0.02)
        self.duplicate([packet for packet in self.messages(["n2"], ["n1"]) if packet.at_s >= request.called_s])
        self.world.release_timers("n1")
        self.wait(0.2)
        self.finish()

    @situation("a former backup with an outdated state becomes the backup again", requirement=2)
    def outdated_backup(self) -> None:
        self.start(count=2)
        self.complete("append")
        self.change_view("n1", None)
        self.complete("append")
        self.append_without_result()
        self.change_view("n1", "n2")
        self.fail_over()

    @situation("servers are deposed with commands in flight, return as the backup and are promoted", requirement=2)
    def deposed_in_turn(self) -> None:
        lap = Lap("primary", has_duplicates=False)
        self.start(count=2)
        self.complete("append")
        self.play_lap(dataclasses.replace(lap, stall_s=LONG_STALL_S))
        self.play_lap(dataclasses.replace(lap, stalled="backup", is_informed=False, has_backup=False))
        self.play_lap(dataclasses.replace(lap, is_brief=True))
        self.fail_over()

    def start(self, count: int = 3, backup: str | None = "n2") -> None:
        self.servers = names_of(count)
        self.create({VIEWS: StandIn, **dict.fromkeys(self.servers, self.kind)})
        self.views = ScriptedViews(self.world, self.servers)
        self.require_acknowledgement()
        if backup:
            self.change_view("n1", backup)

    def route(self, request: Request) -> str:
        if self.is_chaotic and self.random.random() < 0.3:
            return self.random.choice([*self.views.primaries[-3:], self.random.choice(self.servers)])
        return self.views.primary

    def change_view(self, primary: str, backup: str | None) -> None:
        self.views.announce(primary, backup)
        self.require_acknowledgement()

    def fail_over(self) -> None:
        """Crash the primary, promote the backup, and finish all commands there."""
        assert self.views.backup is not None
        self.world.crash(self.views.primary)
        self.change_view(self.views.backup, None)
        self.finish()

    def replace_backup_during_transfer(self, successor: str) -> None:
        """Let n2's response to a transfer arrive in the next view, whose backup `successor` has received nothing."""
        self.start(backup=None)
        self.complete("append")
        news = self.block([VIEWS], ["n1"])  # A backup that does not know the view yet would refuse the transfer.
        responses = self.block(["n2"], ["n1"], hold=True)
        self.views.announce("n1", "n2")
        self.wait(NEWS_S)
        self.world.lift(news)
        self.await_message("n1", "n2", self.world.now_s)
        self.wait(0.02)
        self.await_held(responses)
        transfer = self.block(["n1"], ["n2", "n3"])
        if successor == "n2":
            self.world.reboot("n2", downtime_s=0.001)
            self.views.announce("n1", None)
        self.views.announce("n1", successor)
        self.await_message(VIEWS, "n1", self.world.now_s)
        self.wait(0.01)
        self.world.lift(responses)
        if not self.wait_until(lambda: self.views.is_acknowledged, 0.3):
            self.world.lift(transfer)
            self.require_acknowledgement()
        self.fail_over()

    def play_laps(self, *laps: Lap) -> None:
        """Continue after `fail_over`, so that the servers regain roles from which state and messages are left over."""
        former_primary = self.views.primaries[-2]
        self.world.end_faults()
        self.change_view(self.views.primary, former_primary)
        with self.citing(LINEARIZABLE, "stale", "conflict"):
            for lap in laps:
                self.play_lap(lap)
            self.fail_over()

    def play_lap(self, lap: Lap) -> None:
        primary = self.views.primary
        backup = self.views.backup
        assert backup is not None
        members = {"primary": (primary, backup), "backup": (backup, primary)}
        leaver, stayer = members[lap.leaver]

        def repeat(packets: Sequence[Packet]) -> None:
            if lap.has_duplicates:
                self.repeat(packets)

        stall = self.strand_commands(*members[lap.stalled], lap.stall_s)
        if lap.stalled == "primary":
            repeat(self.distinct_messages([backup], [primary]))
        # Each way of missing a part of the return is a reason not to acknowledge its view.
        obstacle = self.block([stayer if lap.is_informed else VIEWS], [leaver])
        self.views.announce(stayer, None)
        late_views = []
        if not lap.is_brief:
            self.require_acknowledgement()
            self.complete("append")
            # A server that pings with `ctx.rpc` ignores a duplicate, but it accepts a response that was overtaken.
            late_views = self.intercept([VIEWS], [stayer], NEWS_S)
        if lap.restarts:
            self.world.reboot(leaver, downtime_s=0.001)
        earlier = self.distinct_messages([primary, backup], [primary, backup])
        self.views.announce(stayer, leaver)
        self.wait(NEWS_S)
        self.world.lift(stall)
        repeat(earlier)
        is_early = self.wait_until(lambda: self.views.is_acknowledged, NEWS_S)
        self.world.lift(obstacle)
        if not is_early:  # Otherwise, a further command could repair an incomplete backup.
            self.require_acknowledgement()
            transfer = self.distinct_messages([stayer], [leaver])
            repeat(late_views)
            self.complete("append")
            repeat(transfer)
        self.promote(backup=stayer if lap.has_backup else None)
        self.finish()
        if not lap.has_backup:
            self.change_view(leaver, stayer)

    def strand_commands(self, sender: str, receiver: str, stall_s: float) -> Interference:
        """Delay the messages of one member, and send commands."""
        primary = self.views.primary
        fault = self.block([sender], [receiver], hold=True)
        self.clients.submit("append", retries=False)
        self.clients.submit("get", retries=False)
        # No later append overwrites a key of its own, so a server must discard it when it installs another state.
        for key in ("x", f"k{self.views.number}"):
            self.clients.submit("append", key, to=primary)
        self.wait(stall_s)
        self.await_held(fault)
        return fault

    def promote(self, backup: str | None) -> None:
        """Promote the backup, which receives nothing more from the primary until it knows its new role."""
        assert self.views.backup is not None
        fault = self.block([self.views.primary], [self.views.backup])
        self.views.announce(self.views.backup, backup)
        self.wait(NEWS_S)
        self.world.lift(fault)
        self.require_acknowledgement()

    def require_acknowledgement(self) -> None:
        start_s = self.world.now_s
        self.must(
            self.wait_until(lambda: self.views.is_acknowledged),
            misconception="",
            sentence=f"the primary {self.views.primary} did not acknowledge view {self.views.number} within "
            f"{DEADLINE_S:g} s, although the view's servers and the view service were running and connected",
            expected=f"a ViewPing with acked={self.views.number}",
            show=lambda event: event.at_s >= start_s and event.kind in ("deliver", "note"),
            about=[self.views.primary, Deadline()],
            requirement=PROGRESS_REQUIREMENT,
        )
