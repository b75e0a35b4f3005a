"""Records survive their JSON form, and a class in one archive is read in a single pass."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import gzip
import os
import signal

import pytest

from labsupport.instructor.grading.execution import reading
from labsupport.instructor.grading.execution.orders import Code, Judgment, Order, Reply
from labsupport.instructor.grading.sandbox.sandbox import Sandbox, Zygote
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions import archives, records
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.attempts import Part
from labsupport.submissions.contents import FileContents, FileRequest, Refusal
from tests.grading.downloads import FIRST, MODULES, RIGHT, notebook, run, tarred, zipped

VERDICT = Verdict("00.1", Outcome.FAIL, "late", evidence=("a",), trace={"events": [1]}, situations=(("one", "failed"),))


@pytest.mark.parametrize(
    "record",
    [
        Order(files=(FileRequest("a.zip", "a", "b/a"),)),
        Order(exercises={"00.1": Code((Part("cell", "x = 1"),), {"a.py": ""})}, seed=7, timeout_s=1.5, alone=True),
        Reply((FileContents(refused=(Refusal("a", "empty"),)), FileContents(members=("a",)))),
        Assembled("00.1", checksums=bytes(range(256))),
        Reply(judgments={"00.1": Judgment(VERDICT, starved=True)}),
    ],
)
def test_a_record_equals_itself_after_a_round_trip(record):
    assert records.loads(type(record), records.dumps(record)) == record


@pytest.mark.parametrize(
    "text", ["", "[]", '{"seed": "7"}', '{"files": [{}]}', '{"exercises": {"00.1": {"parts": [["cell"]]}}}']
)
def test_json_of_the_wrong_shape_raises_malformed(text):
    with pytest.raises(records.Malformed):
        records.loads(Order, text)


def test_lone_surrogates_are_replaced_throughout_a_verdict():
    def verdict(text):
        return Verdict("00.1", Outcome.FAIL, text, situations=((text, "failed"),), trace={text: [[text]]})

    assert records.loads(Verdict, records.dumps(verdict("é\ud800"))) == verdict("é?")


def test_a_replaced_record_gets_no_stale_property_and_no_unknown_field():
    @dataclasses.dataclass(frozen=True)
    class Square:
        side: int
        area = functools.cached_property(lambda self: self.side**2)

    square = records.replace(Square(1), side=2)
    assert (square, square.area, records.replace(square, side=3).area) == (Square(2), 4, 9)
    with pytest.raises(TypeError):
        records.replace(Square(1), height=2)


@pytest.mark.parametrize(("name", "packed"), [("class.zip", zipped), ("class.tar.gz", tarred)])
def test_an_archive_is_opened_and_decompressed_a_fixed_number_of_times(name, packed, tmp_path, monkeypatch):
    passes = []

    def count(owner, method):
        original = getattr(owner, method)
        monkeypatch.setattr(owner, method, lambda *arguments: passes.append(method) or original(*arguments))

    count(archives.Archive, "__init__")
    count(gzip._GzipReader, "_rewind")
    # Each learner's second notebook is stored far from the first one.
    files = {
        f"learner{number:02}/{folder}{FIRST}": notebook(version=number)
        for folder in ("", "old/")
        for number in range(20)
    }
    done = run(tmp_path, {name: packed(files)})
    assert list(done.points.values()) == [5] * 20
    assert 1 <= len(passes) <= 4


def test_a_crashed_or_stalled_reading_process_is_replaced(tmp_path, monkeypatch):
    (tmp_path / FIRST).write_bytes(RIGHT)
    request = FileRequest(str(tmp_path / FIRST), FIRST)
    processes = []
    launch = Sandbox.launch
    monkeypatch.setattr(
        Sandbox, "launch", lambda *args, **more: processes.append(launch(*args, **more)) or processes[-1]
    )
    with (
        Zygote(lessons=MODULES, isolated=False) as zygote,
        contextlib.closing(reading.SandboxedReader(zygote)) as reader,
    ):
        expected = reader.read(request)
        assert [one.lesson for one in expected.notebooks] == ["00"]
        os.kill(processes[-1].pid, signal.SIGKILL)
        assert reader.read(request) == expected
        os.kill(processes[-1].pid, signal.SIGSTOP)
        reader._connection[0].settimeout(0.1)
        assert "exceeded the time" in reader.read(request).refused[0].why
        assert (reader.read(request), len(processes)) == (expected, 3)
