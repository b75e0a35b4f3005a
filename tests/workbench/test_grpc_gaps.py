"""A watch names the gRPC traffic that it cannot observe, and a changed grpcio costs only gRPC's lanes."""

import asyncio
import gc
import sys
import types

import grpc
import pytest
import redis
from grpc import _channel, _common, _server
from grpc._cython import cygrpc

from labsupport import Redis, spawn, watch_messages
from labsupport.observe.rpc import hooks
from labsupport.observe.rpc import server as server_hooks
from labsupport.workbench import watch as watch_module
from labsupport.workbench.grpc_watch import NOTES
from tests.workbench.test_grpc_faults import pay_on, start_bank

PRIVATE_NAMES = {
    _channel: "_handle_event _UnaryUnaryMultiCallable _StreamStreamMultiCallable",
    _server: "_add_insecure_port _process_event_and_continue _find_method_handler _HandlerCallDetails _receive_message "
    "_serialize_response _status _abort _reject_rpc _Context _completion_code _abortion_code _CANCELLED",
    _common: "decode CYGRPC_STATUS_CODE_TO_STATUS_CODE",
}


@pytest.fixture(autouse=True)
def _no_settling(monkeypatch):
    monkeypatch.setattr(watch_module, "SETTLED_S", 0)


@pytest.fixture(scope="module")
def url():
    with Redis().start(external=False) as server:
        yield server.url


def hide(monkeypatch, module, hidden):
    """Hide a name, or the whole module, from the hooks. gRPC itself keeps working, as it would after a rename."""

    class Renamed(types.ModuleType):
        def __setattr__(self, name, value):
            super().__setattr__(name, value)
            setattr(module, name, value)

    renamed = Renamed(module.__name__) if hidden else None
    if hidden:
        vars(renamed).update(vars(module))
        delattr(renamed, hidden)
    monkeypatch.setitem(sys.modules, module.__name__, renamed)
    for name in ("_server", "_common"):
        monkeypatch.setattr(server_hooks, name, hooks.private_module(name))


@pytest.mark.parametrize(
    ("module", "name"), [(module, name) for module, names in PRIVATE_NAMES.items() for name in ["", *names.split()]]
)
def test_without_a_private_name_only_grpcs_lanes_are_lost(url, monkeypatch, request, module, name):
    def pay(payer, context):
        payers.append(payer)
        return "paid" if payer == "ann" else context.abort(grpc.StatusCode.PERMISSION_DENIED, "no")

    payers = []
    bank, port = start_bank(pay)
    request.addfinalizer(lambda: bank.stop(None).wait())
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel, redis.Redis.from_url(url) as store:
        hide(monkeypatch, module, name)
        with watch_messages() as unrelated:
            store.set("key", 1)
        with watch_messages() as watch:
            assert pay_on(channel)("ann", timeout=60) == "paid"
            with pytest.raises(grpc.RpcError, match="PERMISSION_DENIED"):
                pay_on(channel)("bob", timeout=60)
            store.set("key", 1)
    assert payers == ["ann", "bob"]
    assert [message.partition(": ")[2] for message in watch.messages] == ["SET key 1", "OK"]
    assert watch.notes == [NOTES["unsupported"]]
    if name:  # The remaining hooks tell that gRPC was not used.
        assert unrelated.notes == []


@pytest.mark.parametrize(
    "wrapper", [lambda original: 0, lambda original, item: item.gone, lambda original, item: original(item).gone]
)
def test_after_a_changed_signature_or_attribute_the_original_runs_once(wrapper):
    library = types.SimpleNamespace(take=list.pop)
    items = [1, 2]
    steps = []
    with hooks.hooking([(library, "take", wrapper)], steps.append):
        assert (library.take(items), items) == (2, [1])
        assert [each.step for each in steps] == ["unsupported"]
        with pytest.raises(IndexError):
            library.take([])


def test_an_aio_client_is_named_only_while_it_calls(request):
    async def notes():
        async with grpc.aio.insecure_channel(f"127.0.0.1:{port}") as channel:
            pay = channel.unary_unary("/Bank/Pay")
            for calls in (1, 0, 2):
                with watch_messages() as watch:
                    for _ in range(calls):
                        assert await pay(b"ann") == b"paid"
                assert watch.notes == [NOTES["aio"]] * bool(calls)

    bank, port = start_bank(lambda payer, context: "paid")
    request.addfinalizer(lambda: bank.stop(None).wait())
    asyncio.run(notes())


def test_a_spawned_aio_server_is_named_only_while_it_is_called():
    async def bank():
        empty = __import__("grpc").aio.server()  # Nothing reveals this import before it happens.
        port = empty.add_insecure_port("127.0.0.1:0")
        await empty.start()
        print(f"port {port}.")
        await empty.wait_for_termination()

    port = spawn(bank).expect(r"port (\d+)\.")[1]
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
        for calls in (1, 0, 2):
            with watch_messages() as watch:
                for _ in range(calls):
                    with pytest.raises(grpc.RpcError, match="UNIMPLEMENTED"):
                        pay_on(channel)("ann")
            assert watch.notes == [NOTES["aio"]] * bool(calls)


def test_without_its_hook_aio_is_named_only_if_there_is_a_channel(monkeypatch, tmp_path):
    async def notes():
        with watch_messages() as unrelated:
            pass
        with watch_messages() as opening:
            channel = grpc.aio.insecure_channel(f"unix:{tmp_path}/bank")  # A channel connects only at its first call.
        with watch_messages() as later:
            await channel.close()
        return unrelated.notes, opening.notes, later.notes

    hide(monkeypatch, cygrpc, "execute_batch")
    monkeypatch.setattr(gc, "get_referrers", lambda *classes, find=gc.get_referrers: newer(find(*classes)))
    leftovers = gc.get_objects()
    known = set(map(id, leftovers))

    def newer(objects):
        """Leave out the channels of other tests."""
        return [each for each in objects if id(each) not in known]

    assert asyncio.run(notes()) == ([], [NOTES["aio"]], [NOTES["aio"]])


def test_an_error_in_the_programs_metadata_is_not_swallowed(request):
    bank, port = start_bank(lambda payer, context: "paid")
    request.addfinalizer(lambda: bank.stop(None).wait())
    headers = {"user": "ann"}
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel, watch_messages() as watch:
        assert pay_on(channel)("ann", metadata=headers.items()) == "paid"
        with pytest.raises(KeyError, match="token"):
            pay_on(channel)("ann", metadata=((key, headers[key]) for key in ["token"]))
    assert watch.notes == []
