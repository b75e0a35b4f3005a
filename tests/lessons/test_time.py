"""The reference solutions of lesson 19 have the guarantees and the limits that its text states beyond the checks."""

import asyncio
import math
import random
import shutil
import subprocess
import threading
import types
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest

from labsupport import Error, History, Node, Operation, PostgreSQL, message, transactions
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.lessons.l19_time.checks.broadcast import BroadcastCheck
from labsupport.lessons.l19_time.checks.sessions import Session, SessionsCheck
from labsupport.node.messages import KNOWN
from labsupport.sim.scripted import ScriptedWorld, StandIn
from tests.lessons.test_copied_protocols import run_cells
from tests.releases.notebooks import marks_of
from tests.support.waiting import until


@pytest.fixture
def lesson(monkeypatch):
    monkeypatch.setattr(KNOWN, "maps", [{}, KNOWN.maps[1]])
    cells = [f"{part}-messages" for part in ("clock", "broadcast", "session", "snapshot", "shard")]
    cells += ["interval", *(f"x-19-{number}" for number in range(1, 6))]
    return run_cells("19", *cells, Node=Node, Error=Error, message=message, math=math)


def started(kind, client):
    world = ScriptedWorld(kind, nodes=2, clients={client: StandIn})
    world.run(until_s=1.0)
    return world


def ask(world, client, node, request):
    """Send a request, run until nothing is left to do, and return the fields of the client's new messages."""
    known = len(world.packets)
    world.send(client, node, request)
    world.run()
    return [packet.fields for packet in list(world.packets.values())[known:] if packet.receiver == client]


@pytest.mark.long
def test_the_solved_notebook_gets_full_marks(tmp_path):
    """Unlike a kernel, the grader runs only the statements that an answer names."""
    marks = marks_of(catalogue.solved_notebook(catalogue.lesson("19")), tmp_path)
    assert [(mark.points, mark.review) for mark in marks.values()] == [(3, ""), (4, ""), (4, ""), (4, ""), (5, "")]


def test_a_hybrid_clock_stays_in_the_future_after_its_own_clock_has_jumped(lesson):
    world = started(lesson.HybridClock, "client")
    for offset_s in (3600, 0):
        world.set_clock("n1", offset_s)
        [reply] = ask(world, "client", "n1", lesson.Stamp([0, 0]))
    assert reply["timestamp"][0] > 3_600_000
    assert ask(world, "client", "n2", lesson.Stamp(reply["timestamp"]))[0]["code"] == 22


def test_one_lost_post_blocks_all_that_depend_on_it(lesson):
    world = started(lesson.CausalBroadcast, "app")
    world.drop("the first post", lambda packet: packet.fields["text"] == "0")
    for number in range(10):
        ask(world, "app", "n1", lesson.Publish(str(number)))
    assert (world["n2"].delivered["n1"], len(world["n2"].queue)) == (0, 9)


def test_a_retried_post_is_new_and_a_restarted_origins_post_is_discarded(lesson):
    world = started(lesson.CausalBroadcast, "app")
    assert [len(ask(world, "app", "n1", lesson.Publish("same"))) for _ in range(2)] == [2, 2]
    world.crash("n1")
    world.restart("n1")
    assert len(ask(world, "app", "n1", lesson.Publish("new"))) == 1


def test_duplicates_leave_nothing_in_the_hold_back_queue(lesson):
    title = "messages are duplicated before and after their delivery"
    world = BroadcastCheck.replay({"CausalBroadcast": lesson.CausalBroadcast}, title, 1)
    assert world.violation is None
    assert [node.queue for node in world.nodes.values()] == [{}, {}, {}]


def test_a_forged_token_waits_forever_and_blocks_no_other_session(lesson):
    trial = sessions(lesson)
    ann = trial.sessions["ann"]
    ann.token = ann.served = {"r1": 99}
    trial.operate("ann", "read", at="r1")
    trial.wait(30)
    trial.operate("bob", "write", at="r1")
    assert ann.operation and trial.sessions["bob"].written


def test_a_silent_channel_keeps_a_snapshot_open_but_payments_continue(lesson):
    world = started(lesson.Branch, "office")
    world.cut({("n1", "n2")})
    assert ask(world, "office", "n1", lesson.TakeSnapshot("audit")) == []
    for _ in range(3):
        assert ask(world, "office", "n2", lesson.Pay("n1", 5)) == []
    assert (world["n1"].balance, world["n1"].reports["audit"].in_flight) == (1015, {"n2": [5, 5, 5]})


