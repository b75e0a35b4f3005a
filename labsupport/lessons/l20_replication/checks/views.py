"""The check of exercise 20.1: scripted servers ping the learner's view service, fall silent and restart."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable, Sequence

from labsupport.checks.run import situation
from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import names_of
from labsupport.checks.weighted import weight
from labsupport.lessons.l20_replication.checks.store_trial import CLIENT_HOP_S, constant_link
from labsupport.lessons.l20_replication.checks.view_rules import OVERDUE, VIEWS, ViewRules
from labsupport.lessons.l20_replication.contract import GetView, ViewPing
from labsupport.node.trace import Event
from labsupport.sim.scripted import BrokenInvariant, StandIn
from labsupport.sim.swarm import some_of

CLIENT = "client"
PING_INTERVAL_S = 0.1
SETTLE_S = 1.5  # This covers the timeout and the deadline of the change that follows.
OUTAGE_S = 65.0
MANY_SERVERS = 40
FAULTS = {"silence": 5, "restart": 2, "withhold": 2, "replay": 3}


@dataclasses.dataclass
class Pinger:
    """The state of one scripted server."""

    incarnation: int = 1
    acked: int = 0
    is_silent: bool = True
    acknowledges: bool = True


class ViewCheck(ScriptedTrial):
    """Run the learner's view service. `ViewRules` judges every reply."""

    passed = "every view change was safe and timely, despite silent servers, quick restarts and late pings"
    quiet_until_s = 0.0

    @situation("servers start one after another, and lose a few pings", requirement=5)
    def first_views(self) -> None:
        self.start()
        for name in self.servers:
            self.silence(name, duration_s=0.2)
            self.wait(0.3)

    @situation("the backup fails, and then the primary", requirement=6)
    def failures(self) -> None:
        self.start()
        for name in ("n2", "n1"):
            self.servers[name].is_silent = True
            self.wait(SETTLE_S)

    @situation("a server restarts between two pings", requirement=7)
    def quick_restart(self) -> None:
        self.start(count=2)
        self.restart("n2")
        with self.blaming("misses_restart", OVERDUE, given=lambda: self.rules.view.backup):
            self.wait(SETTLE_S)
        # A missing promotion could also be due to a forgotten acknowledgement.
        self.restart("n1")
        self.wait(SETTLE_S)

    @situation("the primary fails before it has acknowledged the view", requirement=4)
    def unacknowledged_view(self) -> None:
        self.start()
        self.servers["n1"].acknowledges = False
        self.silence("n2")
        self.servers["n1"].is_silent = True
        self.wait(SETTLE_S)
        self.long_outage()
        self.servers["n1"].is_silent = False
        self.wait(0.3)
        self.silence("n3")
        self.servers["n1"] = Pinger(incarnation=2, is_silent=False)
        self.wait(SETTLE_S)

    @situation("the primary and the backup fail together, and the backup returns", requirement=4)
    def double_failure(self) -> None:
        self.start()
        self.silence_both()
        self.wait(SETTLE_S)

    @situation("a primary without a backup fails, and a spare appears", requirement=3)
    def no_backup(self) -> None:
        self.start(count=2)
        for name in ("n2", "n1"):
            self.servers[name].is_silent = True
            self.wait(SETTLE_S)
        self.servers["n2"].is_silent = False
        self.wait(SETTLE_S)
        self.restart("n1")
        self.wait(SETTLE_S)

    @situation("the backup restarts after the primary has failed", requirement=3)
    def restarted_backup(self) -> None:
        self.start(count=2)
        self.silence_both()
        self.restart("n2")
        self.wait(SETTLE_S)

    @situation("old pings arrive late", requirement=2)
    def late_pings(self) -> None:
        self.start(count=2)
        self.restart("n2")
        self.wait(SETTLE_S)
        self.replay_pings("n2")
        self.wait(0.3)
        self.servers["n2"].is_silent = True
        for number in range(10):
            if number == 8:
                self.long_outage()
            self.world.send("n2", VIEWS, ViewPing(incarnation=1, acked=0))
            self.wait(0.2)
        self.servers["n2"].is_silent = False
        self.wait(SETTLE_S)
        self.servers["n1"].is_silent = True
        self.world.send("n1", VIEWS, ViewPing(incarnation=1, acked=0))
        self.wait(SETTLE_S)

    @situation("many spares ping once, and only the last one stays", requirement=6)
    def many_servers(self) -> None:
        visitors = names_of(MANY_SERVERS)[2:]
        self.start(count=2, visitors=visitors)
        for name in visitors:
            self.world.send(name, VIEWS, ViewPing(incarnation=1, acked=0))
        self.servers[visitors[-1]] = Pinger(is_silent=False)
        self.tick(visitors[-1])
        self.silence("n2", duration_s=2 * SETTLE_S)

    @situation("the primary's acknowledgement arrives after it has restarted", requirement=4)
    def late_acknowledgement(self) -> None:
        self.start()
        self.servers["n1"].acknowledges = False
        self.silence("n2")
        self.wait(0.5)  # The service may fill the vacancy in a second change.
        self.restart("n1")
        self.wait(0.3)
        self.world.send("n1", VIEWS, ViewPing(incarnation=1, acked=self.rules.view.number))
        self.wait(SETTLE_S)
        self.regain_roles()

    @situation("random silences, restarts, slow acknowledgements and late pings", requirement=5)
    @weight(7)
    def random_faults(self) -> None:
        self.start(count=self.random.randint(2, 5), in_order=False)
        faults = some_of(self.random, FAULTS)
        for fault in self.random.choices(list(faults), list(faults.values()), k=10):
            name = self.random.choice([*self.servers, *self.rules.view.incarnations])
            server = self.servers[name]
            duration_s = self.random.choice((0.2, 0.5, 0.8, 1.5, 3.0))
            if fault == "silence":
                server.is_silent = True
                self.world.later(duration_s, functools.partial(setattr, server, "is_silent", False))
            elif fault == "withhold":
                server.acknowledges = False
                self.world.later(duration_s, functools.partial(setattr, server, "acknowledges", True))
            elif fault == "restart":
                self.restart(name)
            else:
                self.replay_pings(name)
            self.wait(self.random.uniform(0.0, 0.8))
        self.wait(SETTLE_S)

    def start(self, count: int = 3, *, in_order: bool = True, visitors: Sequence[str] = ()) -> None:
        """Start the servers. With `in_order`, n1 becomes the primary and n2 the backup. `visitors` stay silent."""
        self.servers = {name: Pinger() for name in names_of(count)}
        clients = dict.fromkeys([*self.servers, *visitors, CLIENT], StandIn)
        self.play([VIEWS], 0.0, clients=clients, client_link=constant_link(CLIENT_HOP_S))
        self.rules = ViewRules(self.world)
        self.world.observers.append(self.rules)
        for name in (*self.servers, CLIENT):
            self.world.later(self.random.uniform(0.0, PING_INTERVAL_S), functools.partial(self.tick, name))
        self.wait(0.2)
        for server in self.servers.values():
            server.is_silent = False
            self.wait(0.9 if in_order else 0.0)
        self.wait(0.3)

    def tick(self, name: str) -> None:
        if name == CLIENT:
            self.world.send(name, VIEWS, GetView())
        elif not (server := self.servers[name]).is_silent:
            self.world.send(name, VIEWS, ViewPing(server.incarnation, server.acked))
            if server.acknowledges:
                server.acked = self.rules.view.number
        delay_s = PING_INTERVAL_S + (OUTAGE_S if self.world.now_s < self.quiet_until_s else 0.0)
        self.world.later(delay_s, functools.partial(self.tick, name))

    def regain_roles(self) -> None:
        """Let two servers take turns as the primary. Each first fails with only the acknowledgements of old views."""
        self.start(count=2)
        for primary, backup in (("n1", "n2"), ("n2", "n1"), ("n1", "n2")):
            self.servers[primary].acknowledges = False
            self.silence(backup)
            self.wait(0.6)
            self.replay_pings(primary)
            self.silence(primary)
            self.servers[primary].acknowledges = True
            self.wait(0.3)
            self.silence(primary)
            self.wait(0.6)

    def long_outage(self) -> None:
        """Lose all requests for long enough that a service with a second, longer timeout acts on it."""
        self.world.remark(f"loses all requests for {OUTAGE_S:g} s")
        self.quiet_until_s = self.world.now_s + OUTAGE_S
        self.wait(OUTAGE_S + 0.5)

    def silence(self, name: str, duration_s: float = SETTLE_S) -> None:
        self.servers[name].is_silent = True
        self.wait(duration_s)
        self.servers[name].is_silent = False

    def silence_both(self) -> None:
        """Let n1 and n2 time out at the same moment, and then let n2 ping again."""
        for name in ("n1", "n2"):
            server = self.servers[name]
            self.world.send(name, VIEWS, ViewPing(server.incarnation, server.acked))
        self.servers["n1"].is_silent = True
        self.silence("n2")

    def restart(self, name: str) -> None:
        self.world.remark("restarts", node=name)
        self.servers[name] = Pinger(self.servers[name].incarnation + self.random.choice((1, 1, 2)), is_silent=False)

    def replay_pings(self, name: str) -> None:
        pings = [packet for packet in self.world.packets.values() if packet.sender == name]
        chosen = pings[:1] + self.random.sample(pings, min(len(pings), 3))
        self.world.redeliver(what=f"pings of {name}", packets=chosen, gap_s=0.037)

    def turning_points(self) -> set[int]:
        """Return the numbers of the first and the last message in each series of equal pings or views."""
        series: dict[str, list[list]] = {}
        for event in self.world.trace:
            if event.node == VIEWS and event.kind in ("send", "deliver") and event.fields.get("type") != "get_view":
                content = {name: value for name, value in event.fields.items() if name not in ("msg_id", "in_reply_to")}
                own = series.setdefault(VIEWS if event.kind == "send" else event.peer, [])
                if own and own[-1][0] == content and event.at_s - own[-1][2].at_s < 2 * PING_INTERVAL_S:
                    own[-1][2] = event
                else:
                    own.append([content, event, event])
        return {event.message for own in series.values() for _, *ends in own[-3:] for event in ends}

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        shown = self.turning_points()
        return lambda event: (
            event.kind == "note"
            or event.index == self.world.found_at
            or (event.kind == "deliver" and event.message in shown)
        )
