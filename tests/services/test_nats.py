"""Test the operations and failures of NATS that the lessons use."""

from __future__ import annotations

import asyncio

import nats
import pytest

from labsupport.errors import ServiceError
from labsupport.services import Nats
from tests.support.waiting import until


def run(coroutine):
    return asyncio.run(coroutine)


async def store(url, count, stream="ORDERS", replicas=1):
    client = await nats.connect(url)
    jetstream = client.jetstream()
    await jetstream.add_stream(name=stream, subjects=[f"{stream}.>"], num_replicas=replicas)
    number = 0
    while number < count:
        try:
            await jetstream.publish(f"{stream}.new", str(number).encode(), timeout=5)
            number += 1
        # The other servers learn about a new stream shortly after its leader does.
        except nats.js.errors.NoStreamResponseError:
            assert number == 0
            await asyncio.sleep(0.01)
    await client.close()


async def stored(urls, stream="ORDERS"):
    client = await nats.connect(urls, connect_timeout=5)
    state = (await client.jetstream(timeout=5).stream_info(stream)).state
    await client.close()
    return state.messages


@pytest.fixture(scope="module")
def single():
    with Nats() as service:
        yield service


@pytest.fixture(scope="module")
def cluster():
    with Nats(nodes=3) as service:
        yield service


def test_a_started_server_is_ready_and_has_no_data_from_the_readiness_probe(single):
    async def talk():
        client = await nats.connect(single.url, allow_reconnect=False)
        inbox = await client.subscribe("greetings.*")
        await client.publish("greetings.first", b"hello")
        message = await inbox.next_msg(timeout=5)
        streams = await client.jetstream().streams_info()
        await client.close()
        return message.data, streams

    assert run(talk()) == (b"hello", [])


def test_a_client_without_the_password_is_rejected(single):
    async def intrude():
        await nats.connect(f"nats://127.0.0.1:{single.port}", allow_reconnect=False, error_cb=ignore)

    async def ignore(_):
        pass

    with pytest.raises(nats.errors.Error):
        run(intrude())


def test_acknowledged_writes_survive_a_kill_and_a_restart():
    with Nats() as service:
        port = service.port
        run(store(service.url, 20))
        service.nodes[0].kill()
        assert service.nodes[0].state == "stopped"
        service.nodes[0].restart()
        assert (service.port, run(stored(service.url))) == (port, 20)


def test_a_paused_server_keeps_its_connections_and_responds_after_it_is_resumed(single):
    async def talk():
        client = await nats.connect(single.url)
        inbox = await client.subscribe("slow")
        await client.flush()
        single.nodes[0].pause()
        await client.publish("slow", b"late, not lost")
        with pytest.raises(nats.errors.TimeoutError):
            await inbox.next_msg(timeout=0.2)
        single.nodes[0].resume()
        message = await inbox.next_msg(timeout=10)
        await client.close()
        return message.data

    assert run(talk()) == b"late, not lost"


def test_a_single_server_is_the_leader_of_the_cluster_and_of_its_streams(single):
    run(store(single.url, 1, "ALONE"))
    assert single.leader() is single.leader("ALONE") is single.nodes[0]


def test_a_cluster_replaces_the_leader_of_a_stream(cluster):
    run(store(cluster.url, 10, "REPLICATED", replicas=3))
    first = cluster.leader("REPLICATED")
    first.kill()
    second = cluster.leader("REPLICATED", timeout_s=30)
    assert second is not first
    until(lambda: run(stored(cluster.urls, "REPLICATED")) == 10, "all ten messages", errors=(nats.errors.Error,))
    first.restart()
    assert [node.state for node in cluster.nodes] == ["running"] * 3
    until(lambda: run(stored(first.url, "REPLICATED")) == 10, "all ten messages", errors=(nats.errors.Error,))


@pytest.mark.long
def test_a_paused_stream_leader_is_replaced_and_acknowledged_messages_survive(cluster):
    run(store(cluster.url, 10, "FROZEN", replicas=3))
    first = cluster.leader("FROZEN")
    first.pause()
    others = [node for node in cluster.nodes if node is not first]
    until(lambda: cluster.leader("FROZEN", timeout_s=60) is not first)
    assert run(stored([node.url for node in others], "FROZEN")) == 10
    first.resume()
    until(lambda: cluster.leader("FROZEN", timeout_s=60) is not first)


@pytest.mark.long
def test_a_paused_metadata_leader_is_replaced(cluster):
    first = cluster.leader()
    first.pause()
    second = cluster.leader(timeout_s=30)
    assert second is not first
    first.resume()


def test_a_started_cluster_has_no_stream_from_the_readiness_probe():
    async def streams(url):
        client = await nats.connect(url)
        found = await client.jetstream(timeout=5).streams_info()
        await client.close()
        return found

    with Nats(nodes=3) as cluster:
        assert [run(streams(url)) for url in cluster.urls] == [[], [], []]


def test_without_a_majority_there_is_no_leader():
    with Nats(nodes=3) as cluster:
        for node in cluster.nodes[1:]:
            node.kill()
        with pytest.raises(ServiceError, match="for a leader"):
            cluster.leader(timeout_s=0.3)


def test_the_error_for_a_missing_stream_names_it(single):
    with pytest.raises(ServiceError, match="no stream 'NOWHERE'"):
        single.leader("NOWHERE")
