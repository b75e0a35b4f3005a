"""The client's half of the check of 02.3: a bank of ours loses replies, is silent, down, or fails after the work."""

from __future__ import annotations

import math
from typing import Any

from grpc import StatusCode

from labsupport.checks.rpc import RpcStage, obey
from labsupport.checks.run import situation
from labsupport.lessons.l02_grpc.grpc_calls import ENDLESS_S, Fate, limit_of, meet, serving, stub_of
from labsupport.lessons.l02_grpc.idl import idl

QUICK_S = 0.3  # the time limit of an attempt that gets no reply

# Whether the deposit is made, what comes of the call, and how that is told.
FATES: dict[str, tuple[bool, Fate, str]] = {
    "answer": (True, 0.0, "done, and the reply is sent"),
    "lost": (True, StatusCode.UNAVAILABLE, "done, and the reply is lost: UNAVAILABLE"),
    "silent": (True, math.inf, "done, and no reply comes"),
    "breaks": (True, StatusCode.UNKNOWN, "done, and then an exception: UNKNOWN"),
    "down": (False, StatusCode.UNAVAILABLE, "not done: UNAVAILABLE"),
    "refuse": (False, StatusCode.INVALID_ARGUMENT, "not done: INVALID_ARGUMENT"),
}


def use_teller(given: Any, tell: Any, check: Any, port: int, client: str) -> None:
    """In the child: one Teller, which makes the deposits that the check asks for."""
    teller = given.Teller(stub_of("Bank", port), client)

    def deposit(account: str, amount: int, attempts: int, timeout_s: float) -> Any:
        return teller.deposit(account, amount, attempts=attempts, timeout_s=timeout_s)

    obey(tell, check, deposit)


class TellerStage(RpcStage):
    """The situations of the client's half. Our bank recognises copies, as a bank should."""

    def begin(self) -> None:
        self.client = f"till-{self.run.random.randrange(100, 999)}"
        self.last = 0  # number that has come
        self.balance, self.replies = 0, dict[int, int]()
        port = self._open.enter_context(serving("Bank", Deposit=self.serve))
        self.start(use_teller, path=[idl().directory], port=port, client=self.client)

    def serve(self, request: Any, context: Any) -> Any:
        """Our bank's Deposit."""
        if not context.is_active():  # it comes late, and the next deposit may be under way
            return idl().DepositReply()
        _, limit_s = limit_of(context)
        made, fate, told = FATES["refuse" if request.amount <= 0 else next(self.fates, "answer")]
        number, order = request.number, [request.client, request.account, request.amount]
        if made and number not in self.replies:
            self.balance += request.amount
            self.replies[number] = self.balance
        self.passes(f"calls Deposit, number {number}, {order}: {told}", "Deposit", number, order, limit_s)
        if fate == math.inf and limit_s < ENDLESS_S:  # it may last longer than was said, see `Limits`
            meet(limit_s, context)
            fate = StatusCode.DEADLINE_EXCEEDED
        meet(fate if limit_s < ENDLESS_S else 0.0, context)  # who sets no limit has shown that, and need not wait
        return idl().DepositReply(balance=self.replies[number])

    def deposit(self, *fates: str, sign: int = 1, attempts: int = 8, timeout_s: float = 5.0) -> tuple[Any, int]:
        """Let the learner's Teller make a deposit; what it returned, and after how many attempts."""
        self.story()
        self.fates, known = iter(fates), max(self.replies, default=0)
        wanted = [self.client, "acc-1", sign * self.run.random.randrange(10, 90)]
        outcome = self.ask("deposit", *wanted[1:], attempts, timeout_s)
        calls = self.calls_of("Deposit")
        numbers = [number for number, _, _ in calls]
        limits_s, said = [limit_s for _, _, limit_s in calls] or [timeout_s], "a call was made without a deadline"
        self.must(max(limits_s) < ENDLESS_S, "waits_for_ever", said, f"{timeout_s} s", "none")
        same, said = all(abs(limit_s - timeout_s) < 0.01 for limit_s in limits_s), "an attempt had another time limit"
        self.must(same, "", said, timeout_s, limits_s)
        other = [order for _, order, _ in calls if order != wanted]
        self.must(not other, "", "the bank was asked for another deposit", wanted, other)
        name = "timeout_taken_as_did_not_happen" if "silent" in fates else "new_request_id_per_retry"
        said = "one deposit came under several numbers, and the bank took it for several deposits"
        self.must(len(set(numbers)) < 2, name, said, "the same number in each attempt", numbers)
        said = "a deposit has a number that another one had before, so the bank takes it for a copy"
        following = self.last + 1
        first, self.last = min(numbers, default=following), max(numbers, default=self.last)
        self.must(first > known, "one_number_for_two_deposits", said, f"more than {known}", numbers)
        self.must(first <= following, "", "a client numbers its deposits 1, 2, 3, …", following, first)
        self.must(len(calls) <= attempts, "", "it was tried too often", f"{attempts} attempts", len(calls))
        return outcome, len(calls)

    def must_be_done(self, *fates: str, **patience: Any) -> None:
        """A deposit of which a reply comes in the end."""
        outcome, attempts = self.deposit(*fates, **patience)
        names = {
            "timeout_taken_as_did_not_happen": "silent" in fates and outcome == ["refused", None],
            "gives_up_at_once": "lost" in fates and attempts == 1,
        }
        wanted, said = ["done", self.balance], f"your Teller's result is not what the bank knows; attempts: {attempts}"
        self.must(outcome == wanted, names, said, wanted, outcome)

    @situation("a client whose deposits go well, or get no reply at first")
    def tries_until_it_knows(self) -> None:
        self.must_be_done()
        self.must_be_done("lost")
        self.must_be_done("down", "lost", attempts=3, timeout_s=60.0)
        self.must_be_done("silent", attempts=20, timeout_s=QUICK_S)

    @situation("a client whose deposit is refused")
    def takes_no_for_an_answer(self) -> None:
        outcome, attempts = self.deposit(sign=-1)
        self.must(attempts <= 1, "retries_a_refusal", "a refused deposit was tried again", "1 attempt", attempts)
        self.must(outcome == ["refused", None], "", "the bank had refused it", ["refused", None], outcome)
        self.must_be_done()

    @situation("a client whose attempts all get no reply")
    def admits_that_it_does_not_know(self) -> None:
        for fates in (("down", "silent"), ("silent", "down")):
            outcome, _ = self.deposit(*fates, attempts=2, timeout_s=QUICK_S)
            names = {"timeout_taken_as_did_not_happen": outcome == ["refused", None]}
            said = "the bank had made the deposit, and the client had no reply"
            self.must(outcome == ["unknown", None], names, said, ["unknown", None], outcome)

    @situation("a client whose bank fails after the work")
    def takes_no_accident_for_an_answer(self) -> None:
        outcome, _ = self.deposit("breaks")
        known = outcome in (["done", self.balance], ["unknown", None])
        said = "the bank had made the deposit when an exception ended its method"
        self.must(known, "every_error_taken_for_a_refusal", said, "unknown, or another attempt", outcome)
