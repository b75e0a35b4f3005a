"""The code and advice of lesson 20 survive retries and faults, or have the limits that the lesson states."""

from __future__ import annotations

import random
import uuid
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
import redis

from labsupport import PostgreSQL, Redis
from labsupport.lessons.l20_replication.checks.clients import NAMES, Clients
from labsupport.lessons.l20_replication.contract import Chain, Command, ViewPing
from labsupport.sim.scripted import ScriptedWorld, StandIn
from labsupport.sim.scripted_faults import NETWORK_FAULTS, FaultInjector, generate
from tests.lessons.test_copied_protocols import run_cells

SERVERS = ("n1", "n2", "n3")


@pytest.fixture(scope="module")
def lesson():
    return run_cells("20", "x-20-1", "x-20-2", "x-20-3", "x-20-4")


def started(nodes, seed=0):
    world = ScriptedWorld(nodes, seed=seed, clients=dict.fromkeys(NAMES, StandIn))
    world.run(until_s=1.5)
    return world, Clients(world, lambda request: world["views"].view.primary)


def primary_backup(lesson, seed=0):
    return started({"views": lesson.ViewService, **dict.fromkeys(SERVERS, lesson.StoreServer)}, seed)


def result(clients, op, to="", within_s=2.0):
    request = clients.submit(op, to=to)
    assert clients.world.run(until_s=clients.world.now_s + within_s) is None
    return request.result


@pytest.mark.parametrize("seed", range(5))
def test_the_view_service_and_the_store_work_together(lesson, seed):
    world, clients = primary_backup(lesson, seed)
    injector = FaultInjector(world, lambda: world["views"].view.primary)
    injector.schedule(generate(random.Random(seed), NETWORK_FAULTS, duration_s=5.0))
    for _ in range(5):
        result(clients, "append", within_s=1.0)
    injector.end_faults()
    result(clients, "get")
    for downtime_s in (0.001, 10.0):
        world.reboot(world["views"].view.primary, downtime_s)
        value = result(clients, "append")
    assert sorted(value) == list("abcdefg")


def test_the_store_serves_while_the_view_service_is_unreachable(lesson):
    world, clients = primary_backup(lesson)
    world.partition(SERVERS)
    assert result(clients, "append", within_s=10.0) == "a"
    assert result(clients, "append") == "ab"
    world.heal()
    assert result(clients, "get") == "ab"


def test_a_broken_link_to_the_backup_stalls_the_store(lesson):
    world, clients = primary_backup(lesson)
    view = world["views"].view
    world.cut([(view.backup, view.primary)])
    assert result(clients, "append", within_s=10.0) is None
    world.heal()
    assert result(clients, "get") == "a"


def test_after_a_power_failure_the_store_does_not_serve_empty_data(lesson):
    world, clients = primary_backup(lesson)
    assert result(clients, "append") == "a"
    for server in SERVERS:
        world.reboot(server)
    assert result(clients, "get") is None


def test_a_removed_tail_that_still_runs_serves_stale_reads(lesson):
    world, clients = started({"master": StandIn, "n1": lesson.ChainServer, "n2": lesson.ChainServer})
    world.send("master", "n2", Chain(1, ["n1", "n2"], None))
    world.send("master", "n1", Chain(2, ["n1"], None))
    assert result(clients, "append", to="n1") == "a"
    clients.submit("get", to="n2")
    world.run(until_s=world.now_s + 1)
    assert world.found.kind == "stale"


def test_a_cache_outlasts_its_origin_by_one_term_and_then_recovers(lesson):
    world, clients = started({"origin": lesson.Origin, "cache": lesson.Cache})
    result(clients, "append", to="origin")
    result(clients, "get", to="cache", within_s=0.1)
    world.reboot("origin", downtime_s=10.0)
    assert [result(clients, "get", to="cache", within_s=4.0) for _ in range(3)] == ["a", None, "a"]


def test_a_ping_cannot_acknowledge_a_future_view(lesson):
    world, clients = primary_backup(lesson)
    primary = world["views"].view.primary
    world.inject(primary, "views", ViewPing(1, 99), as_rpc=True)
    assert result(clients, "append") == "a"
    world.crash(primary)
    assert result(clients, "get") == "a"


def test_a_view_service_that_restarts_empty_can_appoint_a_spare(lesson):
    world, clients = primary_backup(lesson)
    result(clients, "append")
    (spare,) = set(SERVERS) - set(world["views"].view.incarnations)
    world.partition(["views", spare])
    world.reboot("views")
    world.run(until_s=world.now_s + 1)
    assert (world["views"].view.number, world["views"].view.primary) == (1, spare)


