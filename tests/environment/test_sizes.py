"""`fetch` announces the recorded size of what is missing, before it installs anything."""

import platform
import sys

import pytest

from labsupport import environment, services
from labsupport.environment import program_cache, programs, sizes
from labsupport.services.commands import prefetch
from labsupport.services.install import jars, java, pins
from tests.support import measure_sizes


@pytest.fixture
def bare_machine(tmp_path, monkeypatch):
    """Hide every server, client and Java from a user who is not root."""
    monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path))
    monkeypatch.setenv(program_cache.DIRECTORY_VARIABLE, str(tmp_path))
    monkeypatch.setattr(environment, "has", lambda name: False)
    monkeypatch.setattr(programs, "all_on_path", lambda names: [])
    monkeypatch.setattr(programs, "can_install", lambda program: False)
    monkeypatch.setattr(pins, "_offered_by_apt", lambda pin: "")
    monkeypatch.setattr(java, "_installed", list)


def test_every_part_has_a_recorded_size(bare_machine):
    parts = {sizes.BASE, *prefetch.still_missing("dev", "playwright", "site"), *measure_sizes.sources()}
    assert parts - sizes.recorded().keys() == set(), "run: .venv/bin/python -m tests.support.measure_sizes"


@pytest.mark.skipif((sys.platform, platform.machine()) != ("linux", "x86_64"), reason="needs the lock of conda-forge")
def test_an_installed_part_no_longer_counts(bare_machine, monkeypatch):
    before = prefetch.still_missing()
    rabbitmq = services.RabbitMQ.pin.sources()[0]
    rabbitmq.prefix.mkdir()
    (rabbitmq.prefix / program_cache.COMPLETE).write_text("4.0")
    jars.place_of(services.Kafka.pin).mkdir(parents=True)
    monkeypatch.setattr(environment, "has", lambda name: name == "spark")
    assert before - prefetch.still_missing() == {"RabbitMQ from conda-forge", "Kafka from Maven Central", "spark"}


@pytest.mark.skipif(not services.Redis.pin.sources(), reason="needs the lock of conda-forge")
def test_valkey_counts_once_although_it_is_both_a_server_and_a_tool(bare_machine):
    assert {part for part in prefetch.still_missing() if part.lower().startswith("redis")} == {"Redis from conda-forge"}


@pytest.mark.parametrize(
    ("parts", "ending"),
    [
        ([], None),
        (["small"], "will store about 40 MB."),
        (["small", "large", "etcd from Homebrew"], "will store about 1.2 GB, plus etcd from Homebrew."),
        (["etcd from Homebrew"], "will install etcd from Homebrew."),
    ],
)
def test_fetch_prints_one_line_first(bare_machine, monkeypatch, capsys, parts, ending):
    lines = []
    monkeypatch.setattr(sizes, "recorded", lambda: {"small": 40, "large": 1120})
    monkeypatch.setattr(prefetch, "still_missing", lambda: parts)
    monkeypatch.setattr(prefetch, "bring_all", lambda: lines.extend(capsys.readouterr().err.splitlines()))
    prefetch.main(None)
    assert lines == ([f"Fetching the missing servers and clients {ending}"] if ending else [])
