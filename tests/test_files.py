"""A replaced file is whole and keeps its permissions, and a lock has one holder at a time."""

import os
import stat
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport.files import locked, write_atomically


@pytest.mark.parametrize("mode", [0o600, 0o664, 0o444, 0o755], ids=oct)
def test_a_replaced_file_keeps_its_permissions_and_its_links(tmp_path, mode):
    path = tmp_path / "grades.json"
    path.write_text("old")
    path.chmod(mode)
    link = tmp_path / "link"
    link.symlink_to(path)
    write_atomically(link, "né\r\n")
    assert path.read_bytes() == "né\r\n".encode()
    assert stat.S_IMODE(path.stat().st_mode) == mode
    assert link.is_symlink()


def test_a_failed_write_leaves_only_the_old_file(tmp_path, monkeypatch):
    def disk_full(descriptor):
        raise OSError("No space left on device")

    path = tmp_path / "grades.json"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", disk_full)
    with pytest.raises(OSError, match="No space"):
        write_atomically(path, "new")
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {"grades.json": "old"}


def test_the_next_write_removes_the_temporary_file_of_a_killed_writer(tmp_path):
    (tmp_path / ".grades.json.partial").write_text("half of a long file")
    write_atomically(tmp_path / "grades.json", b"new")
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {"grades.json": "new"}


@pytest.mark.parametrize("name", [".", "new.lock"])
def test_a_second_holder_announces_its_wait_and_enters_after_the_first(tmp_path, name):
    waiting = threading.Event()
    order = []

    def second():
        with locked(tmp_path / name, on_busy=waiting.set):
            order.append("second")

    with ThreadPoolExecutor() as pool, locked(tmp_path / name):
        pool.submit(second)
        assert waiting.wait(60)
        order.append("first")
    assert order == ["first", "second"]


def test_a_file_with_the_longest_name_can_be_written(tmp_path):
    path = tmp_path / ("é" * 127)
    write_atomically(path, "new")
    assert path.read_text() == "new"
