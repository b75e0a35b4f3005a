"""Check of 02.4: a customer calls the learner's shop, which calls a depot of ours that is slow, down or refuses."""

from __future__ import annotations

import functools
import itertools
import time
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.checks.wire import Stop
from labsupport.lessons.l02_grpc.grpc_calls import ENDLESS_S, Call, GrpcStage, host, limit_of, meet, serving, stub_of
from labsupport.lessons.l02_grpc.idl import idl

MOST_S = 10.0  # for each call of the shop, says the exercise
MARGIN_S = 2.0  # which a careful shop may keep for its own work
SLACK_S = 0.15  # between two lines of a program; a busy machine takes longer for one customer, not for each of five
BOUNDS = [0.05 * 2**number for number in range(6)]  # of the waits before the second attempt, the third, …
CUSTOMERS = 10  # who come while the depot is down: whoever draws a wait by chance draws a long one in ten tries
DOWN = [StatusCode.UNAVAILABLE] * 99


def serve_shop(given: Any, tell: Any, check: Any, depot: int) -> None:
    """In the child: the learner's Shop; its waits and its chance are the check's, as is the depot at that port."""
    stub = stub_of("Depot", depot)
    host(tell, check, "Shop", given.Shop(stub, check.function("sleep"), check.function("random")))


