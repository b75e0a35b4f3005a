"""Loading a Thrift IDL file returns one module, which is independent of the modules for other versions of the file."""

from __future__ import annotations

import contextlib
import threading
from types import SimpleNamespace

import pytest

from labsupport.environment import programs
from labsupport.errors import LearnerError, SetupError
from labsupport.services import thrift
from tests.support.waiting import until

SHOP = """
namespace py store.api
enum Size { SMALL = 1, LARGE = 2 }
struct URL { 1: string text }
const i32 LIMIT = 7
struct Item { 1: required string sku, 2: i32 qty = 1, 3: Size size, 4: optional Item inner }
const Item FIRST = {"sku": "first"}
exception SoldOut { 1: string sku }
service Base { void ping() }
service Shop extends Base { Item get(1: string sku) throws (1: SoldOut gone) }
"""


@pytest.fixture
def definition(tmp_path):
    path = tmp_path / "shop.thrift"
    path.write_text(SHOP)
    return path


def carried(thing, into):
    """Serialize the struct `thing`, deserialize the bytes into the struct `into`, and return `into`."""
    from thrift.protocol.TBinaryProtocol import TBinaryProtocol
    from thrift.transport.TTransport import TMemoryBuffer

    written = TMemoryBuffer()
    thing.write(TBinaryProtocol(written))
    into.read(TBinaryProtocol(TMemoryBuffer(written.getvalue())))
    return into


def test_all_declarations_of_an_idl_file_are_in_one_module(definition):
    shop = thrift.load_thrift(definition)
    names = {name for name in dir(shop) if not name.startswith("__")}
    assert names == {"Base", "FIRST", "Item", "LIMIT", "Shop", "Size", "SoldOut", "URL"}
    assert shop.LIMIT == 7 and shop.Item(sku="first") == shop.FIRST
    assert carried(shop.Item("book", inner=shop.Item("cover")), shop.Item()).inner.sku == "cover"
    assert issubclass(shop.Shop.Client, shop.Base.Client) and shop.Shop.Processor(object())


def test_two_versions_of_an_idl_file_can_be_loaded_together(tmp_path):
    path, versions = tmp_path / "v.thrift", []
    for fields in "1: i32 a", "1: i32 a, 2: string b = 'unsaid'":
        path.write_text(f"struct Thing {{ {fields} }}")
        versions.append(thrift.load_thrift(path))
    old, new = versions
    assert carried(new.Thing(a=1, b="new"), old.Thing()).a == 1, "an unknown field is skipped"
    assert carried(old.Thing(a=1), new.Thing()).b == "unsaid"


def test_an_invalid_idl_file_is_rejected_with_the_line_number(tmp_path):
    path = tmp_path / "bad.thrift"
    path.write_text("struct X {\n  1: i32 a,\n  2 i32\n}\n")
    with pytest.raises(LearnerError, match=r"bad\.thrift is not a valid Thrift IDL file") as caught:
        thrift.load_thrift(path)
    assert "3" in caught.value.cause and str(tmp_path) not in str(caught.value)
    with pytest.raises(LearnerError, match=r"no file nowhere\.thrift"):
        thrift.load_thrift(tmp_path / "nowhere.thrift")


def test_the_error_for_a_missing_compiler_includes_the_install_command(definition, monkeypatch):
    monkeypatch.setattr(programs, "_ALSO_LOOK_IN", ())
    monkeypatch.setenv("PATH", str(definition.parent))
    monkeypatch.setattr(type(thrift.PIN), "sources", lambda pin: [])  # Otherwise the compiler would be downloaded.
    monkeypatch.setattr(programs, "on_path", lambda name: name in ("apt-get", "sudo"))
    with pytest.raises(SetupError, match="Thrift is not installed") as caught:
        thrift.load_thrift(definition)
    assert caught.value.do == "run: sudo apt-get update && sudo apt-get install --no-install-recommends thrift-compiler"


def test_the_generated_source_code_can_be_read(definition):
    assert "class Item" in (thrift.load_thrift(definition, compiled=True).generated / "ttypes.py").read_text()
    without_sources = thrift.load_thrift(definition, compiled=False)
    assert without_sources.generated is None
    assert without_sources.Item(sku="book").qty == 1


def test_a_background_server_responds_at_once_and_a_taken_port_or_a_second_start_is_an_error(tmp_path):
    (tmp_path / "base.thrift").write_text("service Base { i32 ping() }")
    base = thrift.load_thrift(tmp_path / "base.thrift").Base
    from thrift.protocol.TBinaryProtocol import TBinaryProtocol
    from thrift.server.TServer import TSimpleServer
    from thrift.transport.TSocket import TServerSocket, TSocket

    processor = base.Processor(SimpleNamespace(ping=lambda: 7))
    server = TSimpleServer(processor, TServerSocket("127.0.0.1", port=0))
    port = thrift.serve_in_background(server)
    with contextlib.closing(TSocket("127.0.0.1", port)) as socket:
        socket.open()
        assert base.Client(TBinaryProtocol(socket)).ping() == 7
    with pytest.raises(LearnerError, match="already listening"):
        thrift.serve_in_background(server)
    with pytest.raises(OSError, match="in use"):
        thrift.serve_in_background(TSimpleServer(processor, TServerSocket("127.0.0.1", port=port)))


@pytest.mark.parametrize("kind", ["TSimpleServer", "TThreadedServer"])
def test_a_background_server_ends_quietly_when_its_socket_is_closed(kind, caplog):
    thrift.PIN.bring()
    from thrift.server import TServer
    from thrift.transport.TSocket import TServerSocket

    threads = []

    class Server(getattr(TServer, kind)):
        def serve(self):
            threads.append(threading.current_thread())
            super().serve()

    listener = TServerSocket("127.0.0.1", port=0)
    thrift.serve_in_background(Server(None, listener))
    [thread] = until(lambda: threads)
    listener.close()
    until(lambda: not thread.is_alive())
    assert caplog.records == []