def test_a_primary_that_reuses_its_incarnation_serves_empty_data(lesson):
    class Diskless(lesson.StoreServer):
        def on_start(self, ctx):
            ctx.save(incarnation=0)
            super().on_start(ctx)

    world, clients = started({"views": lesson.ViewService, "n1": Diskless, "n2": Diskless})
    result(clients, "append")
    world.reboot(world["views"].view.primary)
    request = clients.submit("get")
    world.run(until_s=world.now_s + 1)
    assert request.result == ""


def test_a_primary_that_receives_no_views_stalls_when_its_backup_fails(lesson):
    world, clients = primary_backup(lesson)
    view = world["views"].view
    world.cut([("views", view.primary)])
    world.crash(view.backup)
    assert result(clients, "append") is None
    assert view.backup in world["views"].last_ping
    world.heal()
    assert result(clients, "get") == "a"


class Store:
    """One of the three stores, with clients that need not follow the rules."""

    def __init__(self, lesson, design):
        self.writer = "n1"
        self.reader = "n2"
        if design == "primary-backup":
            self.world, _ = started({"views": lesson.ViewService} | dict.fromkeys(SERVERS, lesson.StoreServer))
            self.writer = self.reader = self.world["views"].view.primary
        elif design == "chain":
            self.world, _ = started({"master": StandIn} | dict.fromkeys(SERVERS, lesson.ChainServer))
            self.announce(Chain(1, ["n1", "n2"], None))
        else:
            self.world, _ = started({"origin": lesson.Origin, "n2": lesson.Cache})
            self.writer = "origin"

    def wait(self, duration_s):
        assert self.world.run(until_s=self.world.now_s + duration_s) is None

    def announce(self, chain):
        for server in chain.servers:
            self.world.send("master", server, chain)
        self.wait(0.3)

    def send(self, client, seq, op, key, value="", to=""):
        """Send a command once, and return the values of its results."""
        before = len(self.world.packets)
        server = to or (self.reader if op == "get" else self.writer)
        self.world.send(client, server, Command(client, seq, op, key, value))
        self.wait(0.3)
        return [one.fields["value"] for one in list(self.world.packets.values())[before:] if one.receiver == client]

    def limit_messages(self, size):
        self.world.drop("large messages", lambda packet: len(str(packet.fields)) > size)


@pytest.fixture(params=["primary-backup", "chain", "leases"])
def store(lesson, request):
    return Store(lesson, request.param)


def test_a_retry_takes_effect_once_unless_its_session_has_expired(store):
    assert [store.send("c1", 1, "append", "x", "a") for _ in range(2)] == [["a"], ["a"]]
    for server in store.world.servers:
        getattr(store.world[server], "sessions", {}).clear()
    assert store.send("c1", 1, "append", "x", "a") == ["aa"]


def test_a_restarted_client_needs_a_new_name(store):
    store.send("c1", 1, "append", "x", "a")
    assert store.send("c1", 1, "append", "x", "b") == ["a"]
    assert store.send("c2", 1, "append", "x", "b") == ["ab"]
    assert set(store.world[store.writer].sessions) == {"c1", "c2"}


def test_a_thread_that_another_overtakes_under_the_same_name_loses_its_append(store):
    store.send("c1", 2, "append", "x", "b")
    assert store.send("c1", 1, "append", "x", "a") == [None]
    assert store.send("c2", 1, "get", "x") == ["b"]


def test_a_malformed_command_does_not_affect_later_ones(store):
    assert store.send("c1", 1, "put", "x", "a") == []
    assert store.send("c2", 1, "append", "x", "b") == ["b"]


def test_a_key_is_still_cached_after_a_malformed_command(lesson):
    store = Store(lesson, "leases")
    store.send("c1", 1, "put", "x")
    store.send("c2", 1, "get", "x")
    store.world.crash("origin")
    assert store.send("c2", 2, "get", "x") == [""]


def test_a_cache_does_not_confirm_an_append(lesson):
    assert Store(lesson, "leases").send("c1", 1, "append", "x", "a", to="n2") == []


@pytest.mark.parametrize(("design", "table", "length"), [("primary-backup", "queue", 2), ("chain", "sent", 11)])
def test_an_oversized_command_blocks_later_appends_which_accumulate(lesson, design, table, length):
    store = Store(lesson, design)
    store.limit_messages(1000)
    store.send("c1", 1, "append", "x", "a" * 1000)
    assert not any(store.send("c2", 1, "append", "y", "b") for _ in range(10))
    assert len(getattr(store.world[store.writer], table)) == length


@pytest.mark.parametrize("design", ["primary-backup", "chain"])
@pytest.mark.parametrize(("size", "expected"), [(1000, []), (10_000, [""])])
def test_a_new_replica_stalls_the_store_if_the_state_is_oversized(lesson, design, size, expected):
    store = Store(lesson, design)
    store.limit_messages(size)
    assert store.send("c1", 1, "append", "x", "a" * 600)
    if design == "chain":
        store.announce(Chain(2, list(SERVERS), "n3"))
        store.reader = "n3"
    else:
        store.world.crash(store.world["views"].view.backup)
    store.wait(1.5)
    assert store.send("c2", 1, "get", "y") == expected


