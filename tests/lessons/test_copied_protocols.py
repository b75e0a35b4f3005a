"""The code and advice of lessons 11, 15 and 18 survive retries and faults, or have the limits that they state."""

from __future__ import annotations

import contextlib
import types
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest

from labsupport import Crash, Faults, Link, Node, Pause, PostgreSQL, World
from labsupport.lessons.l18_sharded_store.contract import StoreRequest, shard_of
from labsupport.lessons.l18_sharded_store.deployment import Deployment
from labsupport.node.letters import letter
from labsupport.sim.scripted import ScriptedWorld
from tests.lessons.copied import cell
from tests.support.waiting import until


def run_cells(lesson, *cell_ids, **given):
    """Run cells of a solved notebook, and return a module with the names that they define."""
    module = types.ModuleType("__main__")
    vars(module).update(given)
    for cell_id in cell_ids:
        exec(compile(cell(lesson, cell_id), cell_id, "exec", dont_inherit=True), vars(module))
    return module


def answered(kind, requests, plan, *, delay_ms, timeout_s):
    """Send each (time, node, message), and return how many are answered within `timeout_s`."""

    class Client(Node):
        def on_start(self, ctx):
            for request in requests:
                ctx.spawn(self.ask(*request, ctx))

        async def ask(self, at_s, node, message, ctx):
            await ctx.sleep(at_s)
            with contextlib.suppress(TimeoutError):
                await ctx.rpc(node, message, timeout_s)
                ctx.note("answered")

    faults = Faults(link=Link(delay_ms=delay_ms, distribution="constant"), plan=plan)
    world = World(kind, clients={"client": Client}, faults=faults)
    world.run(until_s=requests[-1][0] + timeout_s)
    return len(world.trace.notes("answered"))


@pytest.mark.parametrize(
    ("proposals", "plan"),
    [
        ([*((1 + number / 4, "n1") for number in range(20)), (10, "n3")], [Crash("n3", 0.5, 8)]),
        ([(number / 20, "n1") for number in range(200)], []),
    ],
    ids=["after a long absence", "under a steady load"],
)
def test_paxos_replies_within_five_seconds(proposals, plan):
    lesson = run_cells("11", "setup", "messages", "member", "x-11-1")
    requests = [(at_s, node, lesson.Propose(str(at_s))) for at_s, node in proposals]
    assert answered(lesson.Paxos, requests, plan, delay_ms=15, timeout_s=5) == len(requests)


def test_zab_recovers_whenever_its_only_follower_pauses():
    lesson = run_cells("11", "setup", "zab-messages", "voter", "broadcast", "x-11-2")
    requests = [(1, "n1", lesson.Lead()), (2, "n1", lesson.Write("a"))]
    for start_ms in range(1000, 1400, 5):
        plan = [Crash("n3", 0.1, None), Pause("n2", start_ms / 1000, 0.15)]
        assert answered(lesson.Zab, requests, plan, delay_ms=5, timeout_s=1) == 1, start_ms


def test_a_zab_leader_stays_in_office_when_its_earlier_recovery_finishes_late():
    lesson = run_cells("11", "setup", "zab-messages", "voter", "broadcast", "x-11-2")

    class Client(Node):
        async def on_start(self, ctx):
            for request in (letter("lead", {}), letter("lead", {}), letter("write", {"value": "a"})):
                ctx.send("n1", request)
                await ctx.sleep(1)
            await ctx.sleep(1)
            self.values = (await ctx.rpc("n1", letter("read", {}))).values

        def on_ok(self, message, sender, ctx):
            pass

    def is_lost(packet):
        if packet.at_s < 1:
            return packet.receiver == "n2" or (packet.receiver, packet.type) == ("n3", "new_leader")
        return packet.at_s < 3 and packet.receiver == "n3"

    world = ScriptedWorld(lesson.Zab, clients={"client": Client})
    world.drop(what="the messages to one follower at a time", selects=is_lost)
    world.run(until_s=5)
    assert world["n3"].current_epoch == 1
    assert (world["n1"].leader_epoch, world["client"].values) == (2, ["a"])


class Killed(Exception):
    """Stands in for SIGKILL at the commit point, where the coordinator has no open connection."""