class ShopStage(GrpcStage):
    """The situations of 02.4, and the depot."""

    passed = "deadlines at the second hop, refusals, a call made once, waits, a spent budget"
    service, gives = "Shop", ("sleep", "random")

    def begin(self) -> None:
        methods = {name: functools.partial(self.answers, name) for name in ("Price", "Take")}
        self.serve(serve_shop, depot=self._open.enter_context(serving("Depot", **methods)))

    def random(self) -> float:
        return next(self.luck)

    def sleep(self, seconds: float) -> None:
        """Waits take no time here; a situation that needs one holds the call."""
        self.waits[-1] += seconds

    def answers(self, method: str, order: Any, context: Any) -> Any:
        """The depot's Price and Take; an order names its customer."""
        (called, limit_s), customer = limit_of(context), self.calls[int(order.item)]
        if customer.left:  # the call comes late, and the next customer's story goes on
            return idl().Receipt()
        left_s, fate = customer.ends - called, next(self.fates[method], 0)
        told = f"calls {method} with {_seconds(limit_s)}; its customer has {_seconds(left_s)}"
        self.passes(told, method, called, limit_s, limit_s - left_s)
        self.waits.append(0.0)
        meet(fate, context)
        return idl().Receipt(price=self.price if method == "Price" else 0)

    def buy(self, timeout_s: float | None, first: float = 0.999, then: float = 0.999, **fates: list[Any]) -> Call:
        """A customer comes, who draws these numbers; `fates` say by method what becomes of the first calls."""
        self.story()
        self.price, self.luck = self.run.random.randrange(5, 500), itertools.chain([first], itertools.repeat(then))
        self.waits = [0.0]  # before each call to the depot, and after the last
        self.fates = {method: iter(fates.get(method, ())) for method in ("Price", "Take")}
        self.note(f"client: has {_seconds(timeout_s or ENDLESS_S)} for this purchase")
        return self.dial("Buy", idl().Order(item=str(len(self.calls))), timeout_s=timeout_s)

    def limits(self) -> list[tuple[float, ...]]:
        """For each call to the depot, when it was made, its time limit, and by how much that is more than was left."""
        return self.calls_of("Price") + self.calls_of("Take")

    def over_s(self) -> float:
        """By how much a call to the depot may go on when its customer's time is over."""
        return max((over_s for _, _, over_s in self.limits()), default=0.0)

    def must_keep_time(self, name: str, over_s: float) -> None:
        said = "a call to the depot may go on when the customer's time is over"
        self.must(over_s < SLACK_S, name, said, "what is left", f"{over_s:.1f} s more")

    def must_be_sold(self, call: Call, name: str = "") -> None:
        wanted = f"price={self.price}, then OK, 1 taken"
        got = f"{self.finish(call)}, {len(self.calls_of('Take'))} taken"
        self.must(got == wanted, name, "Buy went wrong", wanted, got)

    @situation("patient customers")
    def has_a_limit_of_its_own(self) -> None:
        for timeout_s in (60.0, None):
            call = self.finish(self.buy(timeout_s))
            most_s = max((limit_s for _, limit_s, _ in self.limits()), default=0)
            least_s = min((called + limit_s - call.began for called, limit_s, _ in self.limits()), default=0)
            names = {
                "no_deadline": most_s >= ENDLESS_S,
                "as_patient_as_its_customer": MOST_S < most_s < (timeout_s or 0) + 0.01,
            }
            right = least_s > MOST_S - MARGIN_S and most_s < MOST_S + 0.01
            got = ", ".join(_seconds(limit_s) for _, limit_s, _ in self.limits())
            self.must(right, names, "your calls to the depot have the wrong time limit", "nearly 10 s for each", got)
            self.must_be_sold(call)
            self.must(not any(self.waits), "", "the depot answers at once, and your Shop waits", "no wait")

    @situation("customers in a hurry, and a depot that is slow")
    def passes_on_what_is_left(self) -> None:
        for _ in range(5):
            self.is_left(self.finish(self.buy(0.9, Price=[0.8])))
            if self.calls_of("Take") and self.over_s() < SLACK_S:
                return
        self.must_keep_time("fresh_full_deadline_per_hop", self.over_s())

    @situation("a depot that has an answer, and it is no")
    def passes_on_a_refusal(self) -> None:
        for code in (StatusCode.NOT_FOUND, StatusCode.DEADLINE_EXCEEDED, StatusCode.RESOURCE_EXHAUSTED):
            self.must_fail("Price", code, "retries_every_error", "downstream_error_becomes_unknown")

    @situation("a thing that is taken, and the reply is lost")
    def takes_once(self) -> None:
        self.must_fail("Take", StatusCode.UNAVAILABLE, "retries_a_non_idempotent_call", "last_call_unguarded")

    def must_fail(self, method: str, code: StatusCode, repeated: str, unknown: str) -> None:
        """The depot ends a call, and with it ends the purchase; the names are for another call and another code."""
        fates: dict[str, Any] = {method: [code, code]}
        call = self.finish(self.buy(8.0, **fates))
        times = {name: len(self.calls_of(name)) for name in self.fates}
        right = call.status is code and times == {"Price": 1, "Take": method == "Take"}
        names = {repeated: times[method] > 1, unknown: call.status is StatusCode.UNKNOWN}
        wanted = f"calls of Price: 1, of Take: {method == 'Take':d}, and {code.name} for the customer, too"
        got = f"calls of Price: {times['Price']}, of Take: {times['Take']}, and {call}"
        self.must(right, names, f"the depot ended {method} with {code.name}", wanted, got)

    @situation("many customers, and a depot that is down for a moment")
    def backs_off(self) -> None:
        waits: list[list[float]] = []  # before each further attempt, for each customer
        for luck in [(0.001, 0.999), (0.999, 0.001)] * (CUSTOMERS // 2):  # a short wait makes the next ones no shorter
            call = self.finish(self.buy(60.0, *luck, Price=DOWN[: len(BOUNDS)]))
            made = [called for called, _, _ in self.calls_of("Price")]
            quick = [after - before < BOUNDS[0] for before, after in itertools.pairwise(made)]
            # A few are quick where waits are drawn for time.sleep.
            names = {"gives_up_at_once": len(made) == 1, "immediate_retries": 2 * sum(quick) > len(made)}
            wanted, got = "another attempt, and a self.sleep before it", f"{len(made)} attempts, no self.sleep, {call}"
            self.must(sum(self.waits) or waits, names, "the depot was down for a moment", wanted, got)
            self.must_be_sold(call, "state_shared_between_calls" if waits else "")  # the first customer was served
            waits.append(self.waits[1 : 1 + len(BOUNDS)])
        longest = [max(each) for each in zip(*waits, strict=True)]
        short = [all(wait <= bound * 1.01 for wait, bound in zip(each, BOUNDS, strict=True)) for each in waits]
        growing = all(wait > bound / 4 for wait, bound in zip(longest, BOUNDS, strict=True))
        spread = any(each != waits[0] for each in waits)
        names = {
            "state_shared_between_calls": short[0] and not all(short),
            "no_jitter": not spread,
            "constant_backoff": longest[-1] < 2 * longest[0],
        }
        said = f"{CUSTOMERS} customers came while the depot was down: the waits are not as they should be"
        got = f"{'up to' if spread else 'always'} {', '.join(map(_seconds, longest))}"
        self.must(spread and growing and all(short), names, said, f"up to {', '.join(map(_seconds, BOUNDS))}", got)

    @situation("a customer in a hurry, and one who has time")
    def keeps_customers_apart(self) -> None:
        hurried, held = self.stopped(3.0)
        if held.reached:
            self.must_be_sold(self.buy(8.0))
            self.let_go(held)
            self.finish(hurried)
            self.must_keep_time("state_shared_between_calls", self.over_s() - 2.0)  # the other one has five more

    @situation("customers whose time ends during a wait")
    def stops_in_time(self) -> None:
        call, held = self.stopped(0.25)
        if not held.reached:  # the machine was busy for as long as this customer had
            call, held = self.stopped(2.5)
        if held.reached:
            self.until(lambda: call.status and time.monotonic() > call.ends + 0.02, "the customer's time to end")
            before = len(self.events)
            self.let_go(held)
            self.until(lambda: call.left or len(self.events) > 50, "Buy to end")
            more = [event.name for event in self.events[before:] if event.name in ("Price", "Take", "sleep")]
            said = "the customer's time was over, and your Shop went on trying for it"
            self.must(not more, "retries_after_the_budget_is_spent", said, "no attempt and no wait", more)

    @situation("a wait that would last longer than the customer's time")
    def sleeps_for_nobody(self) -> None:
        budget_s = BOUNDS[-1] + 0.1  # the next wait does not fit
        # The next wait is twice as long. Who waits for just what is left has read another clock than ours.
        _, held = self.stopped(budget_s, longer_than_s=1.5 * budget_s)
        said = "your Shop sleeps until long after its customer's time"
        wanted, got = f"less than {_seconds(budget_s)}", _seconds(max(self.calls_of("sleep"), default=(0.0,))[0])
        told = "check: the waits before this one took no time"  # or the customer's seems to stand still
        self.must(not held.reached, "sleeps_past_the_end", said, wanted, got, told)
        self.must(self.calls_of("Price")[len(DOWN) :] or not self.calls_of("Take"), "", "one was taken without a price")

    def stopped(self, timeout_s: float, longer_than_s: float = 0.0) -> tuple[Call, Stop]:
        """A customer comes while the depot is down, and the shop is held in its first wait that is longer than this."""
        held = self.wire.stop_at(self.calling("sleep", lambda seconds: seconds > longer_than_s))
        call = self.buy(timeout_s, Price=DOWN)
        self.until(lambda: held.reached or call.left, "Buy to wait, or to end")
        if not held.reached:
            held.release()  # or it would hold the next customer's wait, and nobody would let that go
        return call, held


def _seconds(time_s: float) -> str:
    return "no deadline" if time_s >= ENDLESS_S else f"{float(f'{time_s:.2g}'):g} s"  # grpc rounds up: 60 s are 60.1
