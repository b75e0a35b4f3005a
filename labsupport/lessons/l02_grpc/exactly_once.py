"""Check of 02.3, the bank's half: copies of deposits, late ones and side by side. The client's half is in `teller`."""

from __future__ import annotations

import time
from typing import Any

from grpc import StatusCode

from labsupport.checks.run import situation
from labsupport.lessons.l02_grpc.grpc_calls import Call, GrpcStage, host, shown
from labsupport.lessons.l02_grpc.idl import idl
from labsupport.lessons.l02_grpc.teller import TellerStage

MANY = "many"  # an account: one request for it stands for as many deposits as its amount says
CROWD, LIFE = 300, 10_000  # clients that come by; deposits in a third of a client's life
LIFE_S = 1.0  # for a bank that takes its time with each
MOMENT_S = 0.3  # in which a second copy, if nothing stops it, gets to the ledger
KEPT_BYTES = 40  # for each deposit: less than any table's entry
CHANCE_BYTES = 128 * 1024  # by which a process grows without a table: another thread of the pool takes 84 kB


def serve_bank(given: Any, tell: Any, check: Any) -> None:
    """In the child: the learner's Bank; the ledger in which deposits take effect is the check's."""
    import greeter_pb2

    class Ledger:
        def add(self, account: str, amount: int) -> int:
            return amount if account == MANY else check.function("add")(account, amount)

    class Bank(given.Bank):
        def Deposit(self, request: Any, context: Any) -> Any:
            """A request for MANY becomes many deposits of its client, or one of many clients; the reply counts them."""
            if request.account != MANY:
                return super().Deposit(request, context)
            ends, count = time.monotonic() + LIFE_S, 0
            while count < request.amount and time.monotonic() < ends:
                client, number = (request.client, request.number + count) if request.client else (f"c-{count}", 1)
                count += 1
                one = greeter_pb2.DepositRequest(client=client, number=number, account=MANY, amount=number)
                super().Deposit(one, context)
            return greeter_pb2.DepositReply(balance=count)

    host(tell, check, "Bank", Bank(Ledger()))


