"""Test the commands `up`, `down` and `fetch`, which run and install systems outside a notebook."""

from __future__ import annotations

import argparse
import importlib.util
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport import cli, environment
from labsupport.environment.packages import EXTRA_OF_MODULE
from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch, up
from labsupport.services.install import jars, java, pins
from labsupport.services.probes import http, resp
from tests.selection.sources import libraries_of
from tests.support.waiting import until

ROOT = Path(__file__).resolve().parents[2]
WAIT_S = 60.0


class Up:
    """The `up` command as a process. It has its own temporary directory, so that `down` stops no other process."""

    def __init__(self, place, *words):
        self.environment = {**os.environ, "TMPDIR": str(place)}
        self.said = place / "said"
        with open(self.said, "w") as said:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "labsupport", "up", *words],
                cwd=ROOT,
                env=self.environment,
                stdout=subprocess.PIPE,
                stderr=said,
                text=True,
            )

    def urls(self, count):
        lines = [self.process.stdout.readline() for _ in range(count)]
        return {name: value.split(",") for name, value in re.findall(r"export (\w+)='?([^'\n]*)", "".join(lines))}

    def down(self):
        words = [sys.executable, "-m", "labsupport", "down"]
        return subprocess.run(words, cwd=ROOT, env=self.environment, capture_output=True, text=True, check=True)


@pytest.fixture
def run(tmp_path):
    started = []

    def start(*words):
        started.append(Up(tmp_path, *words))
        return started[-1]

    yield start
    for each in started:
        each.process.terminate()
        each.process.wait(WAIT_S)
        each.process.stdout.close()


def directories(place):
    return list(place.glob("lab-*"))


def is_closed(url):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(re.search(r":(\d+)(/|$)", url)[1]))) != 0


def test_up_prints_each_systems_address_and_runs_until_down(run, tmp_path):
    running = run("Redis", "etcd")
    urls = running.urls(2)
    assert set(urls) == {"LAB_REDIS_URL", "LAB_ETCD_URL"}
    password, port = re.match(r"redis://:(\w+)@127.0.0.1:(\d+)", urls["LAB_REDIS_URL"][0]).groups()
    with resp.connected(int(port), password, timeout_s=WAIT_S) as client:
        assert client.ping()
    assert http.request(int(urls["LAB_ETCD_URL"][0].rpartition(":")[2]), "/version", timeout_s=WAIT_S)["etcdserver"]
    # `down` must also work after the user has suspended the command with Ctrl-Z.
    running.process.send_signal(signal.SIGSTOP)
    assert running.down().stderr == "Stopped 1.\n"
    assert running.process.wait(WAIT_S) == 0
    assert directories(tmp_path) == [] and all(is_closed(each[0]) for each in urls.values())
    assert running.down().stderr == "Nothing was running.\n"


def test_ctrl_c_stops_a_cluster_that_has_a_crashed_node(run, tmp_path):
    running = run("nats", "--nodes", "3")
    urls = running.urls(1)["LAB_NATS_URL"]
    assert len(urls) == 3
    (victim,) = [pid for pid in children(running.process.pid) if "/nats-1/" in command(pid)]
    os.kill(victim, signal.SIGKILL)
    running.process.send_signal(signal.SIGINT)
    assert running.process.wait(WAIT_S) == 0
    assert directories(tmp_path) == [] and all(map(is_closed, urls))


def test_down_during_startup_leaves_no_files(run, tmp_path):
    running = run("nats", "etcd", "--nodes", "3")
    until(lambda: len(directories(tmp_path)) >= 2)
    running.down()
    assert running.process.wait(WAIT_S) == 0
    assert directories(tmp_path) == []


def children(pid):
    import psutil

    return [child.pid for child in psutil.Process(pid).children()]


def command(pid):
    import psutil

    return " ".join(psutil.Process(pid).cmdline())


def test_up_rejects_an_unsupported_system(monkeypatch, capsys):
    monkeypatch.setattr(environment, "enter", lambda argv, **needs: None)
    assert cli.main(["up", "oracle"]) == 2
    assert "There is no system 'oracle'" in capsys.readouterr().err
    assert "celery" not in up.systems() and "nats" in up.systems()


def test_fetch_installs_everything_except_the_developer_tools(monkeypatch):
    brought = []
    monkeypatch.setattr(prefetch.environment, "add", lambda *names: brought.extend(names))
    monkeypatch.setattr(pins, "_add", lambda *names: None)
    monkeypatch.setattr(
        prefetch.programs, "bring", lambda wanted, insist: brought.extend(each.title for each in wanted)
    )
    monkeypatch.setattr(jars, "class_path", lambda pin, *coordinates: brought.append(f"JARs of {pin.title}"))
    monkeypatch.setattr(pins.Pin, "install_program", lambda pin, retry=False: brought.append(pin.title))
    monkeypatch.setattr(prefetch.program_cache, "forget_if_damaged", lambda source: None)
    monkeypatch.setattr("labsupport.services.install.tools.find", lambda tool, server=None: brought.append(tool.title))
    assert prefetch.main(argparse.Namespace()) == 0
    assert {"etcdctl", "psql", "redis-cli", "JARs of kafka-tools", "JARs of zookeeper-tools"} <= set(brought)
    assert {"kafka", "spark", "Gearman", "RabbitMQ", "JARs of ZooKeeper"} <= set(brought)
    assert not {"dev", "playwright", "Chromium"} & set(brought)


def test_prefetching_a_lesson_installs_its_dependencies(monkeypatch):
    brought = []
    monkeypatch.setattr(prefetch.environment, "add", lambda *names: brought.extend(names))
    monkeypatch.setattr(pins, "_add", lambda *names: brought.extend(names))
    monkeypatch.setattr(jars, "class_path", lambda pin, *coordinates: brought.append(f"JARs of {pin.title}"))
    monkeypatch.setattr(java, "find", lambda *_: brought.append("Java"))
    prefetch.bring("03")
    prefetch.bring("09")
    assert brought == ["thrift", "zookeeper", "Java", "JARs of ZooKeeper"]


@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_prefetching_a_lesson_installs_every_library_that_its_checks_import(lesson, monkeypatch):
    """The grader's sandbox has no network, so a check cannot install a library there."""
    brought = set()
    monkeypatch.setattr(prefetch.environment, "add", lambda *names: brought.update(names))
    monkeypatch.setattr(pins.Pin, "bring", lambda pin: brought.add(pin.extra))
    monkeypatch.setattr(pins.Pin, "install_program", lambda pin: None)
    for kind in prefetch.services.kinds():
        monkeypatch.setattr(kind, "fetch", kind.pin.bring)
    prefetch.bring(lesson.number)
    checks = [Path(importlib.util.find_spec(exercise.module).origin) for exercise in lesson.exercises]
    imported = set().union(*map(libraries_of, checks))
    assert {extra for library, extra in EXTRA_OF_MODULE.items() if library in imported} <= brought


def test_postgresql_is_installed_with_homebrew_but_never_with_apt(monkeypatch):
    monkeypatch.setattr(prefetch.sys, "platform", "linux")
    assert "postgresql" not in prefetch.programs.install_line(prefetch.packages())
    monkeypatch.setattr(prefetch.sys, "platform", "darwin")
    [formula] = [pin.brew for pin in prefetch.packages() if pin.title == "PostgreSQL"]
    assert f"/opt/homebrew/opt/{formula}/bin" in prefetch.programs._ALSO_LOOK_IN
