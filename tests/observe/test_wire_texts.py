"""Test the texts that a learner sees, with real clients that talk to real servers through the wiretap."""

from __future__ import annotations

import asyncio
import contextlib
import re
import socket
import threading
from urllib.parse import urlsplit

import pytest

from labsupport import environment, services
from labsupport.observe.wiretap import Wiretap
from labsupport.observe.wiretap.narrators.narrator import UNDECODED
from labsupport.services import etcd_client as etcd
from labsupport.services.network import ports
from tests.support.waiting import until

WAIT_S = 60


@pytest.fixture
def tap():
    with Wiretap() as tap:
        yield tap
    assert UNDECODED.text not in [event.text for event in tap.shown]


def story(tap: Wiretap) -> list[str]:
    """Return the lines that are not folded."""
    return [str(event) for event in tap.shown if not event.is_routine]


def assert_shows(tap: Wiretap, *expected: str) -> None:
    """Require these lines in this order, with any others between them. "…" stands for any text."""
    lines = iter(story(tap))
    for wanted in expected:
        pattern = ".*".join(map(re.escape, wanted.split("…")))
        assert any(re.fullmatch(pattern, line) for line in lines), "\n".join([f"No line {wanted} in:", *story(tap)])


def assert_hides(tap: Wiretap, secret: str | None) -> None:
    assert secret and not any(secret in f"{event} {event.label}" for event in tap.shown)


@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_shows_results_transactions_and_the_keys_of_a_long_script(tap, protocol):
    import redis

    with services.Redis() as server, redis.Redis.from_url(tap.relay(server.url, "ann"), protocol=protocol) as client:
        for name in ("ann", "bob"):
            client.set("lock", name, nx=True, px=60_000)
        client.pipeline().hsetnx("sums", "job", 3).incrby("total", 3).execute()
        client.eval(f"-- {'long ' * 99}\nreturn 0", 1, "lock", "token")
        with client.pipeline() as pipeline, pytest.raises(redis.WatchError):
            pipeline.watch("total")
            client.get("lock")
            client.incr("total")
            pipeline.multi()
            pipeline.set("total", 0).execute()
        assert_hides(tap, urlsplit(server.url).password)
    assert story(tap)[:4] == [
        "ann -> Redis: SET lock ann NX PX 60000",
        "Redis -> ann: OK",
        "ann -> Redis: SET lock bob NX PX 60000",
        "Redis -> ann: nil",
    ]
    assert_shows(
        tap,
        "ann -> Redis: MULTI",
        "ann -> Redis: EXEC",
        "Redis -> ann: [1, 3] (for EXEC of HSETNX sums, INCRBY total)",
        'ann -> Redis: EVAL "-- long…... 1 lock token',
        "Redis -> ann: 0",
        'Redis -> ann: "ann"',
        "Redis -> ann: nil (EXEC was aborted, because a watched key has changed)",
    )


def test_rabbitmq_shows_tags_confirms_returns_and_channel_errors(tap):
    import pika

    with services.RabbitMQ() as server, pika.BlockingConnection(pika.URLParameters(tap.relay(server.url))) as client:
        channel = client.channel()
        channel.confirm_delivery()
        channel.queue_declare("jobs", durable=True, arguments={"x-message-ttl": 600_000})
        channel.basic_publish("", "jobs", b"one", pika.BasicProperties(delivery_mode=2, headers={"attempt": 2}))
        with pytest.raises(pika.exceptions.UnroutableError):
            channel.basic_publish("", "jbos", b"two", mandatory=True)
        channel.basic_nack(channel.basic_get("jobs")[0].delivery_tag, requeue=True)
        channel.basic_ack(until(lambda: channel.basic_get("jobs")[0]).delivery_tag)
        with pytest.raises(pika.exceptions.ChannelClosedByBroker):
            channel.queue_declare("missing", passive=True)
        assert_hides(tap, urlsplit(server.url).password)
    assert_shows(
        tap,
        "worker -> RabbitMQ: queue.declare queue=jobs durable=true x-message-ttl=600000 ms",
        'worker -> RabbitMQ: basic.publish exchange="" routing_key=jobs delivery_mode=2 attempt=2 one',
        "RabbitMQ -> worker: basic.ack delivery_tag=1 (publisher confirm) one",
        'RabbitMQ -> worker: basic.return reply_code=312 reply_text=NO_ROUTE exchange="" routing_key=jbos two',
        "worker -> RabbitMQ: basic.nack delivery_tag=1 requeue=true one",
        "RabbitMQ -> worker: basic.get-ok delivery_tag=2 routing_key=jobs redelivered=true …one",
        "worker -> RabbitMQ: basic.ack delivery_tag=2 one",
        "RabbitMQ -> worker: channel.close reply_code=404 …NOT_FOUND…",
    )