class BankStage(GrpcStage):
    """The situations of the server's half."""

    passed = "copies, late and side by side; lost replies, silence, refusals"
    further = (TellerStage,)
    service, gives = "Bank", ("add",)

    def begin(self) -> None:
        self.balances: dict[str, int] = {}
        self.numbers = iter(self.run.random.sample(range(10, 99), 40))
        self.serve(serve_bank)

    def add(self, account: str, amount: int) -> int:
        """The ledger."""
        self.balances[account] = self.balances.get(account, 0) + amount
        return self.balances[account]

    def request(self, client: str = "", number: int = 1, account: str = "", amount: int | None = None) -> Any:
        """A deposit, by a new client to a new account if nothing else is said."""
        client, account = client or f"till-{next(self.numbers)}", account or f"acc-{next(self.numbers)}"
        amount = self.run.random.randrange(10, 90) if amount is None else amount
        return idl().DepositRequest(client=client, number=number, account=account, amount=amount)

    def send(self, request: Any) -> tuple[Call, list[Any]]:
        """Make a call; how it ended, and what it has added to the ledger."""
        before = len(self.calls_of("add"))
        call = self.call("Deposit", request)
        return call, [(account, amount) for account, amount in self.calls_of("add")[before:] if amount != 0]

    def deposit(self, request: Any, name: str = "", what: str = "a deposit") -> Call:
        """It is new, and is made once."""
        call, effects = self.send(request)
        wanted = [(request.account, request.amount)]
        right = effects == wanted and call.status is StatusCode.OK
        self.must(right, name, f"{what} was not made", f"{wanted} in the ledger, OK", f"{effects}, {call}")
        return call

    def copy(self, request: Any, first: Call, name: str = "runs_every_copy", what: str = "a copy") -> None:
        """It changes nothing, and gets the reply that the first one has got."""
        call, effects = self.send(request)
        self.must(not effects, name, f"{what} was carried out again", "no effect", f"{effects}, {call}")
        self.must_repeat(call, first, f"{what} was recognised, and its reply is not the first one's")

    def must_repeat(self, copy: Call, first: Call, said: str) -> None:
        same = copy.status is StatusCode.OK and copy.replies == first.replies
        self.must(same, "remembers_the_id_but_not_the_reply", said, ", ".join(map(shown, first.replies)), copy)

    def late_copy(self, request: Any, first: Call, after: int) -> None:
        """It comes after a later deposit of its client: it changes nothing, and gets no reply but its own."""
        call, effects = self.send(request)
        said = f"a copy of number 1 came after number {after}, and"
        self.must(not effects, "late_duplicate_runs_again", f"{said} was carried out again", "no effect", "one more")
        own, wanted = call.status is not StatusCode.OK or call.replies == first.replies, "an error: nobody waits for it"
        self.must(own, "older_copy_gets_the_last_reply", f"{said} got a reply that is not its own", wanted, call)

    @situation("a deposit, a copy of it, as the reply was lost, and others that only look like copies")
    def knows_a_copy(self) -> None:
        request = self.request()
        first = self.deposit(request)
        self.must(first.replies[0].balance == request.amount, "", "the reply is not the balance", request.amount, first)
        self.copy(request, first)
        second = self.request(request.client, 2, request.account, request.amount)
        self.copy(second, last := self.deposit(second, "dedupe_by_payload", "a second deposit of the same amount"))
        other = self.request(account=request.account, amount=request.amount)
        self.deposit(other, "forgets_who_asked", "another client's first deposit")
        self.copy(second, last, "forgets_too_early", "a copy that came after another client's deposit")

    @situation("a copy that was held up on its way")
    def knows_an_old_copy(self) -> None:
        old = self.request()
        first, new = self.deposit(old), self.request(old.client, 2, old.account)
        last = self.deposit(new)
        self.late_copy(old, first, 2)
        self.copy(new, last)

    @situation("a client that gives up while the ledger works, and asks again")
    def remembers_long_enough(self) -> None:
        request, held = self.request(), self.wire.stop_at(self.calling("add"))
        first = self.dial("Deposit", request)
        self.until(lambda: held.reached, "your Bank to call ledger.add")
        self.leave(first)
        self.let_go(held)
        self.is_left(first)
        first.replies = [idl().DepositReply(balance=request.amount)]  # which did not reach anybody
        self.copy(request, first, "forgets_too_early", "a copy from a client that had given up")
        self.wire.note(f"check: {CROWD} other clients make a deposit each")
        self.call("Deposit", idl().DepositRequest(account=MANY, amount=CROWD))
        self.copy(request, first, "forgets_too_early", f"a copy that came after {CROWD} other clients")

    @situation("nothing to deposit, and a number that never came")
    def refuses(self) -> None:
        request = self.request(amount=1)
        self.deposit(request)
        for number, amount in ((2, 0), (2, 0), (3, -request.amount)):  # a refused one has copies, too
            refused, effects = self.send(self.request(request.client, number, request.account, amount))
            right = refused.status is StatusCode.INVALID_ARGUMENT and not effects
            self.must(right, "", f"a deposit of {amount} was not refused", "INVALID_ARGUMENT, no effect", refused)
        self.wire.note("check: number 4 gets lost, and its client gives it up")
        after = self.request(request.client, 5, request.account)
        self.deposit(after, "gap_taken_for_a_mistake", "the deposit after one that was given up")

    @situation("two copies at the same time")
    def stands_copies_side_by_side(self) -> None:
        request, held = self.request(), self.wire.stop_at(self.calling("add"))
        first = self.dial("Deposit", request)
        self.until(lambda: held.reached, "your Bank to call ledger.add")
        copy = self.dial("Deposit", request)
        self.until(lambda: copy.began, "a copy to get to your Bank")
        self.happens(lambda: len(self.calls_of("add")) > 1 or copy.status, MOMENT_S)
        self.let_go(held)
        self.finish(first), self.finish(copy)
        said = "two copies were in your method at the same time, and both were carried out"
        self.must(len(self.calls_of("add")) == 1, "two_copies_at_once", said, "one effect", len(self.calls_of("add")))
        if copy.status not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):  # at which a client tries again
            self.must_repeat(copy, first, "two copies came at the same time, and one got another reply")
        self.copy(request, first)

    @situation("a client that makes deposits all its life")
    def forgets(self) -> None:
        import psutil  # not for the learner's process, which imports this module, too

        old, grown, last = self.request(), 0.0, 1
        first, process = self.deposit(old), psutil.Process(self.worker.pid)
        for _ in range(3):  # what the first ones need once, the others do not need again
            before = process.memory_info().rss
            life = self.call("Deposit", self.request(old.client, last + 1, MANY, LIFE))
            made = life.replies[0].balance if life.replies else 0
            self.must(made, "", "one of many deposits was not made", "OK", life)
            last, grown = last + made, (process.memory_info().rss - before - CHANCE_BYTES) / made
        self.late_copy(old, first, last)
        said, got = "your Bank remembers every deposit that a client has ever made", f"{grown:.0f} bytes for each"
        self.must(grown < KEPT_BYTES, "table_grows_without_bound", said, "no more memory", got)
