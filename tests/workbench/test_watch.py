"""Watching shows what unchanged clients exchange, says what it cannot show, and changes no result."""

import asyncio
import random
import runpy
import socket
import time
from concurrent import futures

import nats
import pytest
import redis

from labsupport import Kafka, PostgreSQL, Proxy, Redis, spawn, watch_messages
from labsupport.observe.wiretap.lenient import LenientTap, Messages, running_servers
from labsupport.processes import platforms
from tests.support.kernels import lab_variables, started_kernel


def texts(watch):
    return [message.partition(": ")[2] for message in watch.messages]


def test_one_line_draws_a_cell_with_the_learners_names_also_the_second_time(tmp_path):
    cell = """watch = watch_messages()
async with await nats.connect(server.url) as billing, await nats.connect(server.url) as shop:
    subscription = await billing.subscribe("orders.new")
    await billing.flush()
    await billing.flush()
    await shop.publish("orders.new", b"order 1")
    await subscription.next_msg(timeout=60)
1 / 0"""
    setup = "import nats\nfrom labsupport import Nats, clean_up, watch_messages\nserver = Nats.shared().start()"
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:
        for _ in range(2):
            assert kernel.run(setup).error == ""
            assert kernel.run(cell).error == "ZeroDivisionError"
            assert kernel.run("clean_up()\nprint(*watch.messages, *watch.notes, sep='\\n')").stdout.splitlines() == [
                "billing -> NATS: SUB orders.new",
                'shop -> NATS: PUB orders.new "order 1"',
                'NATS -> billing: MSG orders.new "order 1"',
            ]


def test_a_lane_is_named_after_a_telling_variable_or_else_its_function(nats_server):
    async def announce():
        async with await nats.connect(nats_server.url) as printer:
            await printer.publish("cards", b"Ada")
            await printer.flush()
        async with await nats.connect(nats_server.url) as nc:
            await nc.publish("cards", b"")
            await nc.flush()

    with watch_messages() as watch, futures.ThreadPoolExecutor() as pool:
        pool.submit(asyncio.run, announce()).result()
    assert watch.messages == ['printer -> NATS: PUB cards "Ada"', 'announce -> NATS: PUB cards ""']


def test_a_process_from_an_earlier_cell_is_seen_but_not_its_past(server):
    def worker():
        store = redis.Redis.from_url(server.url, socket_timeout=None)
        print(store.set("before", 1))
        store.set("total", store.blpop("jobs")[1])

    process = spawn(worker)
    process.expect("True")
    with watch_messages() as watch, redis.Redis.from_url(server.url) as store:
        store.rpush("jobs", 5)
        process.wait()
    assert "worker -> Redis: SET total 5" in watch.messages
    assert "RPUSH jobs 5" in texts(watch)
    assert "before" not in str(watch.messages)
    assert not any("Redis" in note for note in watch.notes)


def test_two_processes_with_one_name_are_both_drawn(server):
    def save(value):
        redis.Redis.from_url(server.url).set("key", value)

    with watch_messages() as watch:
        spawn(save, "a").wait()
        spawn(save, "b").wait()
    assert texts(watch) == ["SET key a", "OK", "SET key b", "OK"]


def test_a_server_that_is_younger_than_a_process_gets_a_note(server):
    def worker():
        _, url = redis.Redis.from_url(server.url, socket_timeout=None).blpop("urls")
        store = redis.Redis.from_url(url.decode())
        print(store.set("key", 1))
        time.sleep(600)

    process = spawn(worker)
    with Redis().start(external=False) as later, watch_messages() as watch, redis.Redis.from_url(server.url) as store:
        store.rpush("urls", later.url)
        process.expect("True")
    assert "worker's connection to Redis is not shown" in watch.notes[0]


def test_an_older_connection_is_named_and_a_watched_one_outlives_its_cell(server):
    with redis.Redis.from_url(server.url) as older, redis.Redis.from_url(server.url) as newer:
        older.ping()
        with watch_messages() as watch:
            older.incr("unseen")
            number = newer.client_id()
            server.vitals()
        assert watch.messages == []
        assert "An earlier cell's connection to Redis" in watch.notes[0]
        with watch_messages() as watch:
            assert newer.client_id() == number
            newer.get("unseen")
    assert texts(watch) == ["GET unseen", '"1"']
    assert watch.notes == []
    assert server.password not in watch._diagram.page()


def test_a_list_of_clients_is_one_lane_and_each_server_has_its_own(server):
    cell = """with watch_messages() as watch:
    stores = [redis.Redis.from_url(each.url) for each in servers]
    def put(): stores[1].set("a", 1)
    put()
    stores[0].get("a")"""
    with Redis().start(external=False) as other:
        names = {"redis": redis, "watch_messages": watch_messages, "servers": [server, other]}
        for _ in range(2):
            exec(cell, names)
            assert names["watch"].messages[::2] == [
                "client -> Redis (servers[1]): SET a 1",
                "client -> Redis (servers[0]): GET a",
            ]
            names["kept"] = names["stores"][0].connection_pool.get_connection()


