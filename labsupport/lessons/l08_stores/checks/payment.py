"""The check of exercise 08.4: a DynamoDB transfer moves its money once, despite crashes, lost responses and retries.

For cancellation reasons, see https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_TransactWriteItems.html.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import ConnectionClosedError, EndpointConnectionError, ReadTimeoutError

from labsupport.checks.run import Cited, situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.observe.child import Child, Tell
from labsupport.observe.child.clock import CLOCK, MUCH_LATER_S
from labsupport.observe.child.returned import Returned, capture
from labsupport.observe.wiretap import WireEvent
from labsupport.services import DynamoDB

Move = tuple[str, str, str, int]  # These are the arguments of `move`: the transfer's ID, source, target and amount.

# One of these IDs contains another, differs from it only in case or near its end, or is also an account's ID.
SIMILAR_IDS = ("t-10", "t-1", "T-1", "ann", f"{'invoice/' * 8}a", f"{'invoice/' * 8}b")
COVERING_BALANCES = (100, 30)  # Both cover a transfer of 30, but the second no longer does so afterward.
CONNECTION_ERRORS = (EndpointConnectionError, ConnectionClosedError, ReadTimeoutError)
MIN_CONFLICTS = 3  # Each action of the usual transaction conflicts once.
MAX_CONFLICTS = 10
CONFLICTS_LIMIT_S = 5.0  # Further conflicts end after this time, in case the answer's pauses cannot be skipped.
READS = ("GetItem", "BatchGetItem", "Query", "Scan")  # These are eventually consistent by default.


def preload() -> None:
    """Let boto3 load its description of the API in the fork server. Creating a client opens no connection."""
    boto3.client("dynamodb", region_name="us-east-1", aws_access_key_id="unused", aws_secret_access_key="unused")


def run_moves(
    given: Any, tell: Tell, options: dict[str, Any], moves: list[Move], attempts: int, outage: int, later_s: float
) -> None:
    """In the child process, call `move` for each of `moves`, and retry after an exception.

    boto3's own retries are turned off. The first `outage` requests fail with a connection error before they are sent,
    and the answer's clock is ahead by `later_s`.
    """
    client = boto3.client("dynamodb", **options, config=Config(retries={"total_max_attempts": 1}))
    CLOCK.skip_sleeps()
    CLOCK.advance(later_s)
    errors = iter(CONNECTION_ERRORS[:outage])

    def fail_during_outage(**_: Any) -> None:
        if error := next(errors, None):
            raise error(endpoint_url=options["endpoint_url"])

    def move(arguments: Move) -> Returned:
        for _ in range(attempts - 1):
            with contextlib.suppress(Exception):
                return capture(given.move(client, *arguments), bool)
        return capture(given.move(client, *arguments), bool)

    client.meta.events.register("before-send", fail_during_outage)
    results = [move(arguments) for arguments in moves]
    tell("returned", moved=results[-1], results=results)


def _describe(balances: Mapping[str, object]) -> str:
    return " and ".join(f"{name} has {balance}" for name, balance in balances.items())


def conflict_response(action_indexes: Iterator[int], request: WireEvent) -> bytes:
    """Return the HTTP response with which DynamoDB cancels a transaction because of a conflict.

    Each call takes the index of the conflicting action from `action_indexes`. If there is none left, or the request
    is not a transaction, the result is empty, and the request goes to the server.
    """
    if request.name != "TransactWriteItems" or (action_index := next(action_indexes, None)) is None:
        return b""
    codes = ["None"] * len(json.loads(request.bodies[0])["TransactItems"])
    codes[action_index % len(codes)] = "TransactionConflict"
    message = f"Transaction cancelled, please refer cancellation reasons for specific reasons [{', '.join(codes)}]"
    reasons = [{"Code": code} for code in codes]
    error = {"__type": "TransactionCanceledException", "Message": message, "CancellationReasons": reasons}
    body = json.dumps(error).encode()
    return b"HTTP/1.1 400 Bad Request\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)


def may_be_stale(event: WireEvent) -> bool:
    """Return whether the event is a read without `ConsistentRead`, which DynamoDB may answer with old data."""
    if not event.sent or event.name not in READS:
        return False
    request = json.loads(event.bodies[0])
    reads = request["RequestItems"].values() if event.name == "BatchGetItem" else [request]
    return not all(read.get("ConsistentRead") for read in reads)


class TransferCheck(Stage):
    """Run transfers from ann to bob, who both start with a balance of 100, and check the balances afterward."""

    passed = "each transfer moved its money exactly once, despite crashes, lost responses and concurrent transfers"

    def begin(self) -> None:
        self.server = self._open.enter_context(self.run.lend(DynamoDB))
        self.client: Any = boto3.client("dynamodb", **self.server.options)
        for name in ("accounts", "transfers"):
            self.client.create_table(
                TableName=name,
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                BillingMode="PAY_PER_REQUEST",
            )
        self.caller_numbers = itertools.count(1)
        self.transfer_numbers = itertools.count(1)

    def before_each(self, **balances: int) -> None:
        """Reset the accounts to these balances. Those of ann and bob are 100 by default."""
        self.initial = {"ann": 100, "bob": 100} | balances
        for name, amount in self.initial.items():
            self.client.put_item(TableName="accounts", Item={"id": {"S": name}, "balance": {"N": str(amount)}})
        self.story("")  # Show all traffic, because a response does not name its request.
        settings = " and ".join(f"{name}'s balance to {amount}" for name, amount in self.initial.items())
        self.wire.show(f"check: sets {settings}")

    def balances(self) -> dict[str, Decimal]:
        items = {item["id"]["S"]: item for item in self.client.scan(TableName="accounts")["Items"]}
        return {name: Decimal(items.get(name, {}).get("balance", {}).get("N", "nan")) for name in self.initial}

    def facts(self) -> list[str]:
        return [_describe(self.balances())]

    # Test cases

    @situation("a transfer runs without any faults", requirement="moves")
    def no_faults(self) -> None:
        # With a single attempt, any exception fails the case.
        child = self.start_transfer("t1", 70, attempts=1)
        self.must_settle(child, moved=70, after="ann sent 70 of her 100 to bob", if_declined="moves")
        self.went_well()

    @situation("the source's balance is too low", requirement=3)
    def insufficient_balance(self) -> None:
        self.must_settle(
            self.start_transfer("t-2", 130),
            moved=0,
            misconception="overdraws",
            after="ann tried to send 130 with a balance of 100",
            should_succeed=False,
        )
        self.before_each(ann=200)
        self.must_settle(
            self.start_transfer("t-2", 130),
            moved=130,
            after="ann's balance rose to 200 and she retried the declined transfer of 130",
            if_declined=3,
        )

    @situation("a completed transfer is retried", requirement=1)
    def completed_transfer_retried(self) -> None:
        self.must_settle(
            self.start_transfer("t-3", 30), moved=30, after="ann sent 30 of her 100 to bob under a new transfer ID"
        )
        self.must_settle(
            self.start_transfer("t-3", 30),
            moved=30,
            misconception="forgets_what_it_moved",
            after="a completed transfer of 30 was retried",
        )
        self.must_settle(self.start_transfer("t-4", 70), moved=100, after="ann sent her remaining 70 to bob")
        self.must_settle(
            self.start_transfer("t-3", 30), moved=100, after="ann retried a completed transfer with a balance of 0"
        )
        self.retry_much_later()

    def retry_much_later(self) -> None:
        """Let one process move money in all directions, and another retry each transfer an hour later."""
        random = self.run.random
        self.before_each(ann=500, cyd=100)
        expected = dict(self.initial)
        routes = random.sample(list(itertools.permutations(expected, 2)), len(SIMILAR_IDS))
        moves = [(name, *route, random.randint(1, 30)) for name, route in zip(SIMILAR_IDS, routes, strict=True)]
        self.inputs.tell("transfers", [f"{amount} from {source} to {target}" for _, source, target, amount in moves])

        def must_move(batch: list[Move], *, after: str, is_retry: bool = False) -> None:
            for _, source, target, amount in [] if is_retry else batch:
                expected[source] -= amount
                expected[target] += amount
            child = self.start_moves(batch, attempts=1, later_s=MUCH_LATER_S * is_retry)
            results = self.must_return(child, "`move`")["results"]
            declined = [move[0] for move, result in zip(batch, results, strict=True) if not result.value]
            refusal = next((result for result in results if not result.value), None)
            self.must(
                not declined,
                misconception="",
                sentence=f"after {after}, `move` had returned {refusal} for {''.join(declined[:1])}",
                expected=True,
                got=refusal,
                at=f"returns {refusal} from move()",
                requirement=2 if is_retry else 3,
            )
            self.must(
                self.balances() == expected,
                misconception="",
                sentence=f"after {after}, the balances are wrong",
                expected=_describe(expected),
                got=_describe(self.balances()),
                at="-> DynamoDB",
            )

        must_move(moves, after="transfers with similar IDs in all directions")
        random.shuffle(moves)
        must_move(moves, after="another process retried the transfers an hour later", is_retry=True)

    @situation("another transfer runs concurrently", requirement=4)
    def concurrent_other_transfer(self) -> None:
        self.race_second_transfer(id_suffix="-b", amount=10, moved=40, misconception="reads_then_writes")
        self.race_second_transfer(id_suffix="-b", amount=80, moved=80, misconception="overdraws", should_succeed=False)
        # A condition on the source's balance does not protect the target from this transfer.
        for child, request in self.each_held("command", functools.partial(self.start_transfer, cyd=100)):
            self.wire.note(f"check: delays {request.event.name} while cyd sends 10 to bob")
            self.must_not_decline(self.start_moves([(f"{self.transfer}-b", "cyd", "bob", 10)]), requirement=3)
            request.release()
            self.initial["cyd"] -= 10
            self.initial["bob"] += 10
            self.must_settle(
                child,
                moved=30,
                misconception="reads_then_writes",
                after="ann sent 30 and cyd sent 10 to bob concurrently",
            )

    @situation("the process is killed and the transfer is retried", requirement=1)
    def killed_and_retried(self) -> None:
        for child, request in self.each_held("command", self.start_transfer):
            self.kill(child, request, why=f"its {request.event.name} never reaches the store")
            scenario = "a process was killed during a transfer of 30 and another process retried it"
            self.must_settle(
                self.start_transfer(self.transfer), moved=30, misconception="moves_in_two_steps", after=scenario
            )

    @situation("a response is lost", requirement=1)
    def response_lost(self) -> None:
        for child, reply in self.each_held("reply", self.start_transfer):
            self.wire.note(f"check: the store has executed {reply.event.name}, but its response is dropped")
            reply.cut()
            self.must_settle(child, moved=30, after="a response was lost during a transfer of 30", if_declined=5)
        self.before_each()
        after = "a transfer of 30 met connection errors"
        self.must_outlast("t-6", after=after, if_declined=5, outage=len(CONNECTION_ERRORS))

    @situation("two processes run the same transfer concurrently", requirement=1)
    def concurrent_same_transfer(self) -> None:
        for balance in COVERING_BALANCES:
            self.race_second_transfer(id_suffix="", amount=30, moved=30, balance=balance)

    @situation("the transaction conflicts with another one", requirement="conflicts")
    def transaction_conflict(self) -> None:
        """The moto emulator never reports a conflict, so the check injects the response that AWS would send."""

        def has_time_left(number: int) -> bool:
            return number < MIN_CONFLICTS or self.worker.usable_s < CONFLICTS_LIMIT_S

        conflicts = itertools.takewhile(has_time_left, range(MAX_CONFLICTS))
        self.wire.answers = functools.partial(conflict_response, conflicts)
        after = "a transfer of 30 was canceled with a retryable TransactionConflict"
        self.must_outlast("t-5", after=after, if_declined="conflicts")
        self.wire.answers = lambda request: b""

    # Helpers

    def remark_on_stale_reads(self) -> None:
        """Add a remark about a read that may be stale. It cannot fail a case, because moto never returns old data."""
        if read := next(filter(may_be_stale, self.events), None):
            self.run.remark = (
                f"Your `move` sends a {read.name} request without `ConsistentRead=True`, though. The emulator is never "
                "stale, but DynamoDB can then return an old balance or miss a completed transfer. Pass that option "
                "with every read."
            )

    def must_outlast(self, transfer: str, *, after: str, if_declined: Cited, outage: int = 0) -> None:
        """Require a transfer of 30 to succeed in the end, although its first requests fail."""
        self.worker = self.start_moves([(transfer, "ann", "bob", 30)], attempts=MAX_CONFLICTS + 2, outage=outage)
        self.within(SERVERS_S, lambda: self.worker.has_ended)  # The answer may pause between retries.
        self.must_settle(self.worker, moved=30, after=after, if_declined=if_declined)

    def start_transfer(self, transfer: str = "", amount: int = 30, attempts: int = 5, **balances: int) -> Child:
        """Start a process that runs a transfer. Without an ID, reset the accounts to `balances` and use a new one."""
        if not transfer:
            self.before_each(**balances)
            transfer = self.transfer = f"transfer-{next(self.transfer_numbers)}"
        return self.start_moves([(transfer, "ann", "bob", amount)], attempts=attempts)

    def start_moves(self, moves: list[Move], *, attempts: int = 5, outage: int = 0, later_s: float = 0.0) -> Child:
        """Start a process that runs these transfers in order. See `run_moves` for the arguments."""
        caller = f"caller {next(self.caller_numbers)}"
        options = {**self.server.options, "endpoint_url": self.wire.relay(self.server.url, caller)}
        for transfer, _, _, amount in moves:
            self.wire.note(f"check: {caller} calls move with the transfer ID {transfer!r} and the amount {amount}")
        return self.launch(
            caller, run_moves, options=options, moves=moves, attempts=attempts, outage=outage, later_s=later_s
        )

    def must_not_decline(self, child: Child, requirement: int) -> None:
        """Wait for a transfer that runs while another is delayed, and require it to succeed."""
        returned = self.must_return(child, "`move`")["moved"]
        self.must(
            returned.value,
            misconception="",
            sentence=(
                f"`move` returned {returned} for a covered or completed transfer while another call was in progress"
            ),
            expected=True,
            got=returned,
            at=f"returns {returned} from move()",
            requirement=requirement,
        )

    def race_second_transfer(
        self,
        *,
        id_suffix: str,
        amount: int,
        moved: int,
        misconception: str = "",
        should_succeed: bool = True,
        balance: int = 100,
    ) -> None:
        """Delay each request of a transfer of 30 in turn, while a second process completes a transfer.

        Args:
            id_suffix: The second transfer's ID is the first one's plus this suffix. If it is empty, both processes
                run the same transfer.
            amount: The amount of the second transfer.
            moved: The total that must have gone from ann to bob after both transfers.
            misconception: The mistake that wrong balances prove.
            should_succeed: The result that the delayed call of `move` must return.
            balance: Ann's initial balance.
        """
        should_both_succeed = should_succeed
        for child, request in self.each_held("command", functools.partial(self.start_transfer, ann=balance)):
            other_transfer = f"{self.transfer}{id_suffix}"
            self.wire.note(f"check: delays {request.event.name} while another process runs {other_transfer}")
            other = self.start_transfer(other_transfer, amount)
            if should_both_succeed:
                self.must_not_decline(other, requirement=3 if id_suffix else 2)
            elif not self.must_return(other, "`move`")["moved"].value:
                # The second transfer was declined, so the first one must have taken the money already.
                moved = 30
                should_succeed = True
            request.release()
            if id_suffix:
                scenario = f"a transfer of 30 and a transfer of {amount} ran concurrently"
            else:
                scenario = "two processes ran the same transfer of 30 concurrently"
            self.must_settle(
                child, moved=moved, misconception=misconception, after=scenario, should_succeed=should_succeed
            )

    def must_settle(
        self,
        child: Child,
        *,
        moved: int,
        after: str,
        misconception: str = "",
        should_succeed: bool = True,
        if_declined: Cited = "",
    ) -> None:
        """Wait for `move` to return, and check its result and both balances.

        Args:
            child: The process that runs the transfer.
            moved: The total that must have gone from ann to bob since the balances were reset.
            after: What has just happened, for the verdict.
            misconception: The mistake that wrong balances prove.
            should_succeed: The result that `move` must return.
            if_declined: The requirement that a wrong False breaks. By default, that depends on whether money moved.
        """
        returned = self.must_return(child, "`move`")["moved"]
        succeeded = returned.value
        self.remark_on_stale_reads()
        self.wire.show(f"check: move has returned {returned} to {self._names[child]}")
        expected = self.initial | {"ann": self.initial["ann"] - moved, "bob": self.initial["bob"] + moved}
        balances = self.balances()
        summary = f"after {after}, `move` returned {returned}"
        if succeeded != should_succeed:
            summary += f" instead of {should_succeed}"
        wrongly_declined = should_succeed and not succeeded
        # A declined transfer has overwritten nothing, and has overdrawn nothing unless it has debited the source.
        is_debit_declined = not succeeded and balances["ann"] == expected["ann"]
        self.must(
            balances == expected,
            misconception="" if wrongly_declined or is_debit_declined else misconception,
            sentence=f"{summary}, and the balances are wrong: {_describe(balances)}",
            expected=_describe(expected),
            got=_describe(balances),
            at=self.last_sent("command", about="accounts") if succeeded and not should_succeed else "-> DynamoDB",
            requirement=(if_declined or 3) if wrongly_declined and balances == self.initial else "",
        )
        self.must(
            succeeded == should_succeed,
            misconception={"takes_its_own_move_for_another": wrongly_declined and misconception},
            sentence=summary,
            expected=should_succeed,
            got=returned,
            at=child,
            requirement=(if_declined or 2) if wrongly_declined else 3,
        )
