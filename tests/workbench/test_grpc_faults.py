"""Under generated faults, a diagram of gRPC calls agrees with the client's results and with the server's own log."""

import json
import random
import socket
import threading
import time
from concurrent import futures

import grpc
import pytest
import redis

from labsupport import Proxy, spawn, watch_messages

TIMEOUT_S = 60
MAX_ATTEMPTS = 5
POLICY = {
    "maxAttempts": MAX_ATTEMPTS,
    "initialBackoff": "0.05s",  # With a backoff of one millisecond, gRPC itself can hang.
    "maxBackoff": "0.05s",
    "backoffMultiplier": 1,
    "retryableStatusCodes": ["ABORTED"],
}
RETRYING = [("grpc.service_config", json.dumps({"methodConfig": [{"name": [{}], "retryPolicy": POLICY}]}))]
FAULTS = ("none", "request", "reply", "slow", "busy", "busy", "DEADLINE_EXCEEDED", "UNAVAILABLE")


def start_bank(pay):
    methods = {"Pay": grpc.unary_unary_rpc_method_handler(pay, bytes.decode, str.encode)}
    bank = grpc.server(futures.ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("Bank", methods)])
    port = bank.add_insecure_port("127.0.0.1:0")
    bank.start()
    return bank, port


def run_bank(pay):
    bank, port = start_bank(pay)
    print(f"port {port}.")
    bank.wait_for_termination()


@pytest.fixture(params=["spawned", "in the kernel"])
def serve(request):
    def start(pay):
        if request.param == "spawned":
            return f"127.0.0.1:{spawn(run_bank, pay, name='Bank').expect(r'port ([0-9]+)[.]')[1]}"
        bank, port = start_bank(pay)
        request.addfinalizer(lambda: bank.stop(None).wait())
        return f"127.0.0.1:{port}"

    return start


def pay_on(channel):
    return channel.unary_unary("/Bank/Pay", str.encode, bytes.decode)


def wait_for(path):
    deadline = time.monotonic() + TIMEOUT_S
    while not path.exists():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def call_with_fault(address, request, fault, log):
    with Proxy(address) as network, grpc.insecure_channel(network.url, RETRYING) as channel:
        grpc.channel_ready_future(channel).result(TIMEOUT_S)
        if fault in ("request", "reply"):
            network.blackhole(toward="server" if fault == "request" else "client")
        call = pay_on(channel).future(request, 0.05 if fault == "request" else TIMEOUT_S)
        if fault == "reply":
            wait_for(log / f"{request} ended")
            network.reset()
        elif fault == "slow":
            wait_for(log / f"{request} run 1")
            call.cancel()
            wait_for(log / f"{request} ended")
        return call.code().name


@pytest.mark.parametrize("seed", range(2))
def test_the_diagram_shows_what_both_ends_did(serve, tmp_path, seed):
    def pay(request, context):
        _, fault, refusals = request.split()
        ended = threading.Event()
        context.add_callback(ended.set)
        context.add_callback((tmp_path / f"{request} ended").touch)
        run = len(list(tmp_path.glob(f"{request} run *"))) + 1
        (tmp_path / f"{request} run {run}").touch()
        if fault == "slow":
            ended.wait()
        elif fault == "busy" and run <= int(refusals):
            context.abort(grpc.StatusCode.ABORTED, "busy")
        elif fault.isupper():  # The client's library generates the same codes.
            context.abort(grpc.StatusCode[fault], "from the bank")
        return request

    choose = random.Random(seed)
    faults = choose.sample(FAULTS * 2, 2 * len(FAULTS))
    requests = {f"{number} {fault} {choose.randint(1, 6)}": fault for number, fault in enumerate(faults)}
    address = serve(pay)
    with watch_messages() as watch:
        codes = {request: call_with_fault(address, request, fault, tmp_path) for request, fault in requests.items()}

    expected = []
    for request, fault in requests.items():
        sent, reply, code = (
            f"client -> Bank: Pay({request!r})",
            f"Bank -> client: response({request!r})",
            codes[request],
        )
        runs = len(list(tmp_path.glob(f"{request} run *")))
        expected += [sent, "Bank -> client: ABORTED (busy)"] * (runs - 1)
        if not runs:
            expected += [f"{sent} (lost)", f"client: {code}"]
        elif code == "OK":
            expected += [sent, reply]
        elif fault in ("reply", "slow"):
            expected += [sent, *[f"{reply} (lost)"] * (fault == "reply"), f"client: {code}"]
        else:
            expected += [sent, f"Bank -> client: {code} ({'busy' if fault == 'busy' else 'from the bank'})"]
    assert [line for line in watch.messages if line != "Bank: too late to reply"] == expected
    assert watch.messages.count("Bank: too late to reply") == faults.count("slow")
    assert "raises" not in repr(watch)
    assert watch.notes == []


