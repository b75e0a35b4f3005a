"""Check the Bank of exercise 02.3 with immediate, delayed and concurrent duplicates. `teller` checks the client."""

from __future__ import annotations

import contextlib
import functools
import gc
import itertools
import sys
import threading
import time
import tracemalloc
from collections.abc import Iterator
from types import FrameType
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l02_grpc.checks.grpc_calls import Call, GrpcStage, format_message, run_server
from labsupport.lessons.l02_grpc.checks.teller import TellerStage
from labsupport.lessons.l02_grpc.idl import idl
from labsupport.observe.wiretap import Stop

BATCH_ACCOUNT = "many"  # A request for this account stands for as many deposits as its amount specifies.
LOCKSTEP_ACCOUNT = "lockstep"  # Two requests for this account start together, and take turns after each line.
LOCKSTEP_LINE_S = 0.002
MAX_LOCKSTEP_FACTOR = 20
LOCKSTEP_WAIT_S = 5.0
OTHER_CLIENTS = 300  # This many other clients make a deposit between a request and its duplicate.
IDLE_DAYS = 2  # That duplicate is this late, because requirement 5 lets no stored response expire.
# Names that differ only in a suffix or in case expose a key that is truncated, normalized or joined to the number.
SIMILAR_CLIENTS = ("desk/1", "desk/11", "Desk/1")
ACCOUNTS = ("giro", "savings", "travel")
ROUND_STEPS = 5
DEPOSITS_BETWEEN_DUPLICATES = 300
RETRYABLE = (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED)
WARM_UP_SIZE = 500  # These deposits cause a bank's one-time allocations.
BATCH_SIZE = 3_000  # The memory test measures this many deposits.
MAX_MEASUREMENTS = 5  # A table with a limit grows until it is full, so growth counts only if it lasts this long.
BATCH_LIMIT_S = 1.0  # A batch ends after this time, in case the bank is slow.
# A bank that makes fewer deposits than this in a batch waits on purpose, so more batches would take too long.
MIN_BATCH_SIZE = 200
MAX_BATCHES = 10
MIN_MEASURED_DEPOSITS = 1_500  # The growth of a table with fewer entries can hide in `MEMORY_NOISE_BYTES`.
RACE_WINDOW_S = 0.3  # A duplicate that is not blocked by a lock reaches the ledger within this time.
MAX_BYTES_PER_DEPOSIT = 8  # Memory must grow by less per deposit, because a mere reference takes this much.
MEMORY_NOISE_BYTES = 32 * 1024  # This much growth is ignored, because gRPC and the check allocate in the same process.


def kept_bytes() -> int:
    """Return the size of the objects that this process has created since the first call, and still holds.

    The resident size would not do, because the system can reclaim pages while a table grows.
    """
    if not tracemalloc.is_tracing():
        tracemalloc.start()
        return 0
    gc.collect()
    size, _ = tracemalloc.get_traced_memory()
    return size


def serve_bank(given: Any, tell: Any, check: Any) -> None:
    """Serve the learner's Bank in the child process, with the check providing the ledger."""
    import greeter_pb2

    both_started = threading.Barrier(2)
    new_clients = itertools.count()

    def take_turns(lines: Iterator[int], frame: FrameType, event: str, argument: object) -> Any:
        """Let the other thread run before each line of the learner's code, to expose a race between two lines."""
        if frame.f_globals is not getattr(given.Bank.Deposit, "__globals__", None):
            return None
        # The pause grows, so that a thread that has waited for a lock overtakes the one that has released it.
        time.sleep(LOCKSTEP_LINE_S * min(next(lines), MAX_LOCKSTEP_FACTOR))
        return functools.partial(take_turns, lines)

    class Ledger:
        def add(self, account: str, amount: int) -> int:
            return amount if account == BATCH_ACCOUNT else check.function("add")(account, amount)

    class Bank(given.Bank):
        def Deposit(self, request: Any, context: Any) -> Any:
            """Expand a request for BATCH_ACCOUNT into a batch of deposits, and respond with how many were made."""
            if request.account == LOCKSTEP_ACCOUNT:
                with contextlib.suppress(threading.BrokenBarrierError):
                    both_started.wait(LOCKSTEP_WAIT_S)
                tracer = sys.gettrace()
                sys.settrace(functools.partial(take_turns, itertools.count(1)))
                try:
                    return super().Deposit(request, context)
                finally:
                    sys.settrace(tracer)
            if request.account != BATCH_ACCOUNT:
                return super().Deposit(request, context)
            tracer = sys.gettrace()
            sys.settrace(None)  # Recording the lines of a deposit takes far longer than making it.
            try:
                return self._deposit_batch(request, context)
            finally:
                sys.settrace(tracer)

        def _deposit_batch(self, request: Any, context: Any) -> Any:
            deadline = time.monotonic() + BATCH_LIMIT_S
            count = 0
            while count < request.amount and (not count or time.monotonic() < deadline):
                if request.client:
                    client = request.client
                    number = request.number + count
                else:  # Without a client ID, each deposit of the batch comes from a new client.
                    client = f"c-{next(new_clients)}"
                    number = 1
                count += 1
                deposit = greeter_pb2.DepositRequest(client=client, number=number, account=BATCH_ACCOUNT, amount=number)
                super().Deposit(deposit, context)
            return greeter_pb2.DepositReply(balance=count)

    check.offer({"kept_bytes": kept_bytes, "stop_counting": tracemalloc.stop})
    run_server(tell, check, "Bank", Bank(Ledger()))