def test_each_write_in_a_burst_to_one_key_adds_a_millisecond_of_waiting(lesson):
    world = started(lesson.Shard, "client")
    began_s = world.now_s
    for number in range(300):
        world.send("client", "n1", lesson.CommitWrite(str(number), "key", "value"))
    world.run()
    assert world.now_s - began_s == pytest.approx(0.1 + 0.3, abs=0.05)


@pytest.mark.parametrize(("error_s", "holds"), [(0.049, True), (0.4, False)])
def test_commit_wait_is_strictly_serializable_only_while_the_clocks_keep_their_bound(lesson, error_s, holds):
    """Judge concurrent clients with the transaction checker, which knows nothing about timestamps."""
    world = started(lesson.Shard, "client")
    world.set_clock("n1", error_s)
    world.set_clock("n2", -error_s)
    generator = random.Random(1)
    operations = []

    def record(name, steps, called):
        operations.append(Operation(name, "txn", value=steps, result=steps, called=called, returned=world.now_us))

    async def write(ctx):
        for number in range(1, 15):
            for shard in world.servers:
                called = world.now_us
                await ctx.rpc(shard, lesson.CommitWrite(str(number), shard, str(number)))
                record("writer", [["append", shard, number]], called)
                await ctx.sleep(0.001)

    async def read(ctx):
        name = f"reader-{generator.random()}"
        for _ in range(15):
            await ctx.sleep(generator.uniform(0.001, 0.1))
            called = world.now_us
            latest = math.ceil(world.now_s * 1000) + generator.choice((0, 99))
            steps = []
            for shard in world.servers:
                reply = await ctx.rpc(shard, lesson.ReadAt(shard, latest))
                steps.append(["r", shard, list(range(1, int(reply.value or 0) + 1))])
            record(name, steps, called)

    for task in (write, read, read, read):
        world.spawn("client", task)
    world.run()
    assert len(operations) == 73
    assert bool(transactions(History(operations), model="strict-serializable")) == holds


def reboot(world, node, lose_disk=False):
    world.crash(node, lose_disk=lose_disk)
    world.restart(node)


def sessions(lesson):
    trial = SessionsCheck({"Gateway": lesson.Gateway}, "", 1)
    trial.start(2)
    return trial


def test_a_client_that_forgets_its_timestamp_can_get_a_smaller_one(lesson):
    world = started(lesson.HybridClock, "client")
    world.set_clock("n1", 0.2)
    [first] = ask(world, "client", "n1", lesson.Stamp([0, 0]))
    [forgotten] = ask(world, "client", "n2", lesson.Stamp([0, 0]))
    [remembered] = ask(world, "client", "n2", lesson.Stamp(first["timestamp"]))
    assert forgotten["timestamp"] < first["timestamp"] < remembered["timestamp"]


def test_a_client_that_forgets_its_token_can_miss_its_write(lesson):
    trial = sessions(lesson)
    trial.operate("ann", "write", at="r1")
    restarted = trial.sessions["ann"] = Session("ann")
    trial.operate("ann", "read", at="r2")
    assert (restarted.operation, restarted.read) == ({}, {})


def test_a_reused_snapshot_id_gets_no_reports_and_only_the_ids_accumulate(lesson):
    world = started(lesson.Branch, "office")
    assert [len(ask(world, "office", "n1", lesson.TakeSnapshot(name))) for name in "121"] == [2, 2, 0]
    assert (world["n1"].joined, world["n1"].reports, world["n1"].recording) == ({"1", "2"}, {}, {})


def test_a_new_write_with_an_old_id_is_acknowledged_and_not_stored(lesson):
    world = started(lesson.Shard, "client")
    [first], [second] = (ask(world, "client", "n1", lesson.CommitWrite("1", "key", value)) for value in "ab")
    assert first == second
    assert ask(world, "client", "n1", lesson.ReadAt("key", int(world.now_s * 1000))) == [{"value": "a"}]


def test_a_branch_that_restarts_alone_creates_money(lesson):
    world = started(lesson.Branch, "office")
    ask(world, "office", "n1", lesson.Pay("n2", 30))
    reboot(world, "n1")
    assert sum(report["balance"] for report in ask(world, "office", "n1", lesson.TakeSnapshot("1"))) == 2030


