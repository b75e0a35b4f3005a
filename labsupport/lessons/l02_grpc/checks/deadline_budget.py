"""Check exercise 02.4 by calling the learner's Shop while its depot is slow, unavailable or returning errors."""

from __future__ import annotations

import functools
import itertools
import time
from collections.abc import Callable
from typing import Any

from grpc import StatusCode

from labsupport.checks.rpc import Called
from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l02_grpc.checks.grpc_calls import (
    NO_DEADLINE_S,
    PAUSE_KEY,
    Call,
    GrpcStage,
    format_message,
    respond,
    run_server,
    serving,
    start_and_timeout,
    stub_of,
)
from labsupport.lessons.l02_grpc.idl import idl
from labsupport.observe.wiretap import Stop, WireEvent

MAX_TIMEOUT_S = 10.0  # The exercise allows no longer timeout for a call to the depot.
MARGIN_S = 2.0  # A shop may reserve this much time for its own work.
# This allows for scheduling delays. A busy machine may exceed it once, but not `SAMPLES` times in a row.
TOLERANCE_S = 0.15
SAMPLES = 5
BACKOFF_LIMITS_S = [0.05 * 2**number for number in range(6)]  # These limit the first six retry delays.
CUSTOMERS = 10  # With this many customers, random delays are almost certain to include a long one.
OUTAGE = [StatusCode.UNAVAILABLE] * 99  # These faults make every attempt fail.
LONG_OUTAGE = 33  # This many failures exceed the usual limits on the number of attempts.
# Retry policies often include these codes.
TRANSIENT_CODES = [
    StatusCode[name]
    for name in ("DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "ABORTED", "INTERNAL", "UNKNOWN", "CANCELLED")
]
# With this random number, a delay is half its limit, whichever way round the Shop uses the number.
HALF = 0.5
FOURTH_DELAY_S = HALF * BACKOFF_LIMITS_S[3]
MAX_PRICE = 500
SHORT_DEADLINE_S = 5.0  # A purchase with no more time than this may expire before it reaches the Shop.
# The Shop and the check read the deadline at different moments, so their remaining times may differ by this much.
SKEW_S = 0.4
BUSY = "a purchase took seconds although the depot responded at once; the machine may be busy, so run the check again"


def serve_shop(given: Any, tell: Any, check: Any, depot: int) -> None:
    """Serve the learner's Shop in the child process, with the check providing sleep, random and the depot."""
    stub = stub_of("Depot", depot)
    run_server(tell, check, "Shop", given.Shop(stub, check.function("sleep"), check.function("random")))


class ShopStage(GrpcStage):
    """The test cases of exercise 02.4, and the scripted depot that they use."""

    passed = "your Shop propagated deadlines and errors, retried Price with backoff and jitter, and never retried Take"
    service = "Shop"
    gives = ("sleep", "random")

    def begin(self) -> None:
        methods = {name: functools.partial(self.handle_depot_call, name) for name in ("Price", "Take")}
        self.serve(serve_shop, depot=self._open.enter_context(serving("Depot", **methods)))

    def random(self) -> float:
        """Return the next scripted random number. The learner's Shop calls this to compute its jitter."""
        return next(self.random_numbers)

    def sleep(self, seconds: float) -> None:
        """Record a sleep without waiting. A case that needs time to pass blocks the call instead."""
        self.sleeps_s[-1] += seconds

    def handle_depot_call(self, method: str, order: Any, context: Any) -> Any:
        """Handle a call to the depot's Price or Take. The order's item identifies the customer."""
        started_at, call_timeout_s = start_and_timeout(context)
        customer = self.calls[int(order.item)]
        if customer.handler_finished:  # This call is stale, and the next customer's purchase may have started.
            return idl().Receipt()
        remaining_s = customer.deadline - started_at
        fault = next(self.faults[method], 0)
        description = (
            f"{method}({format_message(order)}) (timeout: {_seconds(call_timeout_s)}; customer's remaining time: "
            f"{_seconds(remaining_s)})"
        )
        self.passes(description, method, started_at, call_timeout_s, call_timeout_s - remaining_s, peer="Depot")
        self.sleeps_s.append(0.0)
        self.pauses_s.append(float(dict(context.invocation_metadata())[PAUSE_KEY]))
        return respond(self, "Depot", idl().Receipt(price=self.price if method == "Price" else 0), fault, context)

    def buy(self, timeout_s: float | None, first: float = 0.999, then: float = 0.999, **faults: list[Any]) -> Call:
        """Start a purchase, and return the call in progress.

        Args:
            timeout_s: The customer's timeout, or None for no deadline.
            first: The first random number that the Shop receives.
            then: Every later random number.
            faults: For Price and Take, the faults to inject into their first calls. See `inject_fault`.
        """
        self.story()
        self.price = self.run.random.randrange(5, MAX_PRICE)
        self.random_numbers = itertools.chain([first], itertools.repeat(then))
        self.sleeps_s = [0.0]  # This holds the time slept before each depot call, and after the last one.
        self.pauses_s: list[float] = []  # This holds the real time that passed before each depot call.
        self.has_faults = bool(faults)
        self.faults = {method: iter(faults.get(method, ())) for method in ("Price", "Take")}
        self.wire.show(f"check: a customer starts a purchase (timeout: {_seconds(timeout_s or NO_DEADLINE_S)})")
        for _ in range(SAMPLES):
            call = self.start_call("Buy", idl().Order(item=str(len(self.calls))), timeout_s=timeout_s)
            if not timeout_s or timeout_s > SHORT_DEADLINE_S or self.is_accepted(call):
                return call
            call.handler_finished = True  # If Buy still starts, its calls to the depot are stale.
        self.run.unknown("the purchases expired before they reached your Shop; the machine may be too busy")

    def is_accepted(self, call: Call) -> bool:
        """Wait until Buy has started. Return False if the call expired first, as it can on a busy machine."""
        self.happens(lambda: call.started_at or call.status)
        return bool(call.started_at) or call.status is not StatusCode.DEADLINE_EXCEEDED

    def depot_timeouts(self) -> list[tuple[float, ...]]:
        """Return each depot call's start time, its timeout, and how far that exceeds the customer's remaining time."""
        return self.calls_of("Price") + self.calls_of("Take")

    def depot_call_with(self, value_s: float) -> Called | None:
        """Return the first depot call whose timeout or overrun has this value."""
        return next(
            (event for event in self.events if isinstance(event, Called) and value_s in event.arguments[1:]), None
        )

    def overrun_s(self) -> float:
        """Return the longest time by which a depot call could outlast the customer's deadline."""
        return max((overrun_s for _, _, overrun_s in self.depot_timeouts()), default=0.0)

    def must_respect_deadline(self, misconception: str, overrun_s: float) -> None:
        """Require that no depot call could outlast the customer's deadline by more than the tolerance."""
        self.must(
            overrun_s < TOLERANCE_S,
            misconception=misconception,
            sentence="the timeout of a call to the depot was longer than the customer's remaining time",
            expected="at most the remaining time",
            got=f"{overrun_s:.1f} s more",
            at=self.depot_call_with(self.overrun_s()),
        )

    def must_be_sold(self, call: Call, misconception: str = "") -> None:
        """Require the purchase to return the depot's price after exactly one call to Take."""
        expected = f"price={self.price}, then OK, 1 taken"
        got = f"{self.finish(call)}, {len(self.calls_of('Take'))} taken"
        takes = len(self.calls_of("Take"))
        has_given_up = not takes and bool(self.calls_of("Price")) and call.status is not StatusCode.OK
        retry_requirement = 4 if takes > 1 else 3 if has_given_up else 1
        self.must(
            got == expected,
            misconception=misconception,
            sentence="Buy did not return the price and take exactly one item",
            expected=expected,
            got=got,
            at=call.ending,
            requirement=retry_requirement if self.has_faults else 1,
        )

    @situation("the example without faults: one purchase", requirement=1)
    def example(self) -> None:
        call = self.finish(self.buy(8.0))
        if call.status is not StatusCode.OK and time.monotonic() > call.deadline - MARGIN_S - 1:
            call = self.finish(self.buy(60.0))  # A busy machine may have used up the customer's time.
        self.must_be_sold(call)

    @situation("customers with a long deadline or no deadline", requirement=2)
    def long_or_missing_deadline(self) -> None:
        for timeout_s in (60.0, None):
            call = self.finish(self.buy(timeout_s))
            longest_s = max((call_timeout_s for _, call_timeout_s, _ in self.depot_timeouts()), default=0)
            deadlines_s = [started_at + seconds - call.started_at for started_at, seconds, _ in self.depot_timeouts()]
            earliest_deadline_s = min(deadlines_s, default=0)
            misconceptions = {
                "no_deadline": longest_s >= NO_DEADLINE_S,
                "as_patient_as_its_customer": MAX_TIMEOUT_S < longest_s < (timeout_s or 0) + 1,  # gRPC rounds it up.
            }
            is_correct = earliest_deadline_s > MAX_TIMEOUT_S - MARGIN_S and longest_s < MAX_TIMEOUT_S + 0.01
            got = ", ".join(_seconds(call_timeout_s) for _, call_timeout_s, _ in self.depot_timeouts())
            self.must(
                deadlines_s,
                misconception="",
                sentence="Buy did not call the depot",
                got=call,
                at=call.ending,
                requirement=1,
            )
            self.must(
                is_correct,
                misconception=misconceptions,
                sentence="your Shop called the depot with the wrong timeout",
                expected="about 10 s for each call",
                got=got,
                at=self.depot_call_with(longest_s) if longest_s > MAX_TIMEOUT_S else "-> Depot: ",
            )
            self.must_be_sold(call)

    @situation("a short deadline and a slow depot", requirement=2)
    def short_deadline_and_slow_depot(self) -> None:
        # The second purchase leaves enough time for a busy machine, and the third for a Shop that reserves some.
        for timeout_s, price_s in [(0.9, 0.8), (0.9, 0.6), (2 * MARGIN_S, 0.8)]:
            overruns_s = []
            for _ in range(SAMPLES):
                self.wait_for_handler(self.finish(self.buy(timeout_s, Price=[price_s])))
                if self.reached("Take follows a slow Price", self.calls_of("Take")):
                    overruns_s.append(self.overrun_s())
                    if overruns_s[-1] < TOLERANCE_S:
                        return
            if len(overruns_s) == SAMPLES:
                self.must_respect_deadline(misconception="fresh_full_deadline_per_hop", overrun_s=min(overruns_s))

    @starts_lane()
    @situation("errors from Price that must not be retried", requirement=6)
    def permanent_errors_from_price(self) -> None:
        for code in [StatusCode.NOT_FOUND, *TRANSIENT_CODES]:
            self.must_fail(
                "Price", code, if_retried="retries_every_error", if_unknown="downstream_error_becomes_unknown"
            )

    @situation("a lost response from Take", requirement=4)
    def lost_response_from_take(self) -> None:
        for code in [StatusCode.UNAVAILABLE, *TRANSIENT_CODES]:
            self.must_fail("Take", code, if_retried="retries_a_non_idempotent_call", if_unknown="last_call_unguarded")

    def must_fail(self, method: str, code: StatusCode, if_retried: str, if_unknown: str, retries: int = 0) -> None:
        """Fail a depot call and require Buy to end with the same code.

        Args:
            if_retried: The misconception to report if the call is retried.
            if_unknown: The misconception to report if the customer receives UNKNOWN.
            retries: How often Price is unavailable before that. These calls are not counted.
        """
        faults: dict[str, Any] = {"Price": OUTAGE[:retries], "Take": []}
        faults[method] += [code, code]
        call = self.finish(self.buy(8.0, **faults))
        call_counts = {"Price": len(self.calls_of("Price")) - retries, "Take": len(self.calls_of("Take"))}
        is_correct = call.status is code and call_counts == {"Price": 1, "Take": method == "Take"}
        misconceptions = {
            if_retried: call_counts[method] > 1,
            if_unknown: call.status is StatusCode.UNKNOWN and call.status is not code,
        }
        needless_take = self.last_sent(about="Take(") if method == "Price" else None
        self.must(
            is_correct,
            misconception=misconceptions,
            sentence=f"Buy must stop with {code.name} when {method} fails with that code, but it did not",
            expected=f"Price calls: 1, Take calls: {method == 'Take':d}, status: {code.name}",
            got=f"Price calls: {call_counts['Price']}, Take calls: {call_counts['Take']}, status: {call}",
            at=self.last_sent(about=f"{method}(") if call_counts[method] > 1 else needless_take or call.ending,
            requirement=1 if call.status is code and call_counts[method] == 1 else 6,
        )
        shortfall_s = -min(overrun_s for _, _, overrun_s in self.depot_timeouts())
        self.must(
            shortfall_s < MARGIN_S + SKEW_S,
            misconception="",
            sentence="the timeout of a call to the depot was much shorter than the customer's remaining time",
            expected="the remaining time",
            got=f"{shortfall_s:.1f} s less",
            at="-> Depot: ",
            requirement=2,
        )

    @situation("several customers who call during a short depot outage", requirement=3)
    def short_depot_outage(self) -> None:
        for timeout_s in (60.0, None):
            self.finish(self.buy(timeout_s))
            self.must(
                not any(self.sleeps_s),
                misconception="",
                sentence="your Shop slept although no call had failed",
                expected="no sleep",
                at=self.last_sent(about="sleep("),
            )
        delays: list[list[float]] = []  # For each customer, this holds the delay before each retry.
        # Small and large random numbers alternate, because one short delay must not shorten the later ones.
        for random_numbers in [(0.001, 0.999), (0.999, 0.001)] * (CUSTOMERS // 2):
            call = self.finish(self.buy(60.0, *random_numbers, Price=OUTAGE[: len(BACKOFF_LIMITS_S)]))
            attempt_times = [started_at for started_at, _, _ in self.calls_of("Price")]
            quick = [pause_s < BACKOFF_LIMITS_S[0] for pause_s in self.pauses_s[1 : len(attempt_times)]]
            # A few quick retries are normal if the answer passes random delays to time.sleep.
            misconceptions = {
                "gives_up_at_once": len(attempt_times) == 1,
                "immediate_retries": 2 * sum(quick) > len(attempt_times),
            }
            self.must(
                sum(self.sleeps_s) or delays,
                misconception=misconceptions,
                sentence="Price failed with UNAVAILABLE, and your Shop did not call self.sleep and then retry",
                expected="self.sleep before each retry",
                got=f"attempts: {len(attempt_times)}, no self.sleep, result: {call}",
                at=call.ending,
            )
            # If an earlier purchase succeeded, a failure now points to state that is shared between calls.
            self.must_be_sold(call, misconception="state_shared_between_calls" if delays else "")
            delays.append(self.sleeps_s[1 : 1 + len(BACKOFF_LIMITS_S)])
        longest = [max(each) for each in zip(*delays, strict=True)]
        within_limits = [
            all(wait <= bound * 1.01 for wait, bound in zip(each, BACKOFF_LIMITS_S, strict=True)) for each in delays
        ]
        growing = all(wait > bound / 4 for wait, bound in zip(longest, BACKOFF_LIMITS_S, strict=True))
        has_jitter = any(each != delays[0] for each in delays)
        misconceptions = {
            # Every second customer has the random numbers of the first one, and so should have the same delays.
            "state_shared_between_calls": within_limits[0] and not all(within_limits[::2]),
            "no_jitter": not has_jitter,
            "constant_backoff": longest[-1] < 2 * longest[0],
        }
        self.must(
            has_jitter and growing and all(within_limits),
            misconception=misconceptions,
            sentence=f"the retry delays of {CUSTOMERS} customers do not follow exponential backoff with jitter",
            expected=f"random, up to {', '.join(map(_seconds, BACKOFF_LIMITS_S))}",
            got=f"{'up to' if has_jitter else 'always'} {', '.join(map(_seconds, longest))}",
            at=": sleep(",
        )
        if self.calls_of("random"):  # The delays of a Shop with its own random numbers are not predictable.
            self.must_have_exact_backoff(delays)
        self.must_fail("Price", StatusCode.NOT_FOUND, if_retried="", if_unknown="", retries=2)
        self.must_fail(
            "Take", StatusCode.UNAVAILABLE, if_retried="retries_a_non_idempotent_call", if_unknown="", retries=2
        )

    def must_have_exact_backoff(self, delays: list[list[float]]) -> None:
        """Require delays that start at zero and keep doubling, and retries without a fixed limit."""
        shortest = [min(each) for each in zip(*delays, strict=True)]
        self.must(
            all(wait < bound / 4 for wait, bound in zip(shortest, BACKOFF_LIMITS_S, strict=True)),
            misconception="",
            sentence="the retry delays were never close to zero, although the random numbers were",
            expected="a random time between zero and the limit",
            got=f"at least {', '.join(map(_seconds, shortest))}",
            at=": sleep(",
        )
        expected = [HALF * BACKOFF_LIMITS_S[0] * 2**number for number in range(8)]
        call = self.buy_promptly(HALF, failures=len(expected))
        self.must_be_sold(call)
        waits = self.sleeps_s[1 : 1 + len(expected)]
        self.must(
            all(_is_about(wait, right) for wait, right in zip(waits, expected, strict=True)),
            misconception="",
            sentence=f"every random number was {HALF}, but the retry delays were not half of their limits",
            expected=", ".join(map(_seconds, expected)),
            got=", ".join(map(_seconds, waits)),
            at=": sleep(",
        )
        self.must(
            len(self.calls_of("random")) >= len(expected),
            misconception="",
            sentence="your Shop used one random number for several retry delays",
            expected=f"{len(expected)} random numbers",
            got=len(self.calls_of("random")),
            at=": sleep(",
        )
        longest_s = max(call_timeout_s for _, call_timeout_s, _ in self.depot_timeouts())
        self.must(
            longest_s < MAX_TIMEOUT_S + 0.01,
            misconception="",
            sentence="after a retry, your Shop called the depot with too long a timeout",
            expected="at most 10 s",
            got=_seconds(longest_s),
            at=self.depot_call_with(longest_s),
            requirement=2,
        )
        call = self.buy_promptly(0.0, failures=self.inputs.tell("failures of Price", LONG_OUTAGE))
        if sum(self.sleeps_s) < 1:  # A Shop for which 0 means the longest delay has rightly run out of time.
            self.must_be_sold(call)
        self.inputs.forget("failures of Price")

    def buy_promptly(self, random_number: float, failures: int) -> Call:
        """Complete a purchase during an outage. If the machine keeps using up the Shop's time, give up the check."""
        for _ in range(3):
            call = self.finish(self.buy(60.0, random_number, random_number, Price=[StatusCode.UNAVAILABLE] * failures))
            # A correct Shop cannot have run out of time if its delays still fitted at the end.
            elapsed_s = time.monotonic() - call.started_at
            if call.status is StatusCode.OK or elapsed_s < max(1.0, MAX_TIMEOUT_S - MARGIN_S - sum(self.sleeps_s)):
                return call
        self.run.unknown(BUSY)

    @situation("concurrent customers with different deadlines", requirement=7)
    def concurrent_deadlines(self) -> None:
        urgent_call, held = self.buy_and_hold_sleep(3.0)
        if not held.reached:  # On a busy machine, the deadline can pass before the first sleep.
            urgent_call, held = self.buy_and_hold_sleep(5.0)
        if self.reached("two purchases overlap", held.reached):
            self.must_be_sold(self.finish(self.buy(10.0), sentence="one customer had to wait for another's purchase"))
            self.let_go(held)
            self.finish(urgent_call)
            # A Shop that uses the other customer's deadline overruns by 5 s or more, so 2 s more can be tolerated.
            self.must_respect_deadline(misconception="state_shared_between_calls", overrun_s=self.overrun_s() - 2.0)
        self.must_keep_own_state()

    def must_keep_own_state(self) -> None:
        """Let other customers overtake a purchase before its fourth retry and before its Take."""
        held = self.wire.stop_at(self.after_prices(4, "Price"))
        call = self.buy(60.0, HALF, HALF, Price=OUTAGE[:4])
        self.until(lambda: held.reached, what="your Shop to retry Price", requirement=3)
        self.must_be_sold(self.buy(60.0, HALF, HALF))
        self.story()
        self.price = price = self.price + MAX_PRICE  # No other customer gets this price.
        take = self.wire.stop_at(self.calling("Take"))
        held.release()
        self.until(lambda: take.reached or call.status, what="your Shop to call Take")
        wait = self.sleeps_s[-1 if not take.reached else -2]
        used_random = bool(self.calls_of("random"))
        if not take.reached:
            take.release()
        self.must_be_sold(self.buy(60.0))
        take.release()
        self.finish(call)
        is_correct = str(call) == f"price={price}, then OK" and (not used_random or _is_about(wait, FOURTH_DELAY_S))
        if not is_correct and time.monotonic() - call.started_at > MAX_TIMEOUT_S - MARGIN_S - 1:
            self.run.unknown(BUSY)
        self.must(
            is_correct,
            misconception="state_shared_between_calls",
            sentence="other customers' purchases changed the backoff or the receipt of a purchase in progress",
            expected=f"a fourth delay of {_seconds(FOURTH_DELAY_S)}, and price={price}, then OK",
            got=f"{_seconds(wait)}, and {call}",
            at=call.ending,
        )

    def after_prices(self, count: int, name: str) -> Callable[[WireEvent], bool]:
        """Return a predicate that selects a call to `name` once the purchase has called Price this many times."""
        return lambda event: self.calling(name)(event) and len(self.calls_of("Price")) == count

    @starts_lane()
    @situation("a deadline that passes during a backoff delay", requirement=5)
    def deadline_during_backoff(self) -> None:
        call, held = self.buy_and_hold_sleep(0.25)
        if not held.reached:  # On a busy machine, the deadline can pass before the first sleep.
            call, held = self.buy_and_hold_sleep(2.5)
        if self.reached("the deadline passes during a sleep", held.reached):
            self.until(
                lambda: call.status and time.monotonic() > call.deadline + 0.02, what="the customer's deadline to pass"
            )
            before = len(self.events)
            self.let_go(held)
            self.until(lambda: call.handler_finished or len(self.events) > 50, what="Buy to end")
            later_calls = [event.name for event in self.events[before:] if event.name in ("Price", "Take", "sleep")]
            self.must(
                not later_calls,
                misconception="retries_after_the_budget_is_spent",
                sentence="your Shop called the depot or slept again after the customer's deadline had passed",
                expected="no further calls or sleeps",
                got=later_calls,
                at=self.last_sent(about=f"{later_calls[0]}(") if later_calls else None,
            )
        self.must_not_take_after_deadline()
        self.must_count_delay_against_timeout()

    def must_not_take_after_deadline(self) -> None:
        """Let Price succeed, but only just after the customer's deadline."""
        held = self.wire.stop_at(self.calling("Price"))
        call = self.finish(self.buy(0.5))
        is_held = held.reached  # Otherwise the Shop reserves more time than this, or the machine is busy.
        if is_held:
            self.until(lambda: time.monotonic() > call.deadline + 0.1, what="the customer's deadline to pass")
        held.release()
        if call.started_at:
            self.wait_for_handler(call)
        self.must(
            not (is_held and self.calls_of("Take")),
            misconception="",
            sentence="your Shop called Take after the customer's deadline had passed",
            expected="no further calls",
            at=self.last_sent(about="Take("),
        )

    def must_count_delay_against_timeout(self) -> None:
        """Let the fifth retry delay take real time, and require the later timeouts to be shorter by that time."""
        held = self.wire.stop_at(self.after_prices(5, "sleep"))
        call = self.buy(8.0, Price=OUTAGE[:5])
        self.until(lambda: held.reached or call.status, what="your Shop to sleep", requirement=3)
        super().sleep(min(held.event.arguments[0], BACKOFF_LIMITS_S[4]) if isinstance(held.event, Called) else 0)
        remaining_s = call.deadline - time.monotonic()
        self.story()
        held.release()
        self.finish(call)
        longest_s = max((call_timeout_s for _, call_timeout_s, _ in self.depot_timeouts()), default=0.0)
        self.must(
            longest_s < max(remaining_s, 0.0) + SKEW_S,
            misconception="",
            sentence="after a retry delay, the timeout of a call was longer than the customer's remaining time",
            expected=f"at most {_seconds(remaining_s)}",
            got=_seconds(longest_s),
            at=self.depot_call_with(longest_s),
            requirement=2,
        )

    @situation("a backoff delay that is longer than the remaining time", requirement=5)
    def backoff_longer_than_remaining_time(self) -> None:
        # The seventh delay does not fit in the first budget. The second is for a Shop that reserves time for its own
        # work, and for a busy machine.
        for budget_s in (BACKOFF_LIMITS_S[-1] + 0.1, 4 * BACKOFF_LIMITS_S[-1] + 0.1):
            # The factor of 1.5 accepts an answer that sleeps for exactly the remaining time, by its own clock.
            call, held = self.buy_and_hold_sleep(budget_s, longer_than_s=1.5 * budget_s)
            if self.reached("the delays outgrow the budget", len(self.calls_of("Price")) >= len(BACKOFF_LIMITS_S)):
                break
        expected = f"less than {_seconds(budget_s)}"
        got = _seconds(max(self.calls_of("sleep"), default=(0.0,))[0])
        # This line tells the learner why the remaining time barely changes in the evidence.
        description = "check: the earlier sleeps were simulated and took no real time"
        self.must(
            not held.reached,
            misconception="sleeps_past_the_end",
            sentence="your Shop started a sleep that would end well after the customer's deadline",
            expected=expected,
            got=got,
            evidence=[description],
            at=held.event,
        )
        self.must(
            self.calls_of("Price")[len(OUTAGE) :] or not self.calls_of("Take"),
            misconception="",
            sentence="your Shop called Take although Price had not succeeded",
            at=self.last_sent(about="Take("),
            requirement=1,
        )
        self.must(
            self.calls_of("Take") or self.finish(call).status is not StatusCode.OK,
            misconception="",
            sentence="your Shop ran out of time and took no item, but Buy ended with OK",
            expected="an error status",
            got=call,
            at=call.ending,
        )
        if not self.sleeps_within_remaining_time(spare_s=0.2):
            self.sleeps_within_remaining_time(spare_s=3.0)

    def sleeps_within_remaining_time(self, spare_s: float) -> bool:
        """Delay the sixth failure until the next delay, which fitted when Price was called, no longer fits.

        Return False if the first five attempts took more than `spare_s`, as they can on a busy machine.
        """
        held = self.wire.stop_at(self.after_prices(6, "Price"))
        call = self.buy(BACKOFF_LIMITS_S[-1] + spare_s, Price=OUTAGE[:6])
        self.until(lambda: held.reached or call.status, what="your Shop to retry Price", requirement=3)
        is_in_time = held.reached and call.deadline - time.monotonic() > BACKOFF_LIMITS_S[-1]
        remaining_s = BACKOFF_LIMITS_S[-1] - 1.5 * SKEW_S
        if held.reached:
            super().sleep(max(0.0, call.deadline - remaining_s - time.monotonic()))
        earlier = len(self.calls_of("sleep"))
        held.release()
        self.finish(call)
        longest_s = max(self.calls_of("sleep")[earlier:], default=(0.0,))[0]
        self.must(
            not held.reached or longest_s < remaining_s + SKEW_S,
            misconception="sleeps_past_the_end",
            sentence="your Shop started a sleep that would end after the customer's deadline",
            expected=f"at most {_seconds(remaining_s)}",
            got=_seconds(longest_s),
            at=self.last_sent(about="sleep("),
        )
        return is_in_time

    def buy_and_hold_sleep(self, timeout_s: float, longer_than_s: float = 0.0) -> tuple[Call, Stop]:
        """Start a purchase during an outage, and block the shop's first sleep that exceeds `longer_than_s`."""
        held = self.wire.stop_at(self.calling("sleep", lambda seconds: seconds > longer_than_s))
        call = self.buy(timeout_s, Price=OUTAGE)
        self.until(lambda: held.reached or call.handler_finished, what="Buy to sleep or return")
        if not held.reached:
            held.release()  # Otherwise the stop would block the next customer's sleep forever.
        return call, held


def _is_about(delay_s: float, expected_s: float) -> bool:
    """Return whether a delay has the expected length, apart from rounding."""
    return abs(delay_s - expected_s) < 0.05 * expected_s + 0.006


def _seconds(time_s: float) -> str:
    """Format a duration with two significant digits, because gRPC may round a timeout of 60 s up to 60.1 s."""
    return "no deadline" if time_s >= NO_DEADLINE_S else f"{float(f'{time_s:.2g}'):g} s"
