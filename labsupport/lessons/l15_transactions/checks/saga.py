"""The check of exercise 15.3: every order is either completed or fully compensated.

The first test cases send requests directly to the learner's payment service. The others run the learner's orchestrator
with that service and with the course's inventory and shipping services, and audit all three afterward.
"""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from labsupport.checks.run import situation
from labsupport.checks.weighted import weight
from labsupport.lessons.l15_transactions import shop
from labsupport.lessons.l15_transactions.checks.scripted import (
    CLIENT,
    CLIENT_LINK,
    FAULT_DELAY_S,
    NODE_LINK,
    QUERY_TIMEOUT_S,
    Request,
    TransactionTrial,
    drop_incoming,
    drop_outgoing,
    has_crashed,
    messages,
    responses,
    scripted_client,
)
from labsupport.lessons.l15_transactions.shop import OPENING_BALANCE, ChargeAccount, RefundAccount, SubmitOrder
from labsupport.node.faults import Crash, Link, Planned
from labsupport.node.trace import Event
from labsupport.sim.evidence import Deadline, Last

NODES = ("orders", "inventory", "payments", "shipping")
# This maps the name of each step to the type of its request.
REQUEST_TYPES = {
    "reserve": "reserve_stock",
    "release": "release_stock",
    "charge": "charge_account",
    "refund": "refund_account",
    "ship": "ship_order",
}
COMPENSATIONS = {"reserve": "release", "charge": "refund"}
SUBMIT_AT_S = 0.1
DEADLINE_S = 15.0  # The statement allows this long to finish an order once there are no more faults.
# By the end of an outage of this length, the orchestrator must have given up on a reservation or a charge.
TIMEOUT_OUTAGE_S = 12.0
LONG_OUTAGE_S = 40.0
RANDOM_RUNS = 5
AUDITED_RUNS = 12
SERVICES = {"reserve": "inventory", "charge": "payments", "ship": "shipping"}


class Exchange(NamedTuple):
    """A request to the payment service, the `ok` and the balance that must result, and the mistake to name if not."""

    request: ChargeAccount | RefundAccount
    ok: bool
    balance: int
    misconception: str = ""
    customer: str = "ann"

    def requirement_after(self, earlier: Sequence[Exchange]) -> int:
        """Return the number of the requirement that prescribes the result, given the earlier exchanges."""
        if isinstance(self.request, RefundAccount):
            return 3
        requests = [exchange.request for exchange in earlier]
        if RefundAccount(self.request.order_id) in requests:
            return 4
        return 2 if self.request in requests else 1


class Effects(NamedTuple):
    """The effects of one order that remain at the end of a run."""

    is_reserved: bool
    paid: int
    is_shipped: bool

    def __str__(self) -> str:
        stock = "stock reserved" if self.is_reserved else "no stock reserved"
        return f"{stock}, {self.paid} paid, {'shipped' if self.is_shipped else 'not shipped'}"


