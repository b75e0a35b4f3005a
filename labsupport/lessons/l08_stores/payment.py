"""The check of exercise 08.4: money moves once in DynamoDB, however many answers get lost.

What cancels a transaction: https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_TransactWriteItems.html.
"""

from __future__ import annotations

import functools
import itertools
import json
from collections.abc import Iterator
from typing import Any

import boto3
from botocore.config import Config

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.checks.wire import WireEvent
from labsupport.services import DynamoDB


def run_move(given: Any, tell: Tell, options: dict[str, Any], transfer: str, amount: int, tries: int) -> None:
    """In the child: an exception counts as no answer, and who got none asks again; the client does not by itself."""
    client = boto3.client("dynamodb", **options, config=Config(retries={"total_max_attempts": 1}))
    for left in reversed(range(tries)):
        try:
            tell("returned", moved=bool(given.move(client, transfer, "ann", "bob", amount)))
            return
        except Exception:
            if not left:
                raise


def conflict(places: Iterator[int], request: WireEvent) -> bytes:
    """What AWS says of a transaction when another one has the item at the next of these places in hand."""
    if request.name != "TransactWriteItems" or (place := next(places, None)) is None:
        return b""
    codes = ["None"] * len(json.loads(request.bodies[0])["TransactItems"])
    codes[place % len(codes)] = "TransactionConflict"
    why = f"Transaction cancelled, please refer cancellation reasons for specific reasons [{', '.join(codes)}]"
    reasons = [{"Code": code} for code in codes]
    said = {"__type": "TransactionCanceledException", "Message": why, "CancellationReasons": reasons}
    body = json.dumps(said).encode()
    return b"HTTP/1.1 400 Bad Request\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)


class Accounts(Stage):
    """Two accounts with 100 each, and transfers from ann to bob."""

    passed = "the money moved once, whatever got lost, and whoever died"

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
        self.numbers = itertools.count(1)

    def before_each(self, balance: int = 100) -> None:
        """Ann has so much now, and bob has 100."""
        self.had = balance
        for name, number in (("ann", balance), ("bob", 100)):
            self.client.put_item(TableName="accounts", Item={"id": {"S": name}, "balance": {"N": str(number)}})
        self.story("")  # all that passes: an answer of the store does not say to what

    def facts(self) -> list[str]:
        rows = [self.client.get_item(TableName="accounts", Key={"id": {"S": name}}) for name in ("ann", "bob")]
        numbers = [float(row.get("Item", {}).get("balance", {}).get("N", "nan")) for row in rows]
        return ["ann has {:g}, bob {:g}".format(*numbers)]

    # ---------------------------------------------------------------- the situations

    @situation("nothing goes wrong")
    def calm(self) -> None:
        self.must_end(self.moves(tries=1), 30, "", "ann had 100, and sent 30 to bob")  # nothing excuses an exception
        self.went_well()

    @situation("ann has too little")
    def too_little(self) -> None:
        self.must_end(self.moves("t-2", 130), 0, "overdraws", "ann had 100, and wanted to send 130", said=False)
        self.before_each(200)
        self.must_end(self.moves("t-2", 130), 130, "", "ann had had too little, had 200 now, and asked for it again")

    @situation("somebody asks for the same transfer again")
    def again(self) -> None:
        self.must_end(self.moves("t-3", 30), 30, "", "ann had 100 again, and sent 30 to bob in another transfer")
        self.must_end(self.moves("t-3", 30), 30, "forgets_what_it_moved", "the same transfer was asked for again")
        self.must_end(self.moves("t-4", 70), 100, "", "ann had 70 left, and sent them to bob")
        self.must_end(self.moves("t-3", 30), 100, "", "ann had nothing left, and asked for an old transfer again")

    @situation("another transfer comes in between")
    def company(self) -> None:
        self.meets("-b", 10, 40, "reads_then_writes")
        self.meets("-b", 80, 80, "overdraws", said=False)

    @situation("killed in the middle, and asked for again")
    def killed(self) -> None:
        for child, request in self.each_held("command", self.moves):
            self.kill(child, request, f"its {request.event.name} never reaches the store")
            what = "a process was killed, and another one asked for the same transfer"
            self.must_end(self.moves(self.transfer), 30, "moves_in_two_steps", what)

    @situation("an answer gets lost")
    def lost(self) -> None:
        for child, reply in self.each_held("reply", self.moves):
            self.wire.note(f"check: {reply.event.name} is done, and its answer gets lost")
            reply.cut()
            self.must_end(child, 30, "", f"an answer to {self.transfer} got lost")

    @situation("two processes are asked for the same transfer")
    def both(self) -> None:
        self.meets("", 30, 30, "")

    @situation("another transaction is in the way")
    def conflicts(self) -> None:
        """moto's server does one after the other, so there is never a conflict: the check says what AWS would."""
        self.wire.answers = functools.partial(conflict, iter(range(3)))
        self.must_end(self.moves(), 30, "", f"other transactions were in the way of {self.transfer}")

    # ---------------------------------------------------------------- accounts and transfers

    def moves(self, transfer: str = "", amount: int = 30, tries: int = 5) -> Child:
        """Somebody asks for a transfer; when none is named for the next one, from full accounts."""
        who = f"clerk {next(self.numbers)}"
        if not transfer:
            self.before_each()
            self.transfer = transfer = f"transfer of {who}"
        options = {**self.server.options, "endpoint_url": self.wire.relay(self.server.url, who)}
        self.wire.note(f"check: {who} is to move {amount}, by the transfer {transfer!r}")
        return self.launch(who, run_move, options=options, transfer=transfer, amount=amount, tries=tries)

    def meets(self, suffix: str, amount: int, moved: int, misconception: str, said: bool = True) -> None:
        """At each request another process does a whole transfer: the same one, or with a `suffix` another one."""
        for child, request in self.each_held("command", self.moves):
            other = f"{self.transfer}{suffix}"
            self.wire.note(f"check: holds {request.event.name}; meanwhile another process does {other}, of {amount}")
            if not self.must_return(self.moves(other, amount), "move")["moved"]:
                moved, said = 30, True  # the first one had been done
            request.release()
            self.must_end(child, moved, misconception, f"{other}, of {amount}, came during {self.transfer}", said)

    def must_end(self, child: Child, moved: int, misconception: str, what: str, said: bool = True) -> None:
        """Wait for the answer; then ann has so much less, bob so much more, and the function has said so."""
        told = self.must_return(child, "move")["moved"]
        right, [has] = f"ann has {self.had - moved}, bob {100 + moved}", self.facts()
        refused = said and not told
        self.must(has == right, "" if refused else misconception, what, right, has)  # who refuses overwrites nothing
        names = {"takes_its_own_move_for_another": refused and misconception}
        self.must(told == said, names, f"{what}: what move returned is wrong", said, told)