@pytest.mark.parametrize("is_durable", [True, False])
def test_timestamps_and_versions_survive_only_if_saves_are_durable(lesson, is_durable):
    world = started(lesson.HybridClock, "client")
    [before] = ask(world, "client", "n1", lesson.Stamp([1400, 0]))
    reboot(world, "n1", lose_disk=not is_durable)
    [after] = ask(world, "client", "n1", lesson.Stamp([0, 0]))
    assert (after["timestamp"] > before["timestamp"]) == is_durable

    world = started(lesson.Shard, "client")
    [write] = ask(world, "client", "n1", lesson.CommitWrite("1", "key", "a"))
    reboot(world, "n1", lose_disk=not is_durable)
    [read] = ask(world, "client", "n1", lesson.ReadAt("key", write["timestamp"]))
    assert (read["value"] == "a") == is_durable


@pytest.mark.parametrize("after", [[], [1400], [1400, "1"], ["1400", 1], [1400, 1, 1]])
def test_a_malformed_timestamp_raises_before_anything_is_saved(lesson, after):
    world = started(lesson.HybridClock, "client")
    with pytest.raises(LearnerError, match="on_stamp"):
        ask(world, "client", "n1", lesson.Stamp(after))
    assert world.hosts["n1"].disk == {}


def test_an_oversized_counter_is_adopted_until_the_clock_passes_it(lesson):
    world = started(lesson.HybridClock, "client")
    assert ask(world, "client", "n1", lesson.Stamp([1400, 2**40])) == [{"timestamp": [1400, 2**40 + 1]}]
    world.run(until_s=1.5)
    [reply] = ask(world, "client", "n1", lesson.Stamp([0, 0]))
    assert world.hosts["n1"].disk == {"last": [reply["timestamp"][0], 0]}


def test_a_vector_with_an_unknown_node_breaks_later_scans(lesson):
    node = lesson.CausalBroadcast()
    ctx = types.SimpleNamespace(me="n1", peers=["n2", "n3"])
    node.on_start(ctx)
    for post in (lesson.Post("n2", {"n2": 1, "n9": 0}, "malformed"), lesson.Post("n3", {"n3": 1}, "valid")):
        with pytest.raises(KeyError, match="n9"):
            node.on_post(post, post.origin, ctx)


@pytest.mark.parametrize("token", ["text", {"r9": 1}, {"r1": "1"}])
def test_a_malformed_token_raises_before_anything_is_inserted(lesson, token):
    trial = sessions(lesson)
    trial.world.observers.remove(trial.monitor)
    with pytest.raises(LearnerError, match=r"AttributeError|KeyError|TypeError"):
        ask(trial.world, "client", "g1", lesson.AddComment("lunch", "At noon?", token, ["r1", "r2"]))
    assert [packet.type for packet in trial.replicas.handled] == ["fetch"]


def test_a_replica_that_serves_only_reads_blocks_a_write(lesson):
    trial = sessions(lesson)
    fault = trial.world.hold("inserts at r1", lambda packet: (packet.type, packet.receiver) == ("insert", "r1"))
    trial.begin(trial.sessions["ann"], "write", "lunch", ["r1", "r2"])
    trial.wait(10)
    assert trial.replicas.topics == {"r1": {}, "r2": {}}
    fault.held.clear()
    trial.step_until(lambda: fault.held, timeout_s=1)
    trial.world.respond(fault.held[0], Error(11, "the disk is full"))
    with pytest.raises(LearnerError, match="the disk is full"):
        trial.world.run(until_s=20)


def test_a_branch_trusts_amounts_and_cannot_handle_a_duplicate_marker(lesson):
    world = started(lesson.Branch, "office")
    ask(world, "office", "n1", lesson.Pay("n2", -5000))
    assert world["n2"].balance == -4000
    ask(world, "office", "n1", lesson.TakeSnapshot("1"))
    world.inject("n1", "n2", lesson.Marker("1"))
    with pytest.raises(LearnerError, match="KeyError"):
        world.run()


def test_a_read_in_the_far_future_waits_while_versions_and_ids_accumulate(lesson):
    world = started(lesson.Shard, "client")
    world.send("client", "n1", lesson.ReadAt("key", 10**9))
    for number in range(20):
        world.send("client", "n1", lesson.CommitWrite(str(number), "key", "value"))
    world.run(until_s=86_400)
    assert [one.type for one in world.packets.values() if one.receiver == "client"] == ["write_committed"] * 20
    disk = world.hosts["n1"].disk
    assert len(disk["timestamps"]) == len(disk["versions"]["key"]) == 20


def in_two_threads(handle):
    """Call ``handle(meet)`` in two threads. Each call of `meet` waits for the other thread, as blocking I/O may."""
    barrier = threading.Barrier(2, timeout=60)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(handle, [barrier.wait] * 2))


