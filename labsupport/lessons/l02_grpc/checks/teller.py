"""Check the Teller of exercise 02.3 against a bank that loses responses, hangs, is down or raises an exception."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence
from typing import Any

from grpc import StatusCode

from labsupport.checks.rpc import RpcStage, obey
from labsupport.checks.run import production_case, situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l02_grpc.checks.grpc_calls import (
    NO_DEADLINE_S,
    Fault,
    format_message,
    inject_fault,
    respond,
    serving,
    start_and_timeout,
    stub_of,
)
from labsupport.lessons.l02_grpc.idl import idl
from labsupport.observe.child.returned import Returned, capture

SHORT_TIMEOUT_S = 0.3  # Attempts that will get no response use this timeout, to keep the check fast.

# Each entry states whether the bank applies the deposit, which fault it injects, and the text for the evidence.
FAULTS: dict[str, tuple[bool, Fault, str]] = {
    "answer": (True, 0.0, "applied"),
    "lost": (True, StatusCode.UNAVAILABLE, "applied, but the response is lost"),
    "silent": (True, math.inf, "applied, no response"),
    "breaks": (True, StatusCode.UNKNOWN, "applied, then the server failed"),
    "down": (False, StatusCode.UNAVAILABLE, "not applied"),
    "refuse": (False, StatusCode.INVALID_ARGUMENT, "rejected"),
    "late": (True, StatusCode.DEADLINE_EXCEEDED, "applied, but too late"),
}
# After one of these codes, the outcome is unknown, and a Teller may retry or give up.
OTHER_CODES = ("CANCELLED", "NOT_FOUND", "FAILED_PRECONDITION", "ABORTED", "RESOURCE_EXHAUSTED", "INTERNAL")
FAULTS |= {name: (True, StatusCode[name], "applied, then an error was returned") for name in OTHER_CODES}


def use_teller(given: Any, tell: Any, check: Any, port: int, client: str) -> None:
    """Create a Teller in the child process and make the deposits that the check requests."""
    tellers = [given.Teller(stub_of("Bank", port), client)]

    def deposit(account: str, amount: int, attempts: int, timeout_s: float) -> Returned:
        return capture(tellers[-1].deposit(account, amount, attempts=attempts, timeout_s=timeout_s))

    def restart(name: str) -> None:
        tellers.append(given.Teller(stub_of("Bank", port), name))

    def switch_back() -> None:
        tellers.pop()

    obey(tell, check, deposit, restart, switch_back)


class TellerStage(RpcStage):
    """The test cases for the client in exercise 02.3. The check's own bank deduplicates requests correctly."""

    who = "your Teller"

    def begin(self) -> None:
        self.client = f"till-{self.run.random.randrange(100, 999)}"
        self.client_id = ""  # The Teller chooses this ID with its first request, and must keep it.
        self.last_number = 0  # This is the highest request number received so far.
        self.balance = 0
        self.replies: dict[int, int] = {}  # This maps each applied request's number to the balance in its response.
        port = self._open.enter_context(serving("Bank", Deposit=self.handle_deposit))
        self.start(use_teller, path=[idl().directory], port=port, client=self.client)
        self.worker.skip_sleeps()  # A Teller may pause before each of its dozens of retries.

    def handle_deposit(self, request: Any, context: Any) -> Any:
        """Handle a Deposit call, and inject the next scripted fault."""
        if not context.is_active():  # This request is stale, and the next deposit may have started.
            return idl().DepositReply()
        _, call_timeout_s = start_and_timeout(context)
        is_applied, fault, description = FAULTS["refuse" if request.amount <= 0 else next(self.faults, "answer")]
        number = request.number
        order = [request.client, request.account, request.amount]
        action = "has applied the deposit"
        if is_applied and number in self.replies and number <= self.last_number:  # An earlier deposit had this number.
            action = "has ignored the request as a duplicate"
            description = description.replace("applied", "ignored as a duplicate")
        if is_applied and number not in self.replies:
            self.balance += request.amount
            self.replies[number] = self.balance
        timeout = f"timeout={call_timeout_s:g} s" if call_timeout_s < NO_DEADLINE_S else "without a deadline"
        text = f"Deposit({format_message(request)}) {timeout}"
        self.passes(text, "Deposit", number, order, call_timeout_s, peer="Bank")
        # `TimeoutInterceptor` may have extended the real timeout, so the bank enforces the requested one.
        if fault == math.inf and call_timeout_s < NO_DEADLINE_S:
            self.wire.show(f"check: the bank {action}, but does not respond before the deadline")
            inject_fault(call_timeout_s, context)
            fault = StatusCode.DEADLINE_EXCEEDED
        # A call without a deadline already fails the check, so there is no need to delay it.
        fault = fault if call_timeout_s < NO_DEADLINE_S else 0.0
        if not isinstance(fault, StatusCode):
            return respond(self, "Bank", idl().DepositReply(balance=self.replies[number]), fault, context)
        return respond(self, "Bank", None, fault, context, remark=description)

    def describe_call(self, function: str, arguments: Sequence[Any]) -> str:
        if function == "restart":
            return f"Teller(stub, {arguments[0]!r}), as after a restart of the client"
        if function == "switch_back":
            return "the first Teller makes the next deposit"
        return "deposit({!r}, {}, attempts={}, timeout_s={})".format(*arguments)

    def deposit(
        self, *faults: str, sign: int = 1, attempts: int = 8, timeout_s: float = 5.0, to_zero: bool = False
    ) -> tuple[Returned, int]:
        """Have the learner's Teller make a deposit, check its requests, and return its result and its attempt count.

        Args:
            faults: The key in `FAULTS` for each of the first attempts. Later attempts succeed.
            sign: The sign of the amount. The bank rejects a negative amount.
            attempts: The number of attempts that the Teller may make.
            timeout_s: The timeout that the Teller must use for each attempt.
            to_zero: Whether the account is overdrawn by exactly the amount, so that the new balance is zero.
        """
        self.story()
        self.faults = iter(faults)
        last_applied = max(self.replies, default=0)
        amount = sign * self.run.random.randrange(10, 90)
        account = self.run.random.choice(["acc-1", "acc-2"])
        if to_zero:
            self.balance = -amount
        asked = self.attempt("deposit", account, amount, attempts, timeout_s)
        calls = self.calls_of("Deposit")
        if faults[:1] == ("lost",) and len(calls) == 1 < attempts:
            self.must(
                not str(asked.exception()).startswith("_InactiveRpcError"),
                misconception="gives_up_at_once",
                sentence="the bank's response was lost, and `deposit` ended with UNAVAILABLE after one attempt",
                at=self.last_reply,
            )
        outcome = self.value_of(asked, "deposit")
        self.client_id = self.client_id or next((order[0] for _, order, _ in calls), "")
        expected = [self.client_id or self.client, account, amount]
        numbers = [number for number, _, _ in calls]
        first_attempt = next(filter(self.calling("Deposit"), self.events), None)
        last_attempt = self.last_sent(about="Deposit(")
        timeouts_s = [call_timeout_s for _, _, call_timeout_s in calls] or [timeout_s]
        self.must(
            max(timeouts_s) < NO_DEADLINE_S,
            misconception="waits_for_ever",
            sentence="your Teller called Deposit without a deadline",
            expected=f"{timeout_s} s",
            got="none",
            at=last_attempt,
        )
        uses_timeout = all(abs(call_timeout_s - timeout_s) < 0.01 for call_timeout_s in timeouts_s)
        self.must(
            uses_timeout,
            misconception="",
            sentence="an attempt did not use timeout_s",
            expected=timeout_s,
            got=timeouts_s,
            at=last_attempt,
            requirement="timeout",
        )
        wrong_orders = [order for _, order, _ in calls if order != expected]
        self.must(
            not wrong_orders,
            misconception="",
            sentence="your Teller omitted or changed its client ID, or sent the wrong account or amount",
            expected=expected,
            got=wrong_orders,
            at=last_attempt,
            requirement="request",
        )
        misconception = "timeout_taken_as_did_not_happen" if "silent" in faults else "new_request_id_per_retry"
        self.must(
            len(set(numbers)) < 2,
            misconception=misconception,
            sentence="your Teller retried one deposit with different numbers, so the bank saw several deposits",
            expected="the same number in each attempt",
            got=numbers,
            at=last_attempt,
            requirement="same number",
        )
        next_number = self.last_number + 1
        first = min(numbers, default=next_number)
        self.last_number = max(numbers, default=self.last_number)
        self.must(
            first > 0 or last_applied,
            misconception="",
            sentence=f"your Teller gave its first deposit the number {first}, but a client's numbers start at 1",
            at=last_attempt,
            requirement=6,
        )
        self.must(
            first > last_applied,
            misconception="one_number_for_two_deposits",
            sentence="a new deposit reused an earlier number, so the bank cannot distinguish it from a duplicate",
            expected=f"a number higher than {last_applied}",
            got=numbers,
            at=first_attempt,
        )
        self.must(
            first <= next_number or next_number == 1,  # A Teller may continue from a number that it has saved.
            misconception="",
            sentence="your Teller skipped a request number",
            expected=next_number,
            got=first,
            at=last_attempt,
            requirement=6,
        )
        self.must(
            len(calls) <= attempts,
            misconception="",
            sentence="your Teller made too many attempts",
            expected=f"at most {attempts} attempts",
            got=len(calls),
            at=last_attempt,
            requirement=7,
        )
        return outcome, len(calls)

    def must_be_done(self, *faults: str, **options: Any) -> None:
        """Make a deposit that eventually gets a response, and require the Teller to report it as done."""
        outcome, attempts = self.deposit(*faults, **options)
        misconceptions = {
            "timeout_taken_as_did_not_happen": "silent" in faults and outcome.value == ["refused", None],
            "gives_up_at_once": "lost" in faults and attempts == 1,
        }
        expected = ["done", self.balance]
        self.must(
            outcome.value == expected,
            misconception=misconceptions,
            sentence=(
                f"your Teller did not report the deposit as done with the right balance (attempts made: {attempts})"
            ),
            expected=tuple(expected),
            got=outcome,
            at=self.last_reply,
            requirement=7 if faults and attempts <= len(faults) else "done",
        )

    @starts_lane()
    @situation("a Teller makes two deposits without faults", requirement="done")
    def deposits_without_faults(self) -> None:
        self.must_be_done()
        self.must_be_done()

    @situation("deposits that succeed immediately or after retries", requirement=7)
    def success_with_and_without_retries(self) -> None:
        self.must_be_done()
        self.must_be_done("lost")
        self.must_be_done("down", "lost", attempts=3, timeout_s=60.0)
        self.must_be_done("silent", attempts=20, timeout_s=SHORT_TIMEOUT_S)

    @situation("a deposit that the bank rejects", requirement=8)
    def rejected_deposit(self) -> None:
        outcome, attempts = self.deposit(sign=-1)
        self.must(
            attempts <= 1,
            misconception="retries_a_refusal",
            sentence="your Teller retried after INVALID_ARGUMENT",
            expected="1 attempt",
            got=attempts,
            at=self.last_sent(about="Deposit("),
        )
        self.must(
            outcome.value == ["refused", None],
            misconception="",
            sentence="your Teller did not report a rejected deposit as refused",
            expected=("refused", None),
            got=outcome,
            at=self.last_reply,
        )
        self.must_be_done()

    @situation("a deposit whose attempts all fail without a response", requirement=8)
    def all_attempts_unanswered(self) -> None:
        for faults in (("down", "silent"), ("silent", "down")):
            outcome, _ = self.deposit(*faults, attempts=2, timeout_s=SHORT_TIMEOUT_S)
            misconceptions = {"timeout_taken_as_did_not_happen": outcome.value == ["refused", None]}
            self.must(
                outcome.value == ["unknown", None],
                misconception=misconceptions,
                sentence="no attempt received a response, but your Teller did not report the outcome as unknown",
                expected=("unknown", None),
                got=outcome,
                at=self.last_reply,
            )

    @situation("a bank that fails after it has applied the deposit", requirement=8)
    def failure_after_applying(self) -> None:
        for fault in ("breaks", *OTHER_CODES):
            outcome, _ = self.deposit(fault)
            self.must(
                outcome.value in (["done", self.balance], ["unknown", None]),
                misconception={"every_error_taken_for_a_refusal": outcome.value == ["refused", None]},
                sentence=(
                    f"the bank applied the deposit and then failed with {str(FAULTS[fault][1]).partition('.')[2]}, "
                    "and your Teller reported the wrong outcome"
                ),
                expected="unknown, or done after a retry",
                got=outcome,
                at=self.last_reply,
            )
        self.try_fault_sequences()

    def try_fault_sequences(self) -> None:
        """End every short sequence of retryable errors with a success, and with the last attempt."""
        sequences = [faults for length in (1, 2) for faults in itertools.product(("lost", "late"), repeat=length)]
        for faults in self.run.random.sample(sequences, len(sequences)):
            self.inputs.tell("faults", faults)
            self.must_be_done(*faults, attempts=len(faults) + 1)
            self.must_end_as("unknown", *faults, attempts=len(faults))
        self.inputs.forget("faults")
        self.must_end_as("refused", "down", "refuse", attempts=3)
        self.must_be_done(attempts=1, to_zero=True)

    def must_end_as(self, result: str, *faults: str, attempts: int) -> None:
        """Require a deposit to make one attempt for each of the faults, and then to return `result`."""
        outcome, made = self.deposit(*faults, attempts=attempts)
        self.must(
            made == len(faults),
            misconception="",
            sentence=f"your Teller made {made} attempts, although `attempts` was {attempts}",
            expected=len(faults),
            got=made,
            at=": Deposit(",
            requirement=7,
        )
        self.must(
            outcome.value == [result, None],
            misconception="",
            sentence=f"your Teller did not report the outcome as {result}",
            expected=(result, None),
            got=outcome,
            at=self.last_reply,
            requirement=8,
        )

    @situation("a second client with another name", requirement="request")
    def second_client(self) -> None:
        client_id, _ = self.first_request_of(f"{self.client}-b")
        self.must(
            client_id != self.client_id,
            misconception="",
            sentence="two Tellers with different names sent the same client ID, so the bank would mix up their numbers",
            expected="a different ID for each client",
            got=client_id,
            at=": Deposit(",
        )
        # Tellers that share a counter or a client ID now send a wrong request.
        self.ask("switch_back")
        self.must_be_done()

    @production_case("the client restarts under the same name")
    def client_restarts(self) -> None:
        self.must_be_done()
        client_id, number = self.first_request_of(self.client)
        self.must(
            client_id != self.client_id or number > self.last_number,
            misconception="request_id_reused_after_restart",
            sentence="after a restart, a new deposit reused an earlier idempotency key, so the bank did not apply it",
            expected=f"a new client ID, or a number higher than {self.last_number}",
            got=f"client {client_id!r}, number {number}",
            at=": Deposit(",
        )

    def first_request_of(self, name: str) -> tuple[str, int]:
        """Replace the Teller with a new one, and return the client ID and the number of its first deposit."""
        self.ask("restart", name)
        self.faults = iter(())
        earlier = len(self.calls_of("Deposit"))
        self.ask("deposit", "acc-2", 500, 8, 5.0)
        calls = self.calls_of("Deposit")[earlier:]
        self.must(calls, misconception="", sentence="a new Teller did not send its first deposit", at=self.last_reply)
        number, (client_id, _, _), _ = calls[-1]
        return client_id, number
