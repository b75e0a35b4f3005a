"""Test that `Lines` reassembles complete lines from a pipe, however the writes were split."""

from __future__ import annotations

import contextlib
import json
import os
import threading

import pytest

from labsupport.observe.child import Tell
from labsupport.processes.lines import Lines


@pytest.fixture
def pipe():
    reads, writes = os.pipe()
    yield reads, writes
    for fd in (reads, writes):
        with contextlib.suppress(OSError):  # The test may have closed it already.
            os.close(fd)


def test_a_line_split_across_writes_is_reassembled(pipe):
    reads, writes = pipe
    lines = Lines(reads)
    os.write(writes, b"one\ntw")
    assert lines.read() == [b"one"]
    os.write(writes, b"o\n")
    assert lines.read() == [b"two"]
    os.close(writes)
    assert lines.read() is None


def test_reading_an_empty_nonblocking_pipe_returns_no_lines(pipe):
    os.set_blocking(pipe[0], False)
    assert Lines(pipe[0]).read() == []


def test_an_unterminated_line_is_returned_when_it_exceeds_the_limit(pipe):
    reads, writes = pipe
    os.write(writes, b"x" * 100)
    assert Lines(reads, longest=99).read() == [b"x" * 100]


def test_lines_written_by_concurrent_threads_are_not_interleaved(pipe):
    reads, writes = pipe
    teller = Tell(os.dup(writes))
    threads = [threading.Thread(target=teller, args=("long",), kwargs={"n": n, "text": "x" * 500}) for n in range(50)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    told = Lines(reads).read()
    assert sorted(json.loads(line)["n"] for line in told) == list(range(50))