def test_a_server_that_uses_a_store_has_one_lane_and_gets_only_the_programs_metadata(serve, server):
    url = server.url

    def pay(request, context):
        with redis.Redis.from_url(url) as ledger:
            ledger.incr(request)
        return " ".join(sorted(item.key for item in context.invocation_metadata()))

    with grpc.insecure_channel(serve(pay)) as channel:
        older = pay_on(channel)
        with watch_messages() as watch:
            older("ann", TIMEOUT_S, [("token", "1")])
    assert watch.messages == [
        "client -> Bank: Pay('ann')",
        "Bank -> Redis: INCRBY ann 1",
        "Redis -> Bank: 1",
        "Bank -> client: response('token user-agent')",
    ]


def test_a_spawned_client_is_joined_with_its_server(serve):
    address = serve(lambda request, context: "paid")
    with watch_messages() as watch:
        spawn(lambda: pay_on(grpc.insecure_channel(address))("ann"), name="shop").wait()
    assert watch.messages == ["shop -> Bank: Pay('ann')", "Bank -> shop: response('paid')"]


def test_a_call_without_a_connection_has_no_arrow():
    with socket.create_server(("127.0.0.1", 0)) as silent, watch_messages() as watch:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        with grpc.insecure_channel(address) as channel, pytest.raises(grpc.RpcError):
            pay_on(channel)("ann", timeout=0.05)
    assert watch.messages == ["client: Pay('ann') fails with DEADLINE_EXCEEDED"]


def test_a_request_to_an_unobserved_server_is_neither_lost_nor_delivered():
    async def bank():
        async def pay(request, context):
            return b"paid"

        methods = {"Pay": grpc.unary_unary_rpc_method_handler(pay)}
        server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("Bank", methods)])
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        print(f"port {port}.")
        await server.wait_for_termination()

    port = spawn(bank).expect(r"port (\d+)\.")[1]
    with (
        watch_messages() as watch,
        Proxy(f"127.0.0.1:{port}") as network,
        grpc.insecure_channel(network.url) as channel,
    ):
        pay_on(channel)("ann")
        network.blackhole(toward="client")
        with pytest.raises(grpc.RpcError):
            pay_on(channel)("bob", timeout=0.05)
    assert watch.messages == [
        "client -> Bank: Pay('ann')",
        "Bank -> client: response('paid')",
        "client -> Bank: Pay('bob') (not seen to arrive)",
        "client: DEADLINE_EXCEEDED",
    ]


def test_a_call_that_cannot_start_has_no_arrow(serve):
    with grpc.insecure_channel(serve(lambda request, context: "paid")) as channel:
        pay = pay_on(channel)
        pay("ann")
        with watch_messages() as watch:
            with pytest.raises(grpc.RpcError):
                pay("bob", timeout=-1)
            channel.close()
            with pytest.raises(ValueError, match="closed"):
                pay("cy")
    assert watch.messages == [
        "client: Pay('bob') fails with DEADLINE_EXCEEDED",
        "client: Pay('cy') fails with ValueError",
    ]


@pytest.mark.parametrize("serve", ["in the kernel"], indirect=True)
def test_two_servers_with_separate_clients_have_a_lane_each(serve):
    addresses = {name: serve(lambda request, context: "paid") for name in ("ann", "bob")}
    with watch_messages() as watch:
        for name, address in addresses.items():
            spawn(lambda address: pay_on(grpc.insecure_channel(address))("cy"), address, name=name).wait()
    assert watch.messages[::2] == ["ann -> Bank 1: Pay('cy')", "bob -> Bank 2: Pay('cy')"]