def test_rabbitmq_shows_no_header_or_argument_as_the_property_or_field_of_that_name(tap):
    import pika

    with services.RabbitMQ() as server, pika.BlockingConnection(pika.URLParameters(tap.relay(server.url))) as client:
        channel = client.channel()
        channel.queue_declare("brief", exclusive=True, arguments={"durable": True})
        headers = {"delivery_mode": 2, "expiration": 5, "routing_key": "b", "attempt": 1}
        channel.basic_publish("", "a", b"one", pika.BasicProperties(expiration="60000", headers=headers))
    assert_shows(
        tap,
        "worker -> RabbitMQ: queue.declare queue=brief durable=false exclusive=true arguments.durable=true",
        'worker -> RabbitMQ: basic.publish exchange="" routing_key=a expiration=60000 ms '
        "headers.delivery_mode=2 headers.expiration=5 headers.routing_key=b attempt=1 one",
    )


def test_nats_shows_durations_in_seconds_and_no_header_as_a_field(tap):
    import nats

    async def talk(url: str) -> None:
        async with await nats.connect(url, connect_timeout=WAIT_S) as client:
            stream = client.jetstream(timeout=WAIT_S)
            await stream.add_stream(name="ORDERS", subjects=["orders"], max_age=90)
            await stream.publish("orders", b"one")
            config = nats.js.api.ConsumerConfig(ack_wait=30, backoff=[30, 7200], max_deliver=5)
            orders = await stream.pull_subscribe("orders", "billing", config=config)
            await (await orders.fetch(timeout=WAIT_S))[0].nak(delay=0.5)
            await client.publish("jobs", b"two", headers={"reply": "me", "attempt": "1"})
            await client.flush(WAIT_S)

    with services.Nats() as server:
        asyncio.run(talk(tap.relay(server.url)))
    assert_shows(
        tap,
        "worker -> NATS: PUB $JS.API.STREAM.CREATE.ORDERS …max_age=90 s…",
        "worker -> NATS: PUB …ack_wait=30 s max_deliver=5 backoff=[30 s, 7200 s]…",
        "worker -> NATS: -NAK delay=0.5 s stream_seq=1 num_delivered=1 one",
        "worker -> NATS: HPUB jobs headers.reply=me attempt=1 two",
    )


def test_nats_shows_subscriptions_statuses_sequences_and_revisions(tap):
    import nats

    async def talk(url: str) -> None:
        async with await nats.connect(url, connect_timeout=WAIT_S) as client:
            await (await client.subscribe("jobs", queue="workers")).unsubscribe()
            with pytest.raises(nats.errors.NoRespondersError):
                await client.request("jobs", b"sum", timeout=WAIT_S)
            stream = client.jetstream(timeout=WAIT_S)
            await stream.add_stream(name="ORDERS", subjects=["orders"])
            await stream.publish("orders", b"one")
            orders = await stream.pull_subscribe("orders", "billing")
            await (await orders.fetch(timeout=WAIT_S))[0].nak()
            await (await orders.fetch(timeout=WAIT_S))[0].ack()
            bucket = await stream.create_key_value(bucket="accounts")
            await bucket.put("ann", b"5")
            await bucket.get("ann")
            with pytest.raises(nats.js.errors.KeyWrongLastSequenceError):
                await bucket.update("ann", b"6", last=7)

    with services.Nats() as server:
        asyncio.run(talk(tap.relay(server.url)))
    assert_shows(
        tap,
        "worker -> NATS: SUB jobs queue=workers",
        "worker -> NATS: UNSUB jobs",
        "NATS -> worker: HMSG 503 No Responders (for jobs)",
        "NATS -> worker: MSG stream=ORDERS seq=1 (for orders)",
        "worker -> NATS: -NAK stream_seq=1 num_delivered=1 one",
        "NATS -> worker: MSG orders stream_seq=1 num_delivered=2 one",
        "worker -> NATS: +ACK stream_seq=1 num_delivered=2 one",
        "NATS -> worker: MSG revision=1 (for $KV.accounts.ann)",
        "NATS -> worker: …MSG $KV.accounts.ann revision=1 5",
        "worker -> NATS: HPUB $KV.accounts.ann Nats-Expected-Last-Subject-Sequence=7 6",
        "NATS -> worker: MSG error 10071: wrong last sequence: 1 (for $KV.accounts.ann)",
    )
    assert not any(re.search(r"_INBOX\.\w{5}", event.text) for event in tap.shown)


