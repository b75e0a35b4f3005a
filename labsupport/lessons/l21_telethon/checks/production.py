"""Try a finished telethon with faults of its servers and its network, and a long outage, which earn no points.

A process may exit when it loses a connection. It is then restarted, as a supervisor would do.
"""

from __future__ import annotations

from labsupport.checks.answer import Answer
from labsupport.checks.run import Run, production_case
from labsupport.lessons.l21_telethon.checks.audit import WITHOUT_FAULTS
from labsupport.lessons.l21_telethon.checks.focus import SCREEN
from labsupport.lessons.l21_telethon.checks.processes import LEASE_S, NEXT_STEP_S
from labsupport.lessons.l21_telethon.checks.reporters import REPORTERS, ScreenAudit, other_than
from labsupport.services import Proxy

LONG_OUTAGE_S = 12 * LEASE_S


class ServerFaults(ScreenAudit):
    def __init__(self, answer: Answer, run: Run) -> None:
        super().__init__(answer, run)
        self.networks: dict[str, list[Proxy]] = {}

    def route(self, url: str, who: str) -> str:
        # The proxy lies behind the wiretap, so that a card shows the messages that a partition swallows.
        proxy = self.keep_open(Proxy(url))
        self.networks.setdefault(who, []).append(proxy)
        return super().route(proxy.url, who)

    def _launch(self, who: str) -> None:
        super()._launch(who)
        self.processes[who].may_crash = True

    def before_each(self) -> None:
        self.run.scene.expects_exceptions = True  # A lost connection is not the mistake.

    @production_case("the leader and a worker are partitioned from the servers")
    def partition(self) -> None:
        self.story(SCREEN)
        self.start("api-1", "worker-1", *REPORTERS)
        self.raise_total(WITHOUT_FAULTS, by="")
        leader = self.leader()
        first = len(self.show_calls) - 1
        proxies = [*self.networks[leader], *self.networks["worker-1"]]
        self.wire.show(f"check: partitions {leader} and worker-1 from the servers, but not from the bank or the screen")
        for proxy in proxies:
            proxy.blackhole()
        waiting = self.new_pledge()
        self.make(waiting)
        self.must_show_total(f"while {leader} was partitioned", by=other_than(leader), at="check: partitions")
        self.wire.show("check: heals the partition")
        for proxy in proxies:
            proxy.heal()
        self.must_settle(waiting, when="after the partition had healed")
        self.must_announce(waiting, when="after the partition had healed")
        self.follow(SCREEN)
        self.must_have_one_caller("after the partition had healed")
        self.must_show_total("after the partition had healed")
        self.must_not_have_fallen(first, leader, when="after the partition had healed")

    @production_case("all three servers restart while a pledge is pending")
    def servers_restart(self) -> None:
        self.start("api-1", "worker-1", *REPORTERS)
        self.bystanders = ("api",)
        pledge = self.follow_new_pledge()
        self.bank_fault = lambda request: "hangs"
        self.make(pledge)
        self.waits(lambda: self.has_reached_bank(pledge))
        self.idle(NEXT_STEP_S)
        self.wire.show("check: restarts Redis, NATS and RabbitMQ")
        self.redis.nodes[0].restart()
        self.nats.nodes[0].restart()
        with self.queues.down():
            self.subscribe()  # The first subscriber may take seconds to reconnect.
        self.bank_fault = lambda request: ""

        when = "after the servers had restarted"
        self.waits(lambda: self.is_charged(pledge))  # A client library may take a few seconds to reconnect.
        self.waits(lambda: self._is_ready("api-1"))  # It may have exited, and been restarted.
        self.must_settle(pledge, when)
        self.must_announce(pledge, when)
        self.raise_total(when, by="")

    @production_case("the bank is down for twelve leases")
    def long_outage(self) -> None:
        self.start("api-1", "worker-1")
        self.bystanders = ("api",)
        pledge = self.follow_new_pledge()
        self.bank_fault = lambda request: "down"
        self.make(pledge)
        self.idle(LONG_OUTAGE_S)
        self.bank_fault = lambda request: ""
        self.wire.show("check: the bank works again")
        self.must_settle(pledge, when="after the bank had been down for twelve leases")