class SagaCheck(TransactionTrial):
    """Test the learner's payment service alone, and then the whole saga."""

    passed = "every order was completed or fully compensated, despite crashes, outages and duplicated requests"

    # Test cases for the payment service

    @situation("a charge and a refund are each sent twice", requirement=2)
    def duplicated_charge_and_refund(self) -> None:
        amount = self.random.randint(11, 30)
        charge = ChargeAccount("o1", "ann", amount)
        self.run_payments(
            Exchange(charge, True, OPENING_BALANCE - amount),
            Exchange(charge, True, OPENING_BALANCE - amount, "charges_twice"),
            Exchange(ChargeAccount("o2", "ann", amount), True, OPENING_BALANCE - 2 * amount),
            Exchange(RefundAccount("o1"), True, OPENING_BALANCE - amount),
            Exchange(RefundAccount("o1"), True, OPENING_BALANCE - amount, "refunds_twice"),
        )

    @situation("a charge is declined", requirement=1)
    def declined_charge(self) -> None:
        declined = ChargeAccount("o2", "ann", self.random.randint(41, 60))
        self.run_payments(
            Exchange(ChargeAccount("o1", "ann", 60), True, 40),
            Exchange(declined, False, 40),
            Exchange(RefundAccount("o1"), True, OPENING_BALANCE),
            Exchange(declined, False, OPENING_BALANCE, "forgets_decline"),
            Exchange(RefundAccount("o2"), True, OPENING_BALANCE, "refunds_without_charge"),
            Exchange(ChargeAccount("o3", "ann", OPENING_BALANCE), True, 0),
        )

    @situation("a charge arrives after its refund", requirement=4)
    def charge_arrives_after_refund(self) -> None:
        amount = self.random.randint(11, 60)
        self.run_payments(
            Exchange(RefundAccount("o1"), True, OPENING_BALANCE),
            Exchange(ChargeAccount("o1", "ann", amount), False, OPENING_BALANCE, "charges_after_refund"),
            Exchange(ChargeAccount("o2", "ann", amount), True, OPENING_BALANCE - amount),
            Exchange(RefundAccount("o2"), True, OPENING_BALANCE),
            Exchange(ChargeAccount("o2", "ann", amount), False, OPENING_BALANCE, "charges_after_refund"),
        )

    @situation("the payment service crashes", requirement=5)
    def payment_service_crashes(self) -> None:
        charge = ChargeAccount("o1", "ann", 60)
        declined = ChargeAccount("o2", "ann", 50)
        steps: list[tuple[ChargeAccount | RefundAccount, bool, int]] = [
            (charge, True, 40),
            (charge, True, 40),
            (declined, False, 40),
            (RefundAccount("o1"), True, OPENING_BALANCE),
            (RefundAccount("o1"), True, OPENING_BALANCE),
            (declined, False, OPENING_BALANCE),
            (RefundAccount("o3"), True, OPENING_BALANCE),
            (ChargeAccount("o3", "ann", 10), False, OPENING_BALANCE),
        ]
        exchanges = [Exchange(request, ok, balance) for request, ok, balance in steps]
        # The run without a crash comes first, so that only a crash can explain a later failure.
        self.run_payments(*exchanges)
        exchanges = [exchange._replace(misconception="payments_not_durable") for exchange in exchanges]
        self.run_payments(*exchanges, plan=[Crash("payments", at_s=index + 0.6) for index in range(len(exchanges))])
        self.crash_at_each_save(functools.partial(self.run_payments, *exchanges))

    # Test cases for the saga

    @situation("every step succeeds", requirement=6)
    def all_steps_succeed(self) -> None:
        orders = [self.order("o1"), self.order("o2")]
        self.simulate(orders, link=dataclasses.replace(NODE_LINK, delay_ms=45), retry=False)
        for order in orders:
            self.require_completed(order, because="every service would have accepted it")
            self.require_step_order(order)
            results = messages(self.trace, "send", "order_result", "orders", order_id=order.order_id)
            self.must(
                any(event.at_s < DEADLINE_S for event in results),
                misconception="",
                sentence=f"the orchestrator completed {order.order_id}, but did not reply to the waiting client",
                show=self.about(order),
                about=["orders", Deadline(DEADLINE_S)],
                requirement=10,
            )

    @situation("a service declines its step", requirement=7)
    def declined_steps(self) -> None:
        sold_out = self.order("o1", item=shop.SOLD_OUT_ITEM)
        self.simulate([sold_out])
        self.must(
            not self.sent("charge", sold_out),
            misconception={"ignores_declined_step": self.follows_decline("charge", sold_out)},
            sentence="the customer was charged for o1 although its stock had not been reserved",
            show=self.about(sold_out),
            about=self.sent("charge", sold_out)[:1],
            requirement=6,
        )
        self.simulate([self.order("o2", amount=OPENING_BALANCE + 1)])
        self.simulate([self.order("o3", address=shop.UNSERVED_ADDRESS)])

    @situation("every message is duplicated", requirement=6)
    def duplicated_messages(self) -> None:
        link = dataclasses.replace(NODE_LINK, duplicate=1.0)
        order = self.order("o1")
        self.simulate([order], link=link, diagnose=False)
        # The steps were in order in the first test case of the saga, so only the duplicates can explain a change.
        self.require_step_order(order, misconception="accepts_stale_result")
        self.require_completed(order, because="every service would have accepted it")
        self.simulate([self.order("o2", address=shop.UNSERVED_ADDRESS)], link=link, diagnose=False)

    @situation("the client repeats a request that is still waiting", requirement=10)
    def pending_request_repeated(self) -> None:
        order = self.order("o1")
        self.simulate([order], retry=False, repeat_at_s=SUBMIT_AT_S + 0.005)
        self.require_completed(order, because="every service would have accepted it")

    @situation("a request is lost", requirement=8)
    def lost_request(self) -> None:
        order = self.order("o1")
        for service, step in (("inventory", "reserve"), ("payments", "charge"), ("shipping", "ship")):
            self.simulate([order], drop_incoming(service, NODES, at_s=0.0, for_s=0.5), calm_s=0.5, retry=False)
            self.require_completed(
                order,
                because=f"{service} was unreachable for only half a second",
                misconception="does_not_resend" if len(self.sent(step, order)) == 1 else "",
                requirement=8,
            )

    @situation("a step succeeds, but its responses are lost for a long time", requirement=8)
    def step_responses_lost(self) -> None:
        order = self.order("o1")
        for service in ("inventory", "payments"):
            outage = drop_outgoing(service, at_s=0.0, for_s=TIMEOUT_OUTAGE_S)
            self.simulate([order], outage, calm_s=TIMEOUT_OUTAGE_S, retry=False)
            has_waited = all(event.at_s >= TIMEOUT_OUTAGE_S for event in self.sent("ship", order))
            self.must(
                not self.effects[order.order_id].is_shipped,
                misconception={"never_times_out": has_waited},
                sentence=f"no response from {service} arrived for {TIMEOUT_OUTAGE_S:g} s, but o1 was not canceled",
                expected="the saga gives up within 10 s, and compensates",
                show=self.about(order),
                about=self.sent("ship", order)[:1],
                requirement="time limit",
            )

    @situation("the order is shipped, but the responses are lost for a long time", requirement=7)
    def shipping_responses_lost(self) -> None:
        outage = drop_outgoing("shipping", at_s=0.0, for_s=LONG_OUTAGE_S)
        self.simulate([self.order("o1")], outage, calm_s=LONG_OUTAGE_S)
        self.simulate([self.order("o2", address=shop.UNSERVED_ADDRESS)], outage, calm_s=LONG_OUTAGE_S, retry=False)

    @situation("a service is unreachable during compensation", requirement=7)
    def outage_during_compensation(self) -> None:
        order = self.order("o1", address=shop.UNSERVED_ADDRESS)
        self.simulate([order])
        shipments = self.sent("ship", order)
        self.must(
            shipments,
            misconception="",
            sentence="the saga never sent ShipOrder for o1",
            show=self.about(order),
            about=["orders", Deadline(self.deadline_s)],
            requirement=6,
        )
        at_s = shipments[0].at_s + FAULT_DELAY_S
        for service in ("payments", "inventory"):
            outage = drop_incoming(service, NODES, at_s=at_s, for_s=LONG_OUTAGE_S)
            self.simulate([order], outage, calm_s=at_s + LONG_OUTAGE_S, retry=False)
            results = messages(self.trace, "send", "order_result", "orders", order_id=order.order_id)
            self.must(
                results[0].at_s >= at_s + LONG_OUTAGE_S,
                misconception="replies_before_compensating",
                sentence=f"the client was told that o1 was canceled before {service} had received its compensation",
                expected="a reply when the order is finished",
                show=self.about(order),
                about=results[0],
            )

    @situation("the orchestrator crashes", requirement=9)
    def orchestrator_crashes(self) -> None:
        for order in (self.order("o1"), self.order("o2", address=shop.UNSERVED_ADDRESS)):
            self.simulate([order])
            sends = [event for event in self.trace.of_kind("send") if event.node == "orders" and event.at_s < 1.0]
            for at_s in sorted({event.at_s for event in sends})[:8]:
                self.simulate([order], Crash("orders", at_s=at_s + FAULT_DELAY_S), calm_s=1.2, retry=False)
            self.crash_at_each_save(functools.partial(self.simulate, [order], calm_s=1.0, retry=False))

    @situation("the orchestrator crashes during an outage", requirement=9)
    def orchestrator_crashes_during_outage(self) -> None:
        order = self.order("o1")
        # After its restart, the orchestrator must neither continue a canceled order nor cancel a shipped one.
        for outage in (
            drop_outgoing("payments", at_s=0.0, for_s=TIMEOUT_OUTAGE_S),
            drop_incoming("payments", NODES, at_s=0.0, for_s=TIMEOUT_OUTAGE_S),
            drop_outgoing("shipping", at_s=0.0, for_s=TIMEOUT_OUTAGE_S),
        ):
            crash = Crash("orders", at_s=TIMEOUT_OUTAGE_S - 0.1, restart_after_s=0.2)
            self.simulate([order], outage, crash, calm_s=TIMEOUT_OUTAGE_S + 0.1, retry=False)
        outage = drop_outgoing("shipping", at_s=0.0, for_s=1.0)
        later_outage = drop_incoming("inventory", NODES, at_s=1.0, for_s=TIMEOUT_OUTAGE_S)
        crash = Crash("orders", at_s=0.9, restart_after_s=0.2)
        self.simulate([order], outage, later_outage, crash, calm_s=1.0 + TIMEOUT_OUTAGE_S, retry=False)

    @situation("a service is unreachable for minutes after the payment", requirement=9)
    def outage_of_minutes(self) -> None:
        order = self.order("o1", address=shop.UNSERVED_ADDRESS)
        self.simulate([order])
        at_s = min((event.at_s for event in self.sent("ship", order)), default=0.0) + FAULT_DELAY_S
        for_s = self.random.uniform(135, 160)
        for service in ("payments", "inventory"):
            self.simulate([order], drop_incoming(service, NODES, at_s, for_s), calm_s=at_s + for_s, retry=False)
        self.simulate([self.order("o2")], drop_outgoing("shipping", 0.0, for_s), calm_s=for_s, retry=False)

    @situation("one customer places two equal orders, at once or far apart", requirement=7)
    def equal_orders(self) -> None:
        first = self.order("o1")
        orders = [first, dataclasses.replace(first, order_id="o2")]
        for gap_s in (0.0, DEADLINE_S):
            self.simulate(orders, gap_s=gap_s, retry=False, diagnose=False)
            self.require_safe_steps(orders)
            for order in orders:
                self.require_completed(order, because="the customer could pay for both orders")

    @situation("random crashes, partitions and message faults", requirement=7)
    def random_faults(self) -> None:
        variants: list[dict[str, Any]] = [{}, {}, {"address": shop.UNSERVED_ADDRESS}, {"amount": OPENING_BALANCE + 1}]
        for _ in range(RANDOM_RUNS):
            orders = [self.order(f"o{number}", **variant) for number, variant in enumerate(variants, start=1)]
            straggle_s = self.random.choice([0.4, 1.5, 4.0])
            loss = self.random.choice([0.1, 0.4])
            self.simulate(
                orders,
                calm_s=6.0 + straggle_s,
                diagnose=False,
                seed=self.random.randrange(10**6),
                link=Link(delay_ms=30, loss=loss, duplicate=0.2, straggle=0.25, straggle_ms=1000 * straggle_s),
                crashes_per_s=1.0,
                crash_at_save=0.1,
                partitions_per_s=0.3,
                parted_ms=(200.0, 3000.0),
                until_s=6.0,
            )
            self.require_safe_steps(orders)

    @situation("random charges, refunds and crashes with several customers", requirement=5)
    def random_payments(self) -> None:
        for crash_share in (0.0, 0.3, 1.0):
            exchanges = self.random_exchanges()
            times_s = [index + 0.6 for index in range(len(exchanges)) if self.random.random() < crash_share]
            self.run_payments(*exchanges, plan=[Crash("payments", at_s) for at_s in times_s])

    @situation("random orders while one service does not respond", requirement=8)
    def random_orders_during_outage(self) -> None:
        for step, service in SERVICES.items():
            orders = [self.order(f"o{number}") for number in range(1, 6)]
            brief = drop_outgoing(service, at_s=SUBMIT_AT_S, for_s=0.5)
            self.simulate(orders, brief, calm_s=0.6, retry=False, diagnose=False)
            for order in orders:
                self.require_completed(order, because=f"{service} was silent for only half a second", requirement=8)
            if step in COMPENSATIONS:
                self.require_time_limit(orders, service)

    @situation("random faults, after which all nodes restart and the orders are repeated", requirement=9)
    @weight(AUDITED_RUNS)
    def random_faults_then_audit(self) -> None:
        variants: list[dict[str, Any]] = [
            {},
            {"amount": OPENING_BALANCE},
            {"amount": OPENING_BALANCE + 1},
            {"item": shop.SOLD_OUT_ITEM},
            {"address": shop.UNSERVED_ADDRESS},
        ]
        chosen = self.random.choices(variants, k=self.random.choice([1, 2, 4]))
        orders = [self.order(f"o{number}", **variant) for number, variant in enumerate(chosen, start=1)]
        gap_s = self.random.choice([0.0, 0.03, 1.0])
        actions, calm_s = self.random_plan([SUBMIT_AT_S + gap_s * index for index in range(len(orders))])
        options: dict[str, Any] = {"calm_s": calm_s}
        if self.random.random() < 0.5:
            restart_s = calm_s + DEADLINE_S
            actions += self.aftermath(restart_s)
            options = {"calm_s": restart_s + 0.5, "repeat_at_s": restart_s + 0.3}
        retry = self.random.random() < 0.3
        self.simulate(orders, actions=actions, gap_s=gap_s, retry=retry, diagnose=False, **options)
        self.require_safe_steps(orders)

    @situation("the orchestrator crashes directly after it has given up on a step", requirement=7)
    def orchestrator_crashes_after_timeout(self) -> None:
        order = self.order("o1")
        play = functools.partial(self.simulate, [order], retry=False, diagnose=False)
        play(drop_incoming("payments", NODES, at_s=0.0, for_s=TIMEOUT_OUTAGE_S), calm_s=TIMEOUT_OUTAGE_S)
        times_s = [event.at_s for step in COMPENSATIONS.values() for event in self.sent(step, order)]
        if self.world.reached("the saga compensates", times_s):
            # The charge would succeed after the restart, so only a saved decision keeps the order canceled.
            at_s = min(times_s) + FAULT_DELAY_S
            outage = drop_incoming("payments", NODES, at_s=0.0, for_s=at_s + 0.1)
            play(outage, Crash("orders", at_s=at_s, restart_after_s=0.2), calm_s=at_s + 0.2)

    # Running the payment service alone

    def random_exchanges(self) -> list[Exchange]:
        """Return random charges and refunds, with the results that the requirements prescribe."""
        balances = {"ann": OPENING_BALANCE, "bob": OPENING_BALANCE}
        charges = [
            ChargeAccount(f"o{number}", self.random.choice(list(balances)), self.random.choice([1, 50, 50, 100, 101]))
            for number in range(1, 13)
        ]
        is_paid: dict[str, bool] = {}
        exchanges = []
        for charge in self.random.choices(charges, k=40):
            order_id = charge.order_id
            request: ChargeAccount | RefundAccount = charge
            if self.random.random() < (0.5 if order_id in is_paid else 0.15):
                request = RefundAccount(order_id)
                balances[charge.customer] += charge.amount if is_paid.get(order_id) else 0
                is_paid[order_id] = False
            elif order_id not in is_paid:
                is_paid[order_id] = charge.amount <= balances[charge.customer]
                balances[charge.customer] -= charge.amount if is_paid[order_id] else 0
            ok = request is not charge or is_paid[order_id]
            exchanges.append(Exchange(request, ok, balances[charge.customer], customer=charge.customer))
        return exchanges

    def run_payments(self, *exchanges: Exchange, plan: Sequence[Planned] = ()) -> None:
        """Send one request per second, query the balance after each, and require the expected results."""
        requests = []
        for index, exchange in enumerate(exchanges):
            requests.append(Request(index + 0.1, "payments", exchange.request, retry=True, timeout_s=0.1))
            requests.append(
                Request(
                    index + 0.8, "payments", shop.GetFunds(exchange.customer), retry=True, timeout_s=QUERY_TIMEOUT_S
                )
            )
        clients = {CLIENT: scripted_client(requests)}
        self.play({"payments": self.kinds["Payments"]}, len(exchanges), *plan, clients=clients, client_link=CLIENT_LINK)
        received = responses(self.world.trace, requests)
        crashes = self.world.trace.of_kind("crash")
        for index, (exchange, request, query) in enumerate(zip(exchanges, requests[::2], requests[1::2], strict=True)):
            follows_crash = any(crash.at_s < query.at_s + 0.1 for crash in crashes)
            requirement = 5 if follows_crash else exchange.requirement_after(exchanges[:index])
            self.require_exchange(
                exchange,
                received.get(request, {}),
                received.get(query, {}),
                until_s=query.at_s + 0.1,
                requirement=requirement,
            )

    def require_exchange(
        self, exchange: Exchange, reply: dict[str, Any], funds: dict[str, Any], until_s: float, *, requirement: int
    ) -> None:
        def is_relevant(event: Event) -> bool:
            is_query = event.fields.get("type") == "get_funds"
            return event.kind in ("deliver", "save") and event.at_s < until_s and not is_query

        order_id = exchange.request.order_id
        step = "charge" if isinstance(exchange.request, ChargeAccount) else "refund"
        expected = shop.StepResult(order_id, step, exchange.ok)
        arrival = Last("deliver", "payments", until_s=until_s, fields={"order_id": order_id})
        self.must(
            (reply.get("order_id"), reply.get("step")) == (order_id, step),
            misconception="",
            sentence=f"the payment service did not reply to {exchange.request} with that order's ID and step",
            expected=expected,
            show=is_relevant,
            about=arrival,
            requirement=requirement,
        )
        self.must(
            "amount" in funds,
            misconception="",
            sentence="the payment service did not reply to GetFunds with Funds",
            show=is_relevant,
            about=Last("deliver", "payments", "get_funds", until_s=until_s),
            requirement=1,
        )
        self.must(
            funds["amount"] == exchange.balance,
            misconception=exchange.misconception,
            sentence=f"after the last {exchange.request}, {exchange.customer}'s balance is {funds['amount']}",
            expected=exchange.balance,
            got=funds["amount"],
            show=is_relevant,
            about=arrival,
            requirement=requirement,
        )
        self.must(
            reply.get("ok") == exchange.ok,
            misconception={exchange.misconception: has_crashed(self.world.trace, "payments")},
            sentence=f"the payment service replied to the last {exchange.request} with ok={reply.get('ok')}",
            expected=expected,
            show=is_relevant,
            about=arrival,
            requirement=requirement,
        )

    # Running the saga

    def order(self, order_id: str, **changes: Any) -> SubmitOrder:
        """Return an order that every service accepts, unless `changes` overrides a field. It has its own customer."""
        order = SubmitOrder(order_id, f"buyer {order_id[1:]}", "bicycle", self.random.randint(11, 45), "Lisbon")
        return dataclasses.replace(order, **changes)

    def simulate(
        self,
        orders: Sequence[SubmitOrder],
        *plan: Planned,
        calm_s: float = 0.0,
        retry: bool = True,
        repeat_at_s: float | None = None,
        gap_s: float = 0.0,
        diagnose: bool = True,
        **faults: Any,
    ) -> None:
        """Run a scenario, and require everything that must hold in every run.

        Args:
            orders: The orders that the client submits.
            plan, faults: The faults, as for `Trial.play`.
            calm_s: The time at which the last fault ends.
            retry: Whether the client resubmits an order until it has a result.
            repeat_at_s: A time at which the client submits each order once more, and then requires a result.
            gap_s: The time between the submissions of two orders.
            diagnose: Whether to name mistakes. With many faults at once, the evidence is ambiguous.
        """
        deadline_s = max(calm_s, SUBMIT_AT_S + gap_s * len(orders)) + DEADLINE_S * self.limit_factor + 0.2
        self.deadline_s = deadline_s
        submissions = [
            Request(SUBMIT_AT_S + gap_s * index, "orders", order, retry=retry) for index, order in enumerate(orders)
        ]
        queries = [
            Request(deadline_s, "payments", shop.GetFunds(order.customer), retry=True, timeout_s=QUERY_TIMEOUT_S)
            for order in orders
        ]
        repeats = [
            dataclasses.replace(request, at_s=deadline_s + 0.2, retry=True, timeout_s=0.3) for request in submissions
        ]
        early_repeats = []
        if repeat_at_s is not None:
            early_repeats = [Request(repeat_at_s, "orders", order, timeout_s=DEADLINE_S) for order in orders]
        requests = [*submissions, *early_repeats, *queries, *repeats]
        kinds = (self.kinds["Orchestrator"], shop.Inventory, self.kinds["Payments"], shop.Shipping)
        faults = {"seed": self.seed, "client_link": CLIENT_LINK, **faults}
        clients = {CLIENT: scripted_client(requests)}
        self.play(dict(zip(NODES, kinds, strict=True)), deadline_s + 0.15, *plan, clients=clients, **faults)
        self.trace = self.world.trace
        received = responses(self.trace, requests)
        self.effects = {}
        for order, submission, query in zip(orders, submissions, queries, strict=True):
            self.effects[order.order_id] = self.audit(order, received.get(query, {}), orders)
            self.require_all_or_nothing(order, diagnose)
            self.must(
                submission in received or not retry,
                misconception="",
                sentence=f"the client kept retrying {order.order_id}, but had no result after {DEADLINE_S:g} s "
                "without faults",
                show=self.about(order),
                about=["orders", Deadline(self.deadline_s)],
                requirement=10,
            )
        for request in early_repeats:
            self.must(
                request in received,
                misconception="",
                sentence=f"the client sent SubmitOrder twice for {request.message.order_id}, and the orchestrator did "
                "not reply to the latest request",
                show=self.about(request.message),
                about=["orders", Deadline(self.deadline_s)],
                requirement=10,
            )
        # An order that the orchestrator lost before its first step may start afresh, so it is not repeated here.
        started = [order for order in orders if self.sent("reserve", order)]
        self.go_on(deadline_s + 1.0)
        self.trace = self.world.trace
        for order in started:
            self.require_true_results(order)

    def audit(self, order: SubmitOrder, funds: dict[str, Any], orders: Sequence[SubmitOrder]) -> Effects:
        balance = funds.get("amount")
        self.must(
            isinstance(balance, int),
            misconception="",
            sentence="the payment service did not reply to GetFunds with Funds",
            about=Last("deliver", "payments", "get_funds"),
            requirement=1,
        )
        states = {name: self.world.hosts[name].disk.get("orders", {}) for name in ("inventory", "shipping")}
        shipped = [other for other in orders if states["shipping"].get(other.order_id) == "shipped"]
        paid_for_others = sum(
            other.amount for other in shipped if other is not order and other.customer == order.customer
        )
        return Effects(
            is_reserved=states["inventory"].get(order.order_id) == "reserved",
            paid=OPENING_BALANCE - funds["amount"] - paid_for_others,
            is_shipped=states["shipping"].get(order.order_id) == "shipped",
        )

    # Requirements

    def require_all_or_nothing(self, order: SubmitOrder, diagnose: bool) -> None:
        effects = self.effects[order.order_id]
        completed = Effects(is_reserved=True, paid=order.amount, is_shipped=True)
        canceled = Effects(is_reserved=False, paid=0, is_shipped=False)
        if effects in (completed, canceled):
            return
        explain = self.explain_unpaid_shipment if effects.is_shipped else self.explain_leftover
        self.must(
            False,
            misconception=explain(order) if diagnose else "",
            sentence=f"order {order.order_id} was neither completed nor fully compensated: {effects}",
            expected=f"either {completed}; or {canceled}",
            got=effects,
            show=self.about(order),
            about=["orders", Deadline(self.deadline_s)],
            requirement=7,
        )

    def require_true_results(self, order: SubmitOrder) -> None:
        is_shipped = self.effects[order.order_id].is_shipped
        results = messages(self.trace, "send", "order_result", "orders", order_id=order.order_id)
        self.must(
            results,
            misconception="",
            sentence=f"the orchestrator never replied with an OrderResult for {order.order_id}",
            show=self.about(order),
            about=["orders", Deadline()],
            requirement=10,
        )
        self.must(
            all(result.fields.get("completed") == is_shipped for result in results),
            misconception="",
            sentence=f"order {order.order_id} was {'shipped' if is_shipped else 'not shipped'}, but the client was "
            f"sent completed={not is_shipped}",
            show=self.about(order),
            about=[result for result in results if result.fields.get("completed") != is_shipped][:1],
            requirement=10,
        )

    def require_step_order(self, order: SubmitOrder, misconception: str = "") -> None:
        for previous, step in (("reserve", "charge"), ("charge", "ship")):
            successes = self.results(order, step=previous, ok=True)
            requests = self.sent(step, order)
            self.must(
                not requests or (successes and successes[0].index < requests[0].index),
                misconception=misconception,
                sentence=f"the orchestrator started the {step} step of {order.order_id} before it had received a "
                f"successful result of the {previous} step",
                show=self.about(order),
                about=requests[:1],
                requirement=6,
            )

    def require_time_limit(self, orders: Sequence[SubmitOrder], service: str) -> None:
        """Require that concurrent orders are all canceled during a long outage, whether or not the client retries."""
        outage = drop_incoming(service, NODES, at_s=0.0, for_s=TIMEOUT_OUTAGE_S)
        self.simulate(orders, outage, calm_s=TIMEOUT_OUTAGE_S, retry=self.random.random() < 0.6, diagnose=False)
        self.require_safe_steps(orders)
        for order in orders:
            self.must(
                not self.effects[order.order_id].is_shipped,
                misconception="",
                sentence=f"{service} was unreachable for {TIMEOUT_OUTAGE_S:g} s, but {order.order_id} was not canceled",
                expected="the saga gives up within 10 s, and compensates",
                show=self.about(order),
                about=self.sent("ship", order)[:1],
                requirement="time limit",
            )

    def require_safe_steps(self, orders: Sequence[SubmitOrder]) -> None:
        """Require that each step began in its turn, and that each result was already true when it was sent."""
        for order in orders:
            self.require_step_order(order)
            results = messages(self.trace, "send", "order_result", "orders", order_id=order.order_id)
            is_waiting = messages(self.trace, "deliver", "submit_order", order_id=order.order_id)
            self.must(
                has_crashed(self.trace, "orders") or not is_waiting or (results and results[0].at_s < self.deadline_s),
                misconception="",
                sentence=f"the orchestrator did not reply to the client that was waiting for {order.order_id}",
                show=self.about(order),
                about=["orders", Deadline(self.deadline_s)],
                requirement=10,
            )
            if not results:
                continue
            successes = messages(self.trace, "send", "step_result", order_id=order.order_id, ok=True)
            ever = [event.fields.get("step") for event in successes]
            before = [event.fields.get("step") for event in successes if event.index < results[0].index]
            compensations = [compensation for step, compensation in COMPENSATIONS.items() if step in ever]
            for step in ["ship"] if results[0].fields.get("completed") else compensations:
                self.must(
                    step in before,
                    misconception="",
                    sentence=f"the client was sent the result of {order.order_id} before its {step} step had succeeded",
                    show=self.about(order),
                    about=results[0],
                    requirement=10,
                )

    def require_completed(
        self, order: SubmitOrder, *, because: str, misconception: str = "", requirement: int = 6
    ) -> None:
        self.must(
            self.effects[order.order_id].is_shipped,
            misconception=misconception,
            sentence=f"order {order.order_id} was not completed although {because}",
            show=self.about(order),
            about=["orders", Deadline(self.deadline_s)],
            requirement=requirement,
        )

    # Evidence

    def explain_unpaid_shipment(self, order: SubmitOrder) -> str:
        """Return the mistake that explains a shipment without payment or stock, or "" if none is proven."""
        compensations = [event for step in COMPENSATIONS.values() for event in self.sent(step, order)]
        shipments = self.sent("ship", order)
        if not shipments:
            return ""
        if compensations and shipments[0].index < min(event.index for event in compensations):
            return "compensates_after_pivot"
        if has_crashed(self.trace, "orders"):
            crashes = [event.index for event in self.trace.of_kind("crash") if event.node == "orders"]
            has_turned_forward = any(event.index < crashes[-1] < shipments[0].index for event in compensations)
            return "resumes_canceled_order" if has_turned_forward else ""
        return "ignores_declined_step" if self.follows_decline("ship", order) else ""

    def explain_leftover(self, order: SubmitOrder) -> str:
        """Return the mistake that explains a reservation or a payment without a shipment, or "" if none is proven."""
        requests = [event for step in ("reserve", "charge") for event in self.sent(step, order)]
        first_request = min(requests, key=lambda event: event.index, default=None)
        if first_request and has_crashed(self.trace, "orders", after=first_request):
            return "forgets_saga"
        if has_crashed(self.trace, "orders") or has_crashed(self.trace, "payments"):
            return ""
        step = "charge" if self.effects[order.order_id].paid else "reserve"
        compensation = COMPENSATIONS[step]
        if self.sent(compensation, order):
            arrivals = messages(self.trace, "deliver", REQUEST_TYPES[compensation], order_id=order.order_id)
            return "" if arrivals else "abandons_compensation"
        is_canceled = (
            self.results(order, ok=False)
            or messages(self.trace, "send", "order_result", order_id=order.order_id, completed=False)
            or any(self.sent(other, order) for other in COMPENSATIONS.values())
        )
        unanswered = [name for name in REQUEST_TYPES if self.sent(name, order) and not self.results(order, step=name)]
        if not is_canceled:
            return "does_not_resend" if any(len(self.sent(name, order)) == 1 for name in unanswered) else ""
        attempts = self.results(order, step=step, ok=True)
        return "skips_compensation" if attempts else "treats_timeout_as_failure"

    def follows_decline(self, step: str, order: SubmitOrder) -> bool:
        """Return whether the orchestrator first sent this step after it had received a decline."""
        declines = self.results(order, ok=False)
        requests = self.sent(step, order)
        return bool(declines and requests) and declines[0].index < requests[0].index

    def sent(self, step: str, order: SubmitOrder) -> list[Event]:
        """Return the orchestrator's requests for one step of an order."""
        return messages(self.trace, "send", REQUEST_TYPES[step], "orders", order_id=order.order_id)

    def results(self, order: SubmitOrder, **fields: object) -> list[Event]:
        """Return the `StepResult` messages about an order that have reached the orchestrator."""
        return messages(self.trace, "deliver", "step_result", "orders", order_id=order.order_id, **fields)

    @staticmethod
    def about(order: SubmitOrder) -> Callable[[Event], bool]:
        """Return a predicate that selects the evidence about an order."""

        def is_relevant(event: Event) -> bool:
            if event.kind == "save":
                return event.node == "orders"
            is_message = event.kind in ("deliver", "lose") and event.fields.get("order_id") == order.order_id
            return is_message or event.kind in ("crash", "restart")

        return is_relevant