def test_etcd_shows_decoded_keys_failed_transactions_and_watch_events(tap):
    with services.Etcd() as server:
        url = tap.relay(server.url)
        revision = etcd.put(url, "leader", "ann")
        absent = {"key": etcd.coded("leader"), "target": "CREATE", "create_revision": 0}
        put = {"request_put": {"key": etcd.coded("leader"), "value": etcd.coded("bob")}}
        etcd.ask(url, "kv/txn", compare=[absent], success=[put])
        etcd.read(url, "nothing/")
        etcd.grant(url, 30)
        with contextlib.closing(etcd.changes(url, "leader", revision)) as changes:
            next(changes)
    assert_shows(
        tap,
        "worker -> etcd: kv/put key=leader value=ann…",
        "worker -> etcd: kv/txn compare=[create(leader) = 0] success=[put leader value=bob]",
        f"etcd -> worker: 200 OK revision={revision} succeeded=false",
        f"etcd -> worker: 200 OK revision={revision} count=0",
        "worker -> etcd: lease/grant TTL=30 s",
        f"worker -> etcd: watch key=leader …start_revision={revision}",
        "etcd -> worker: watch event …events=[PUT leader …value=ann]",
    )


def test_dynamodb_shows_expressions_with_their_values_and_the_error(tap):
    with services.DynamoDB() as server:
        import boto3

        client = boto3.client("dynamodb", **server.options | {"endpoint_url": tap.relay(server.url)})
        client.create_table(
            TableName="accounts",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        with contextlib.closing(client), pytest.raises(client.exceptions.ConditionalCheckFailedException):
            client.update_item(
                TableName="accounts",
                Key={"id": {"S": "ann"}},
                UpdateExpression="SET #b = #b - :amount",
                ConditionExpression="#b >= :amount",
                ExpressionAttributeNames={"#b": "balance"},
                ExpressionAttributeValues={":amount": {"N": "30"}},
            )
    assert_shows(
        tap,
        "worker -> DynamoDB: UpdateItem accounts {id: ann} SET balance = balance - 30 if balance >= 30",
        "DynamoDB -> worker: 400 … ConditionalCheckFailedException…",
    )


def test_zookeeper_shows_paths_errors_and_watch_events(tap):
    with services.ZooKeeper() as server:
        from kazoo.client import KazooClient

        client = KazooClient(tap.relay(f"zookeeper://{server.hosts}").rpartition("@")[2], timeout=WAIT_S)
        client.start(WAIT_S)
        notified = threading.Event()
        path = client.create("/n-", b"ann", ephemeral=True, sequence=True)
        client.exists(path, watch=lambda event: notified.set())
        client.delete(path)
        client.exists(path)
        assert notified.wait(WAIT_S)
        before = len(tap.events)
        for deleted in ("/a", "/missing"):
            with client.transaction() as transaction:
                transaction.check("/", -1)
                transaction.set_data("/", b"x")
                transaction.create("/a")
                transaction.delete(deleted)
        client.stop()
        client.close()
    assert_shows(
        tap,
        "worker -> ZooKeeper: create /n- data=ann EPHEMERAL_SEQUENTIAL",
        f"ZooKeeper -> worker: OK {path} (for create)",
        f"worker -> ZooKeeper: exists {path} watch=true",
        f"ZooKeeper -> worker: watch event NodeDeleted {path}",
        f"ZooKeeper -> worker: NONODE (for exists {path})",
    )
    assert [" ".join([event.kind, *event.words]) for event in tap.events[before:]] == [
        *("command create /a", "command delete /a", "reply create /a", "reply delete /a"),
        *("command create /a", "command delete /missing"),
        *("reply create /a rolled back", "reply delete /missing NONODE"),
    ]


def test_gearman_shows_a_failed_job_and_the_tap_can_refuse_connections(tap):
    environment.add("gearman")
    import gearman

    def fail(worker, job):
        worker.after_poll = lambda activity: False
        raise RuntimeError("out of paper")

    with services.Gearman() as server:
        url = f"gearman://{server.hosts[0]}"
        hosts = {who: tap.relay(url, who, may_refuse=True).rpartition("@")[2] for who in ("client", "worker")}
        host, port = hosts["client"].split(":")
        for _ in range(2):
            with tap.refusing():
                with pytest.raises(ConnectionRefusedError):
                    socket.create_connection((host, port))
                # Neither another service nor an outgoing connection can take the port meanwhile.
                with socket.socket(type=socket.SOCK_DGRAM) as claim, pytest.raises(OSError, match="in use"):
                    claim.bind((host, int(port)))
                assert ports.LOWEST <= int(port) < ports.HIGHEST
        worker = gearman.GearmanWorker([hosts["worker"]])
        worker.register_task(b"label", fail)
        thread = threading.Thread(target=worker.work, args=(0.1,))
        thread.start()
        client = gearman.GearmanClient([hosts["client"]])
        client.submit_job("label", "Zoë".encode(), poll_timeout=WAIT_S)
        client.shutdown()
        thread.join()
    assert_shows(
        tap,
        "client -> Gearman: SUBMIT_JOB function=label unique=… data=Zoë",
        "Gearman -> worker: JOB_ASSIGN_UNIQ handle=H:1 function=label unique=… data=Zoë",
        "worker -> Gearman: WORK_FAIL handle=H:1",
        "Gearman -> client: WORK_FAIL handle=H:1",
    )
    assert not tap.events


@pytest.mark.long
def test_kafka_shows_keys_partitions_offsets_and_transactions(tap):
    with services.Kafka() as server:
        from confluent_kafka import Consumer, Producer, TopicPartition

        server.create_topic("jobs", 2)
        options = server.options | {"bootstrap.servers": tap.relay(server.url).rpartition("@")[2]}
        consumer = Consumer(options | {"group.id": "ledger", "enable.auto.commit": False})
        with Producer(options | {"transactional.id": "bank", "compression.type": "gzip"}) as producer:
            producer.init_transactions(WAIT_S)
            producer.begin_transaction()
            producer.produce("jobs", "x" * 200, key="ann", partition=1)
            group = consumer.consumer_group_metadata()
            producer.send_offsets_to_transaction([TopicPartition("jobs", 0, 7)], group, WAIT_S)
            producer.commit_transaction(WAIT_S)
        consumer.assign([TopicPartition("jobs", 1, 0)])
        consumer.commit(consumer.poll(WAIT_S), asynchronous=False)
        consumer.close()
    assert_shows(tap, "worker -> Kafka: TxnOffsetCommit group=ledger jobs partition=0 offset=7")
    assert_shows(
        tap,
        "worker -> Kafka: Produce acks=all transactional.id=bank jobs partition=1 sequence=0 key=ann x… (200 bytes)",
        "Kafka -> worker: ProduceResponse jobs partition=1 base_offset=0",
        "worker -> Kafka: EndTxn commit transactional.id=bank",
        "Kafka -> worker: FetchResponse jobs partition=1 …offset=0 key=ann x…",
        "worker -> Kafka: OffsetCommit group=ledger jobs partition=1 offset=1",
        "Kafka -> worker: OffsetCommitResponse OK",
    )


@pytest.mark.long
def test_cassandra_shows_bound_values_consistency_levels_and_whether_a_write_was_applied(tap, monkeypatch):
    from cassandra.connection import locally_supported_compressions

    from labsupport.services.cassandra import open_session

    monkeypatch.setitem(locally_supported_compressions, "lz4", (bytes, bytes))  # Pretend that lz4 is installed.
    with services.Cassandra() as server:
        from cassandra import ConsistencyLevel

        session = open_session(server.url)
        replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
        session.execute(f"CREATE KEYSPACE theatre WITH replication = {replication}")
        session.execute("CREATE TABLE theatre.seats (seat int PRIMARY KEY, person text)")
        session.cluster.shutdown()
        session = open_session(tap.relay(server.nodes[0].url))
        book = session.prepare("INSERT INTO theatre.seats (seat, person) VALUES (?, ?) IF NOT EXISTS")
        book.consistency_level = ConsistencyLevel.QUORUM
        book.serial_consistency_level = ConsistencyLevel.SERIAL
        for person in ("ann", "bob"):
            session.execute(book, (12, person))
        session.execute(session.prepare("SELECT person FROM theatre.seats WHERE seat = ?"), (12,))
        session.execute("DELETE FROM theatre.seats WHERE seat = 12")
        session.execute("ALTER TABLE theatre.seats ADD price int")
        session.cluster.shutdown()
    assert story(tap)[0].startswith("worker -> Cassandra: INSERT")
    assert_shows(
        tap,
        "worker -> Cassandra: INSERT …IF NOT EXISTS values=(12, 'ann') consistency=QUORUM serial_consistency=SERIAL",
        "Cassandra -> worker: RESULT [applied]=True",
        "Cassandra -> worker: RESULT [applied]=False, seat=12, person='ann'",
        "Cassandra -> worker: RESULT person='ann'",
        "Cassandra -> worker: RESULT Void",
        "Cassandra -> worker: RESULT Schema_change",
    )