@pytest.fixture(scope="module")
def postgres():
    with PostgreSQL.shared(nodes=2).start(external=False) as servers:
        yield servers


@pytest.mark.xdist_group("purchase")
class TestAPurchase:
    @pytest.fixture(autouse=True)
    def shop(self, postgres):
        def kill(*_):
            raise Killed

        self.lesson = lesson = run_cells("15", "servers", "coordinator", "x-15-2")
        lesson.os = types.SimpleNamespace(getpid=int, kill=kill)
        lesson.reset_shop()

    def buy(self, crash=False):
        lesson = self.lesson
        with contextlib.suppress(Killed):
            lesson.buy_bicycle("order-1", lesson.bank.url, lesson.bank.url, lesson.depot.url, crash=crash)

    def recover(self, *names):
        assert self.lesson.recover(self.lesson.bank.url, {name: getattr(self.lesson, name).url for name in names}) == []

    def balance_and_stock(self):
        self.recover("bank", "depot")
        [(balance,)] = self.lesson.execute(self.lesson.bank, "SELECT balance FROM accounts")
        [(quantity,)] = self.lesson.execute(self.lesson.depot, "SELECT quantity FROM stock")
        return balance, quantity

    @pytest.mark.parametrize("finished", [[], ["bank"], ["depot"], ["bank", "depot"]], ids=str)
    def test_is_applied_once_if_it_is_retried_after_the_commit_point(self, finished, postgres):
        def is_waiting():
            return any(self.lesson.execute(node, "SELECT 1 FROM pg_locks WHERE NOT granted") for node in postgres.nodes)

        self.buy(crash=True)
        self.recover(*finished)
        with ThreadPoolExecutor(1) as pool:
            retry = pool.submit(self.buy)
            until(lambda: retry.done() or is_waiting())
            self.recover("bank", "depot")
            retry.result()
        assert self.balance_and_stock() == (70, 4)

    def test_stays_aborted_if_it_is_retried_after_an_abort(self):
        self.lesson.execute(self.lesson.bank, "INSERT INTO decisions VALUES ('order-1', 'abort')")
        with pytest.raises(psycopg.errors.UniqueViolation):
            self.buy()
        assert self.balance_and_stock() == (100, 5)

    def test_is_torn_if_the_log_loses_its_decision(self):
        self.buy(crash=True)
        self.recover("bank")
        self.lesson.execute(self.lesson.bank, "DELETE FROM decisions")
        assert self.balance_and_stock() == (70, 5)

    def test_survives_a_restart_but_fails_serializable_reads_until_it_is_finished(self):
        def read():
            with psycopg.connect(self.lesson.depot.url) as connection:
                connection.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
                return connection.execute("SELECT quantity FROM stock").fetchone()[0]

        self.buy(crash=True)
        assert read() == 5
        self.lesson.depot.kill()
        self.lesson.depot.restart()
        for _ in range(2):
            with pytest.raises(psycopg.errors.SerializationFailure):
                read()
        assert self.balance_and_stock() == (70, 4)
        assert read() == 4


@pytest.fixture
def store():
    lesson = run_cells("18", "x-18")
    store = Deployment(lesson.Controller, lesson.Server, lesson.Agent, lesson.Router, groups=["g1", "g2", "g3"])
    store.reconfigure("join", ["g1", "g2", "g3"])
    return store


def test_a_restarted_client_of_the_store_needs_a_new_name(store):
    async def restarted(ctx):
        for name in ("c1", "new name"):
            await ctx.rpc("r1", StoreRequest(name, 1, [["append", "x", name]]))

    store.execute(["append", "x", "first"], client="c1")
    store.world.spawn("c1", restarted)
    store.sleep(1)
    assert store.execute(["read", "x"]) == [["first", "new name"]]


def test_a_blocked_move_holds_up_a_later_one_without_losing_data(store):
    for key, group in (("x", "g2"), ("y", "g3")):
        store.reconfigure("move", shard_of(key), group)
        store.sleep(2)
        store.execute(["append", key, 1])
    store.crash("g3")
    for key in ("y", "x"):
        store.reconfigure("move", shard_of(key), "g1")
    store.sleep(2)
    read = store.start(["read", "x"])
    assert not store.run_until(lambda: read.is_done, 5)
    store.restart("g3")
    store.verify()
