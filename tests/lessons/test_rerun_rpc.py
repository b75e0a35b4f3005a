"""In lessons 02 and 03, an edit takes effect or the cell says to restart the kernel, and a mistake shows its cause."""

from __future__ import annotations

import re
import shutil
import socket

import pytest

from tests.lessons.copied import cell
from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson
from tests.support.waiting import until

pytestmark = pytest.mark.usefixtures("scratch")


@pytest.fixture
def idl_dir(tmp_path):
    return shutil.copytree(ROOT / "lessons" / "idl", tmp_path / "idl")


def edit(lesson, cell_id, old, new):
    assert old in lesson.cells[cell_id].source
    lesson.cells[cell_id].source = lesson.cells[cell_id].source.replace(old, new)


def answer(lesson_id, cell_id):
    return re.search(r"(?s)```python\n(.*?)```", cell(lesson_id, cell_id))[1]


def assert_stops_server(lesson, cell_id):
    port = int(lesson.run("port", "port").text)

    def is_closed():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) != 0

    assert not is_closed()
    lesson.run_cleanly(cell_id)
    until(is_closed)


def test_an_edited_servicer_runs_and_an_edited_proto_file_asks_for_a_restart(tmp_path, idl_dir):
    with opened_lesson(ROOT / "solutions" / "02_grpc.ipynb", tmp_path) as lesson:
        edit(lesson, "protoc", 'course_file("idl")', repr(str(idl_dir)))
        lesson.run_cleanly("setup", "protoc", "protoc", "document-program", "document-call")
        edit(lesson, "document-program", '"Hello, " + request.name', 'f"Hello, {request.name} {request.languages}"')
        lesson.run_cleanly("document-program")
        edit(lesson, "document-call", 'name="Ada"', 'name="Ken", languages=["en", "es"]')
        assert lesson.run("document-call").text == "Hello, Ken ['en', 'es']\n"
        assert "AttributeError" in lesson.run("assign", 'greeter_pb2.HelloRequest().languages = ["fr"]').errors[0]

        path = idl_dir / "greeter.proto"
        original = path.read_text()
        path.write_text(original.replace("string name = 1;", "string name = 1; int32 age = 3;"))
        for _ in range(2):
            assert "restart the kernel" in lesson.run("protoc").text
        path.write_text(original)
        assert "restart" not in lesson.run_cleanly("protoc")
        assert_stops_server(lesson, "cleanup")


def test_an_edited_handler_and_an_edited_thrift_file_take_effect(tmp_path, idl_dir):
    with opened_lesson(ROOT / "solutions" / "03_thrift.ipynb", tmp_path) as lesson:
        edit(lesson, "setup", 'course_file("idl")', f"scratch / {str(idl_dir)!r}")
        lesson.run_cleanly("setup", "first-server", "first-client")
        edit(lesson, "first-server", "quantity=300", 'quantity=300 if sku == "book" else 0')
        lesson.run_cleanly("first-server")
        assert lesson.run("client-try", answer("03", "client-try-answer")).text == "300 0\n"

        path = idl_dir / "calculator.thrift"
        path.write_text(path.read_text().replace("struct Item {", "struct Item { 9: i32 price = 12,"))
        lesson.run_cleanly("setup", "first-server")
        assert "price=12" in lesson.run("first-client").text
        assert_stops_server(lesson, "cleanup")


FAULTY_SERVICER = """
class Faulty(Numbers):
    def Square(self, request, context):
        Number(value=1 // request.value)

stub = NumbersStub(grpc.insecure_channel(start_server(Faulty())))
"""
CAUSES = {
    "stub.Sum([Number(value=1)], timeout=30)": "'list' object is not an iterator",
    "stub.Square(Number(value=1), timeout=30)": "NoneType",
    "stub.Square(Number(value=0), timeout=30)": "ZeroDivisionError",
}


@pytest.mark.parametrize(
    "setup", ["setup protoc serve numbers raise-run", "sitting-2-setup", "sitting-3-setup", "sitting-4-setup"]
)
def test_a_grpc_mistake_shows_its_cause_once_below_the_call(tmp_path, setup):
    with opened_lesson(ROOT / "solutions" / "02_grpc.ipynb", tmp_path) as lesson:
        lesson.run_cleanly(*setup.split(), *setup.split())
        assert lesson.run("server", FAULTY_SERVICER).errors == []
        for call, cause in CAUSES.items():
            assert lesson.run("call", call).text.count(cause) == 1, call


@pytest.mark.parametrize("setup", ["setup", "sitting-2-setup"])
def test_a_mistake_in_a_thrift_handler_shows_its_cause_below_the_call(tmp_path, setup):
    with opened_lesson(ROOT / "solutions" / "03_thrift.ipynb", tmp_path) as lesson:
        edit(lesson, "first-server", "quantity=300", "quantity=stock")
        lesson.run_cleanly(setup, "first-server")
        assert "name 'stock' is not defined" in lesson.run("first-client").text