def test_an_oversized_fill_affects_only_its_key(lesson):
    store = Store(lesson, "leases")
    store.limit_messages(1000)
    store.send("c1", 1, "append", "x", "a" * 1000)
    assert store.send("c2", 1, "get", "x") == []
    assert store.send("c3", 1, "get", "y") == [""]


def test_a_chain_needs_no_master_to_recover_from_a_broken_link(lesson):
    store = Store(lesson, "chain")
    store.world.cut([("n1", "n2")])
    assert store.send("c1", 1, "append", "x", "a") == []
    store.wait(10)
    assert store.send("c2", 1, "get", "x") == [""]
    store.world.heal()
    store.wait(0.3)
    assert store.send("c2", 2, "get", "x") == ["a"]


def test_a_tail_that_restarts_under_its_name_serves_empty_data(lesson):
    store = Store(lesson, "chain")
    assert store.send("c1", 1, "append", "x", "a") == ["a"]
    store.world.reboot("n2")
    store.wait(0.1)
    store.announce(Chain(1, ["n1", "n2"], None))
    assert store.send("c2", 1, "get", "x") == [""]


@pytest.mark.parametrize(
    ("node", "table", "value"), [("n2", "entries", "a"), ("n2", "invalidations", ""), ("origin", "leases", "")]
)
def test_only_entries_can_be_evicted_at_any_time(lesson, node, table, value):
    store = Store(lesson, "leases")
    fault = store.world.hold("fills", lambda packet: packet.type == "fill")
    for command in [("c1", 1, "get", "x"), ("c2", 1, "append", "x", "a")]:
        store.send(*command)
        getattr(store.world[node], table).clear()
    store.world.lift(fault)
    store.wait(0.1)
    assert store.send("c3", 1, "get", "x") == [value]


@pytest.fixture(scope="module")
def postgres():
    with PostgreSQL().start(external=False) as server:
        yield server


@pytest.mark.xdist_group("cache-aside")
class TestCacheAside:
    @pytest.fixture
    def shop(self, postgres):
        with Redis().start(external=False) as valkey:
            given = {"postgres": postgres, "valkey": valkey, "psycopg": psycopg, "redis": redis, "uuid": uuid}
            shop = run_cells("20", "cache-aside", "fill-run", "token-run", **given)
            shop.write_price("lamp", 10)
            with shop.cache:
                yield shop

    def test_a_write_during_an_outage_commits_and_needs_another_invalidation(self, shop):
        assert shop.read_price_with_token("lamp") == 10
        shop.valkey.nodes[0].terminate()
        with pytest.raises(redis.ConnectionError):
            shop.read_price_with_token("lamp")
        with pytest.raises(redis.ConnectionError):
            shop.write_price("lamp", 12)
        shop.valkey.nodes[0].restart()
        assert (shop.query_price("lamp"), shop.read_price_with_token("lamp")) == (12, 10)
        shop.write_price("lamp", 12)
        assert shop.read_price_with_token("lamp") == 12

    @pytest.mark.long
    def test_a_silent_cache_causes_a_timeout(self, shop):
        shop.valkey.nodes[0].pause()
        with pytest.raises(redis.TimeoutError):
            shop.read_price_with_token("lamp")
        shop.valkey.nodes[0].resume()
        assert shop.read_price_with_token("lamp") == 10

    def test_a_full_cache_fails_a_miss_unless_it_evicts(self, shop):
        limit = shop.cache.info("memory")["used_memory"] + 1_000_000
        for number in range(40):
            shop.cache.setrange(f"other:{number}", 100_000, "x")
        shop.cache.config_set("maxmemory", limit)
        with pytest.raises(redis.OutOfMemoryError):
            shop.read_price_with_token("lamp")
        shop.cache.config_set("maxmemory-policy", "allkeys-lru")
        assert shop.read_price_with_token("lamp") == 10

    def test_a_failed_query_leaves_a_token_that_only_the_first_reader_cannot_parse(self, shop):
        def unreachable(item):
            raise psycopg.OperationalError

        with pytest.raises(psycopg.OperationalError):
            shop.read_price_with_token("lamp", query=unreachable)
        shop.cache.persist("price:lamp")
        assert shop.read_price_with_token("lamp") == 10
        with pytest.raises(ValueError, match="token"):
            shop.read_price("lamp")

    def test_threads_that_share_the_client_leave_no_stale_value(self, shop):
        def write_and_read(price):
            shop.write_price("lamp", price)
            return shop.read_price_with_token("lamp")

        with ThreadPoolExecutor(4) as threads:
            assert set(threads.map(write_and_read, range(8))) <= set(range(8))
        assert shop.read_price_with_token("lamp") == shop.query_price("lamp")