def test_connections_share_a_lane_unless_they_are_open_together(server):
    with watch_messages() as watch:
        for _ in range(3):
            with redis.Redis.from_url(server.url) as first, redis.Redis.from_url(server.url) as second:
                first.incr("a")
                second.incr("b")
    assert len({message.partition(" -> ")[0] for message in watch.messages if "INCRBY" in message}) == 2


@pytest.mark.parametrize("seed", range(3))
def test_a_flood_is_cut_with_a_note_and_arrives_whole(server, seed):
    choose = random.Random(seed)
    count, size = [(5_000, 20), (3, 6_000_000), (300, 150_000)][seed]
    values = [choose.randbytes(choose.randint(size // 2, size)) for _ in range(count)]
    with watch_messages() as watch, redis.Redis.from_url(server.url, socket_timeout=None) as store:
        pipeline = store.pipeline(transaction=False)
        for value in values:
            pipeline.echo(value)
        assert pipeline.execute() == values
    assert "later" in watch.notes[0]


def test_a_flood_does_not_starve_another_connection(server):
    def flood_and_ping():
        flooder.sendall(ping * 1_000)
        other.sendall(ping)

    ping = b"*1\r\n$4\r\nPING\r\n"
    with LenientTap() as tap, socket.socket() as flooder, socket.socket() as other:
        for name, client in [("other", other), ("flooder", flooder)]:
            client.connect(("127.0.0.1", tap.routes(name, running_servers().values())[server.port]))
            client.sendall(ping)
            client.recv(100)
        tap.shown = Messages()
        tap.call(flood_and_ping)  # In the tap's own thread, both have arrived before it reads either.
        other.recv(100)
        assert [event.who for event in tap.shown].index("other") < 100


def test_a_cell_and_a_process_are_drawn_through_a_proxy(server):
    def worker():
        redis.Redis.from_url(proxy.url).incr("visits")

    with Proxy(server).start() as proxy, watch_messages() as watch, redis.Redis.from_url(proxy.url) as store:
        store.incr("visits")
        spawn(worker).wait()
    assert [message.partition(": ")[2] for message in watch.messages] == [
        "INCRBY visits 1",
        "1",
        "INCRBY visits 1",
        "2",
    ]
    assert (watch.messages[-1], watch.notes) == ("Redis -> worker: 2", [])


def test_a_proxy_keeps_no_port_for_a_closed_tap(server):
    with Proxy(server) as proxy, redis.Redis.from_url(proxy.url) as store:
        with LenientTap() as tap:
            assert proxy.port in tap.routes("worker", running_servers().values())
        assert store.ping()
        assert [listener.getsockname()[1] for listener in proxy._acceptors] == [proxy.port]


def test_a_reply_that_a_proxy_blocks_is_drawn_as_lost(server):
    with Proxy(server) as proxy, watch_messages() as watch, redis.Redis.from_url(proxy.url) as store:
        connection = store.client().connection
        connection.send_command("INCR", "visits")
        connection.read_response()
        proxy.blackhole(toward="client")
        connection.send_command("INCR", "visits")
    assert ["lost" in message.partition(": ")[2] for message in watch.messages] == [False, False, False, True]
    assert "through the proxy" in watch.notes[0]


def test_the_server_and_not_the_tap_rejects_bad_data_and_connections(nats_server):
    address = ("127.0.0.1", nats_server.port)
    with watch_messages() as watch:
        with socket.create_connection(address) as client, client.makefile("rb") as lines:
            lines.readline()
            client.sendall(b"PUB\r\n")
            assert lines.readline().startswith(b"-ERR")
        nats_server.nodes[0].kill()
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)
    assert "could not be decoded" in watch.notes[0]


def test_postgresqls_client_is_seen_although_it_connects_in_c(tmp_path):
    with PostgreSQL().start(external=False) as postgres:
        import psycopg

        original = psycopg.connect
        with watch_messages() as watch, psycopg.connect(postgres.url) as connection:
            connection.execute("SELECT 41 + 1")
        with psycopg.connect(postgres.url) as older:
            for line, count in [("pass", 0), ("older.execute('SELECT 1')", 1)]:
                cell = tmp_path / f"cell_{count}.py"
                cell.write_text(f"with watch_messages() as watch: {line}")
                notes = runpy.run_path(str(cell), {"older": older, "watch_messages": watch_messages})["watch"].notes
                assert sum("An earlier cell's" in note for note in notes) == count
                assert len(notes) == (1 if platforms.PORTABLE else count)  # Only Linux can confirm silence.
    assert "SELECT 41 + 1" in str(watch.messages)
    assert psycopg.connect is original


@pytest.mark.long
def test_kafkas_clients_stay_behind_the_tap_on_every_broker():
    with Kafka(nodes=2).start(external=False) as kafka:
        import confluent_kafka.admin

        admin = confluent_kafka.admin.AdminClient(kafka.options)
        admin.create_topics([confluent_kafka.admin.NewTopic("orders", 2, 1)])["orders"].result()

        def produce():
            producer = confluent_kafka.Producer(kafka.options)
            for partition in range(2):
                producer.produce("orders", b"order", partition=partition)
            assert producer.flush(120) == 0

        with watch_messages() as watch:
            produce()
            assert spawn(produce, name="shop").wait() == 0
    assert len({message.partition(":")[0] for message in watch.messages if ": Produce " in message}) == 4