def test_threads_without_a_lock_issue_the_same_timestamp(lesson):
    clock = started(lesson.HybridClock, "client")["n1"]
    issued = []

    def stamp(meet):
        ctx = types.SimpleNamespace(now=lambda: 1.0, save=lambda last: meet())
        ctx.reply = lambda request, reply: issued.append(reply.timestamp)
        clock.on_stamp(lesson.Stamp([0, 0]), "client", ctx)

    in_two_threads(stamp)
    assert issued[0] == issued[1]


def test_threads_without_a_lock_give_two_posts_the_same_number(lesson):
    node = started(lesson.CausalBroadcast, "app")["n1"]
    clocks = []

    def publish(meet):
        ctx = types.SimpleNamespace(me="n1", peers=["n2"])
        ctx.send = lambda receiver, sent: meet() if receiver == "app" else clocks.append(sent.clock)
        node.on_publish(lesson.Publish("text"), "app", ctx)

    in_two_threads(publish)
    assert clocks[0] == clocks[1]


def test_threads_without_a_lock_let_a_marker_overtake_a_debited_transfer(lesson):
    branch = started(lesson.Branch, "office")["n1"]
    channel = []

    def send(receiver, sent):
        if hasattr(sent, "amount"):
            with ThreadPoolExecutor(1) as pool:
                pool.submit(branch.join, "1", ctx).result()
        channel.append(type(sent).__name__)

    ctx = types.SimpleNamespace(peers=["n2"], send=send)
    branch.on_pay(lesson.Pay("n2", 30), "office", ctx)
    assert (branch.reports["1"].balance, channel) == (970, ["Marker", "Transfer"])


def test_threads_without_a_lock_commit_a_retried_write_twice(lesson):
    shard = started(lesson.Shard, "client")["n1"]

    def write(meet):
        readings_s = iter((1.0, 2.0))
        ctx = types.SimpleNamespace(now=lambda: next(readings_s), save=lambda **state: None, reply=lambda *_: None)
        ctx.load = lambda name, bound_ms: (meet(), bound_ms)[1]
        asyncio.run(shard.on_commit_write(lesson.CommitWrite("1", "key", "value"), "client", ctx))

    in_two_threads(write)
    assert len(shard.versions["key"]) == 2


def query(server, statement, *values):
    with psycopg.connect(server.url, autocommit=True) as connection:
        cursor = connection.execute(statement, values)
        return cursor.fetchone()[0] if cursor.description else None


@pytest.mark.long
def test_a_wal_token_gives_read_your_writes_only_after_a_synchronous_commit_and_until_a_failover():
    """The standby lags for as long as the test does not ship the primary's WAL files to it."""
    position = "SELECT pg_current_wal_lsn()::text"
    has_replayed = "SELECT pg_last_wal_replay_lsn() >= %s::pg_lsn"
    count = "SELECT count(*) FROM comments"
    with PostgreSQL(nodes=2).start(external=False) as servers:
        primary, standby = servers.nodes

        def ship(folder):
            standby.kill()
            shutil.rmtree(standby.data / folder)
            subprocess.run(["cp", "-Rp", primary.data / folder, standby.data / folder], check=True)
            (standby.data / "standby.signal").touch()
            standby.restart()

        query(primary, "CREATE TABLE comments (body text)")
        primary.terminate()
        ship("")
        primary.restart()
        with psycopg.connect(primary.url) as connection:
            connection.execute("INSERT INTO comments VALUES ('first')")
            (before_commit,) = connection.execute(position).fetchone()
            ship("pg_wal")
        token = query(primary, position)
        until(lambda: query(standby, has_replayed, before_commit))
        assert (query(standby, has_replayed, token), query(standby, count)) == (False, 0)
        ship("pg_wal")
        until(lambda: query(standby, has_replayed, token))
        assert query(standby, count) == 1

        with psycopg.connect(primary.url, autocommit=True) as connection:
            connection.execute("SET synchronous_commit = off")

            def token_precedes_write():
                insert = "INSERT INTO comments VALUES ('lost') RETURNING pg_current_wal_insert_lsn()::text"
                written = connection.execute(insert).fetchone()
                return connection.execute("SELECT pg_current_wal_lsn() < %s::pg_lsn", written).fetchone()[0]

            until(lambda: any(token_precedes_write() for _ in range(10)))

        query(primary, "INSERT INTO comments VALUES ('lost')")
        token = query(primary, position)
        primary.kill()
        standby.kill()
        (standby.data / "standby.signal").unlink()
        standby.restart()
        query(standby, "CREATE TABLE other AS SELECT generate_series(1, 10000)")
        assert query(standby, "SELECT pg_current_wal_lsn() >= %s::pg_lsn", token)
        assert query(standby, count) == 1
