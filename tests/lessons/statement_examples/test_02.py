"""The examples in the statements of lesson 02 agree with the reference solutions, and its "Try it" can be solved."""

import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest.mock import Mock

import grpc
import pytest

from labsupport.lessons.l02_grpc.checks.grpc_calls import channel_to, serving
from labsupport.lessons.l02_grpc.idl import KINDS, handler_of, idl, methods_of
from tests.lessons.copied import cell
from tests.lessons.statement_examples.solved_cell import reference
from tests.support.waiting import LIMIT_S

PHRASES = {"en": "Hello", "es": "Hola"}


class Unavailable(grpc.RpcError):
    def code(self):
        return grpc.StatusCode.UNAVAILABLE


@pytest.fixture(autouse=True)
def generated_modules(monkeypatch):
    """Offer the checks' message classes, because importing generated code would change protobuf's global pool."""
    servicers = SimpleNamespace(GreeterServicer=object, BankServicer=object, ShopServicer=object)
    monkeypatch.setitem(sys.modules, "greeter_pb2", idl())
    monkeypatch.setitem(sys.modules, "greeter_pb2_grpc", servicers)


def test_the_greeter_greets_ada_and_ken():
    greeter = reference("02.1").Greeter(PHRASES.__getitem__)
    ada = idl().HelloRequest(name="Ada", languages=["en", "es"])
    ken = idl().HelloRequest(name="Ken", languages=["es"])
    assert greeter.SayHello(ada, Mock()).message == "Hello, Ada! Hola, Ada!"
    assert [one.message for one in greeter.SayHelloInEach(ada, Mock())] == ["Hello, Ada!", "Hola, Ada!"]
    assert greeter.SayHelloToAll([ada, ken], Mock()).message == "Hello, Ada! Hola, Ada! Hola, Ken!"
    assert [one.message for one in greeter.Chat([ada, ken], Mock())] == ["Hello, Ada! Hola, Ada!", "Hola, Ken!"]


@pytest.mark.parametrize(
    ("token", "language", "status"),
    [("abc123", "en", "OK"), ("abc123", "xx", "NOT_FOUND"), ("xyz", "en", "UNAUTHENTICATED")],
)
def test_the_guard_records_and_logs_the_status_that_it_sends(token, language, status):
    log = Mock()
    record = Mock()
    method = Mock(wraps=reference("02.1").Greeter(PHRASES.__getitem__).SayHello, spec=[])
    handler = handler_of("Greeter", dict.fromkeys(KINDS, method))
    with ThreadPoolExecutor(1) as pool:
        server = grpc.server(pool, [handler], [reference("02.2").Guard("abc123", log, record)])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        with channel_to(port) as channel:
            request = idl().HelloRequest(name="Ada", languages=[language])
            say_hello = methods_of("Greeter", channel)["SayHello"].call
            code = say_hello.future(request, timeout=LIMIT_S, metadata=[("authorization", f"Bearer {token}")]).code()
        server.stop(None).wait()
    assert (code.name, method.called) == (status, token == "abc123")
    record.assert_called_once_with("/greeter.Greeter/SayHello", code)
    log.assert_called_once_with(f"/greeter.Greeter/SayHello {status}")


def test_a_deposit_whose_response_is_lost_is_applied_once():
    solution = reference("02.3")
    amounts = []
    numbers = []

    def add(account, amount):
        amounts.append(amount)
        return sum(amounts)

    bank = solution.Bank(SimpleNamespace(add=add))

    def lose_the_second_response(request, context):
        numbers.append(request.number)
        response = bank.Deposit(request, context)
        if len(numbers) == 2:
            context.abort(grpc.StatusCode.UNAVAILABLE, "lost")
        return response

    with serving("Bank", Deposit=lose_the_second_response) as port, channel_to(port) as channel:
        teller = solution.Teller(SimpleNamespace(Deposit=methods_of("Bank", channel)["Deposit"].call), "teller")
        outcomes = [teller.deposit("ann", amount, timeout_s=LIMIT_S) for amount in (10, 5, 0)]
    assert outcomes == [("done", 10), ("done", 15), ("refused", None)]
    assert numbers == [1, 2, 2, 3]


def test_the_shop_subtracts_its_sleeps_from_the_deadline():
    sleeps = []
    depot = Mock()
    depot.Price.side_effect = [Unavailable(), "receipt"]
    shop = reference("02.4").Shop(depot, sleeps.append, lambda: 0.8)
    shop.Buy.__globals__["time"] = SimpleNamespace(monotonic=lambda: sum(sleeps))
    assert shop.Buy("order", Mock(time_remaining=lambda: 8)) == "receipt"
    assert sleeps == pytest.approx([0.04])
    calls = [(name, round(options["timeout"], 2)) for name, _, options in depot.mock_calls]
    assert calls == [("Price", 8), ("Price", 7.96), ("Take", 7.96)]


@pytest.mark.long
@pytest.mark.parametrize(
    ("field", "output"),
    [("degrees = 2", "Snow in Oslo, -3 degrees"), ("degrees = 1", "protoc rejected"), ("heat = 2", '"degrees"')],
)
def test_the_folded_definition_works_and_a_mistake_in_it_is_reported(field, output, tmp_path, capsys):
    answer = re.search(r"(?s)```proto\n(.*?)```", cell("02", "proto-answer"))[1].replace("degrees = 2", field)
    names = {"scratch": tmp_path, "sys": sys, "subprocess": subprocess}
    exec(cell("02", "document-serve"), names)
    exec(re.sub("// Add .*", answer, cell("02", "proto-try")), names)
    assert output in capsys.readouterr().out