class BankStage(GrpcStage):
    """The test cases for the server in exercise 02.3."""

    passed = "your Bank applied every deposit once, and your Teller retried and reported each outcome correctly"
    further = (TellerStage,)
    service = "Bank"
    gives = ("add",)
    party = "ledger"
    who = "your Bank"

    def begin(self) -> None:
        self.balances: dict[str, int] = {}
        self.numbers = iter(self.run.random.sample(range(10, 99), 40))
        self.serve(serve_bank)

    def add(self, account: str, amount: int) -> int:
        """Apply a deposit to the ledger and return the new balance."""
        self.balances[account] = self.balances.get(account, 0) + amount
        return self.balances[account]

    def request(self, client: str = "", number: int = 1, account: str = "", amount: int | None = None) -> Any:
        """Return a deposit request, by default from a new client and for a new account."""
        client = client or f"till-{next(self.numbers)}"
        account = account or f"acc-{next(self.numbers)}"
        amount = self.run.random.randrange(10, 90) if amount is None else amount
        return idl().DepositRequest(client=client, number=number, account=account, amount=amount)

    def send(self, request: Any) -> tuple[Call, list[Any]]:
        """Send a request and return the finished call and the ledger entries that it caused."""
        before = len(self.calls_of("add"))
        call = self.call("Deposit", request)
        return call, [(account, amount) for account, amount in self.calls_of("add")[before:] if amount != 0]

    def deposit(self, request: Any, misconception: str = "", description: str = "a deposit") -> Call:
        """Send a new deposit and require it to be applied once."""
        call, entries = self.send(request)
        expected = [(request.account, request.amount)]
        is_correct = entries == expected and call.status is StatusCode.OK
        self.must(
            is_correct,
            misconception=misconception,
            sentence=f"{description} was not applied once and acknowledged",
            expected=f"{expected} in the ledger, OK",
            got=f"{entries}, {call}",
            at=call.ending,
            requirement=2,
        )
        self.must(
            call.replies[0].balance == self.balances[request.account],
            misconception="",
            sentence="the response does not contain the new balance",
            expected=self.balances[request.account],
            got=call,
            at=call.ending,
            requirement=2,
        )
        return call

    def send_duplicate(
        self,
        request: Any,
        first: Call,
        misconception: str = "runs_every_copy",
        description: str = "a duplicate request",
    ) -> None:
        """Send a duplicate and require it to get the original response without changing the ledger."""
        call, entries = self.send(request)
        self.must(
            not entries,
            misconception=misconception,
            sentence=f"{description} was applied again",
            expected="no change to the ledger",
            got=f"{entries}, {call}",
            at=self.last_sent(about="add("),
            requirement=3,
        )
        self.must_match_original(
            call, first, sentence=f"{description} did not receive the same response as the original"
        )

    def must_match_original(self, duplicate: Call, first: Call, sentence: str) -> None:
        """Require the duplicate to succeed with the same response as the original."""
        same = duplicate.status is StatusCode.OK and duplicate.replies == first.replies
        self.must(
            same,
            misconception="remembers_the_id_but_not_the_reply",
            sentence=sentence,
            expected=", ".join(map(format_message, first.replies)),
            got=duplicate,
            at=duplicate.ending,
        )

    def send_late_duplicate(self, request: Any, first: Call, after: int) -> None:
        """Repeat an older request after deposit `after`, and require that it is not applied again.

        The bank may return an error or the response of the original call, `first`, but not that of another deposit.
        """
        call, entries = self.send(request)
        prefix = f"a duplicate of deposit {request.number} arrived after deposit {after} and"
        self.must(
            not entries,
            misconception="late_duplicate_runs_again",
            sentence=f"{prefix} was applied again",
            expected="no change to the ledger",
            got="another deposit",
            at=self.last_sent(about="add("),
            requirement=4,
        )
        is_acceptable = call.status is not StatusCode.OK or call.replies == first.replies
        self.must(
            is_acceptable,
            misconception="older_copy_gets_the_last_reply",
            sentence=f"{prefix} received the wrong response",
            expected="an error status",
            got=call,
            at=call.ending,
        )

    def send_overtaken_deposit(self, request: Any, after: int) -> None:
        """Send a deposit for the first time after deposit `after`. The bank may reject it, or apply it once."""
        call, entries = self.send(request)
        if call.status is StatusCode.OK:
            is_applied = entries == [(request.account, request.amount)]
            is_truthful = is_applied and call.replies[0].balance == self.balances[request.account]
        else:
            is_truthful = not entries
        self.must(
            is_truthful,
            misconception="",
            sentence=f"deposit {request.number} first arrived after deposit {after}, and received the wrong response",
            expected="an error status and no change to the ledger, or one deposit and the new balance",
            got=f"{entries}, {call}",
            at=call.ending,
            requirement=4,
        )
        if entries:
            self.send_late_duplicate(request, call, after)

    @situation("the example without faults: deposits of 10 and 5", requirement=2)
    def example(self) -> None:
        self.deposit(self.request("teller", number=1, account="ann", amount=10))
        self.deposit(self.request("teller", number=2, account="ann", amount=5))

    @situation("a duplicate request, and new deposits that resemble duplicates", requirement=2)
    def duplicates_and_similar_deposits(self) -> None:
        request = self.request()
        first = self.deposit(request, misconception="forgets_who_asked", description="a second client's first deposit")
        self.send_duplicate(request, first)
        second = self.request(request.client, 2, request.account, request.amount)
        last = self.deposit(
            second, misconception="dedupe_by_payload", description="a second deposit of the same amount"
        )
        self.send_duplicate(second, last)
        other = self.request(account=request.account, amount=request.amount)
        self.deposit(other, misconception="forgets_who_asked", description="another client's first deposit")
        self.send_duplicate(
            second,
            last,
            misconception="forgets_too_early",
            description="a duplicate that arrived after another client's deposit",
        )

    @situation("a delayed duplicate of an older deposit", requirement=4)
    def delayed_duplicate(self) -> None:
        old = self.request()
        first = self.deposit(old)
        new = self.request(old.client, 2, old.account)
        last = self.deposit(new)
        self.send_late_duplicate(old, first, after=2)
        self.send_duplicate(new, last)
        self.send_duplicate_much_later(new, last)
        deposits = self.deposit_many(DEPOSITS_BETWEEN_DUPLICATES, old.client, first_number=3)
        self.send_late_duplicate(old, first, after=2 + deposits)
        self.skip_a_number(self.request(old.client, 4 + deposits, old.account))
        self.interleave_similar_clients()

    def skip_a_number(self, request: Any) -> None:
        """Require a deposit to be applied although the client's previous one never arrived."""
        self.wire.note(f"check: deposit {request.number - 1} is lost in the network, and the client gives up on it")
        self.deposit(
            request,
            misconception="gap_taken_for_a_mistake",
            description=f"deposit {request.number}, which followed a gap in the numbers,",
        )

    @situation("a client that cancels a deposit in progress and retries it", requirement=3)
    def retry_after_cancellation(self) -> None:
        request = self.request()
        first, held = self.hold_deposit(request)
        self.cancel_call(first)
        self.let_go(held)
        self.wait_for_handler(first)
        first.replies = [idl().DepositReply(balance=request.amount)]  # This is the response that the client missed.
        self.send_duplicate(request, first, misconception="forgets_too_early", description="a retry of a canceled call")

    def send_duplicate_much_later(self, request: Any, first: Call) -> None:
        """Repeat a client's latest request after days, and after many other clients' deposits."""
        self.wire.note(f"check: advances your Bank's clock by {IDLE_DAYS} days")
        self.worker.advance(IDLE_DAYS * 24 * 3600)
        others = self.deposit_many(OTHER_CLIENTS)
        self.wire.note(f"check: {self.inputs.tell('other clients', others)} other clients have each made a deposit")
        self.send_duplicate(
            request,
            first,
            misconception="forgets_too_early",
            description=f"a duplicate that arrived after {IDLE_DAYS} days and {others} other clients' deposits",
        )

    def deposit_many(self, wanted: int, client: str = "", first_number: int = 1) -> int:
        """Make `wanted` deposits of one client, or each of a new client. Return how many the bank had the time for."""
        made = 0
        limit_s = self.worker.worked_s + BATCH_LIMIT_S
        for _ in range(MAX_BATCHES):  # On a busy machine, a batch ends before it has had its processor time.
            request = idl().DepositRequest(
                client=client, number=first_number + made, account=BATCH_ACCOUNT, amount=wanted - made
            )
            count = self.deposit_batch(request)
            made += count
            if made >= wanted or count < MIN_BATCH_SIZE or self.worker.worked_s > limit_s:
                break
        return made

    def deposit_batch(self, request: Any) -> int:
        """Send a request for `BATCH_ACCOUNT`, and return how many deposits were made."""
        batch = self.call("Deposit", request)
        self.must(
            batch.replies,
            misconception="",
            sentence="a deposit failed during a long series of valid deposits",
            expected="OK",
            got=batch,
            at=batch.ending,
            requirement=2,
        )
        return batch.replies[0].balance

    @starts_lane()
    @situation("invalid amounts, and a gap in the request numbers", requirement=1)
    def invalid_amounts_and_number_gap(self) -> None:
        request = self.request(amount=1)
        first = self.deposit(request)
        for number, amount in ((2, 0), (2, 0), (3, -request.amount)):  # A rejected request can be duplicated too.
            self.must_refuse(self.request(request.client, number, request.account, amount))
        # A bank may count a rejected request as the client's latest, so the duplicate may now fail.
        self.send_late_duplicate(request, first, after=3)
        self.skip_a_number(self.request(request.client, 5, request.account))

    def must_refuse(self, request: Any) -> None:
        """Send a request with an invalid amount, and require it to be rejected."""
        refused, entries = self.send(request)
        fault = "was applied to the ledger" if entries else "was not rejected correctly"
        self.must(
            refused.status is StatusCode.INVALID_ARGUMENT and not entries,
            misconception="",
            sentence=f"a deposit of {request.amount} {fault}",
            expected="INVALID_ARGUMENT and no change to the ledger",
            got=f"{refused}, and {entries} in the ledger" if entries else refused,
            at=self.last_sent(about="add(") if entries else refused.ending,
            requirement=1,
        )

    @situation("a duplicate that arrives while the original is running", requirement=3)
    def concurrent_duplicate(self) -> None:
        request = self.request()
        first, held = self.hold_deposit(request)
        duplicate = self.start_call("Deposit", request)
        self.until(lambda: duplicate.started_at, what="the duplicate to reach your Bank")
        self.happens(lambda: len(self.calls_of("add")) > 1 or duplicate.status, RACE_WINDOW_S)
        self.let_go(held)
        self.finish(first)
        self.finish(duplicate)
        self.must(
            len(self.calls_of("add")) == 1,
            misconception="two_copies_at_once",
            sentence="a deposit and its duplicate ran concurrently, and both were applied",
            expected="1 ledger entry",
            got=len(self.calls_of("add")),
            at=self.last_sent(about="add("),
        )
        # The duplicate may fail with one of these codes, because they make the client retry.
        if duplicate.status not in RETRYABLE:
            self.must_match_original(
                duplicate, first, sentence="a deposit and its concurrent duplicate received different responses"
            )
        self.send_duplicate(request, first)
        self.race_with_other_requests(self.request(request.client, 2))
        self.overtake_abandoned_deposit(self.request(request.client, 3), self.request(request.client, 4))
        self.story()
        request = self.request(account=LOCKSTEP_ACCOUNT)
        self.wire.note("check: the next two calls start together, and take turns after each line")
        calls = [self.start_call("Deposit", request) for _ in range(2)]
        self.must_apply_once(request, calls, if_repeated="two_copies_at_once")

    def hold_deposit(self, request: Any) -> tuple[Call, Stop]:
        """Start a deposit, and block it in the ledger."""
        held = self.wire.stop_at(self.calling("add"))
        call = self.start_call("Deposit", request)
        self.until(lambda: held.reached, what="your Bank to call ledger.add", requirement=2)
        return call, held

    def start_beside(self, request: Any) -> Call:
        """Start a call while another is blocked, and give it the time to finish, unless the bank makes it wait."""
        call = self.start_call("Deposit", request)
        self.until(lambda: call.started_at, what="the request to reach your Bank")
        self.within(RACE_WINDOW_S / 2, lambda: call.status)
        return call

    def race_with_other_requests(self, request: Any) -> None:
        """While a client's second deposit is in progress, send another client's deposit and two duplicates."""
        self.story()
        first, held = self.hold_deposit(request)
        other = self.request()
        other_call = self.start_beside(other)
        duplicates = [self.start_beside(request) for _ in range(2)]
        held.release()
        self.must_apply_once(request, [first, *duplicates], if_repeated="two_copies_at_once")
        self.must_apply_once(other, [other_call])

    def overtake_abandoned_deposit(self, abandoned: Any, following: Any) -> None:
        """Send a client's next deposit while the bank is still applying one that the client has given up on."""
        self.story()
        first, held = self.hold_deposit(abandoned)
        self.cancel_call(first)
        call = self.start_beside(following)
        held.release()
        self.wait_for_handler(first)
        self.must_apply_once(following, [self.finish(call), self.call("Deposit", following)])

    def must_apply_once(self, request: Any, calls: list[Call], if_repeated: str = "") -> None:
        """Require that these calls, which all send `request` for a new account, apply it once and get its response.

        `if_repeated` is the misconception of a bank that applies it more than once.
        """
        calls = [call for call in calls if self.finish(call).status not in RETRYABLE]
        if not calls:
            calls = [self.call("Deposit", request)]
        entries = [entry for entry in self.calls_of("add") if entry == (request.account, request.amount)]
        self.must(
            len(entries) == 1,
            misconception=if_repeated if entries else "",
            sentence=f"deposit {request.number} of {request.client} overlapped other calls, and was not applied once",
            expected="1 ledger entry",
            got=len(entries),
            at=self.last_sent(about="add("),
            requirement=3 if entries else 2,
        )
        for call in calls:
            self.must(
                call.status is StatusCode.OK and call.replies[0].balance == request.amount,
                misconception="",
                sentence=f"deposit {request.number} of {request.client} overlapped other calls, and got a wrong reply",
                expected=f"balance={request.amount}",
                got=call,
                at=call.ending,
            )

    @situation("a long-running client that makes thousands of deposits", requirement=5)
    def long_running_client(self) -> None:
        old = self.request()
        first = self.deposit(old)
        self.ask_unseen("kept_bytes")
        last_number = 1 + self.deposit_many(WARM_UP_SIZE, old.client, first_number=2)
        after = self.ask_unseen("kept_bytes")
        for _ in range(MAX_MEASUREMENTS):
            before = after
            deposits = self.deposit_many(BATCH_SIZE, old.client, last_number + 1)
            last_number += deposits
            after = self.ask_unseen("kept_bytes")
            bytes_per_deposit = (after - before - MEMORY_NOISE_BYTES) / deposits
            if bytes_per_deposit < MAX_BYTES_PER_DEPOSIT:
                break
        self.ask_unseen("stop_counting")
        self.reached("the bank makes enough deposits to show its memory use", deposits >= MIN_MEASURED_DEPOSITS)
        self.send_late_duplicate(old, first, after=last_number)
        self.must(
            bytes_per_deposit < MAX_BYTES_PER_DEPOSIT,
            misconception="table_grows_without_bound",
            sentence="your Bank's memory use grows with every deposit from the same client",
            expected="constant memory per client",
            got=f"{bytes_per_deposit:.0f} more bytes per deposit",
        )

    def ask_unseen(self, function: str) -> Any:
        """Call one of the check's own functions in the bank's process, without showing that in the run."""
        return self.value_of(self.peer.ask(function), function)

    def interleave_similar_clients(self) -> None:
        """Let clients with similar names take turns, each with new, duplicated and overtaken requests."""
        accounts = self.inputs.several("accounts", ACCOUNTS)
        clients = {name: self.requests_of(name, accounts) for name in SIMILAR_CLIENTS}
        for name in self.inputs.interleaved("clients", *([name] * ROUND_STEPS for name in clients)):
            self.story()
            next(clients[name])

    def requests_of(self, client: str, accounts: list[str]) -> Iterator[None]:
        """Send and judge every kind of request for one client. Yield `ROUND_STEPS` times, for other clients' turns."""
        random = self.run.random

        def numbered(number: int) -> Any:
            return self.request(client, number, random.choice(accounts))

        old = numbered(random.choice([2, 9]))  # The first request that arrives need not be number 1.
        first = self.deposit(old)
        yield
        latest = numbered(random.choice([11, 12]))
        last = self.deposit(latest)
        yield
        self.send_overtaken_deposit(numbered(latest.number - 1), after=latest.number)
        self.send_late_duplicate(old, first, after=latest.number)
        yield
        for _ in range(2):
            self.send_duplicate(latest, last, misconception="")
        yield
        self.deposit(numbered(latest.number + 5_000))
        self.send_late_duplicate(latest, last, after=latest.number + 5_000)
        yield
