"""Test that no process or directory outlives its owner (the Python process that created it), however the owner ends."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading

import pytest

from labsupport.processes import orphans, reaper
from labsupport.services import Redis, ZooKeeper
from labsupport.services.install import jars
from tests.services.owners import (
    CLUSTERS,
    JAVA,
    SINGLES,
    WORKERS,
    Owner,
    command_line,
    leftovers,
    processes_of,
    wait_until_nothing_is_left,
)
from tests.support.waiting import until

STARTED = "start_all(*services); tell([n.pid for s in services for n in s.nodes]); time.sleep(600)"
REDIS = "services = [Redis()]; start_all(*services)"


def servers(root):
    return [name for name in leftovers(root) if "server" in name]


@pytest.mark.long
@pytest.mark.parametrize("group", [False, True], ids=["owner only", "whole process group, as in a kernel restart"])
def test_four_clusters_are_cleaned_up_when_the_owner_is_killed(group, tmp_path):
    with Owner(tmp_path, f"{CLUSTERS}; {STARTED}") as owner:
        assert len(owner.hear()) == 12
        # These are the nodes, the sentinels, the port mapper, and the owner with its reaper.
        assert len(processes_of(tmp_path)) >= 12 + 3 + 1 + 2
        owner.kill(group=group)
        wait_until_nothing_is_left(tmp_path)


@pytest.mark.long
def test_java_services_are_cleaned_up_when_the_owner_is_killed(tmp_path):
    with Owner(tmp_path, f"{JAVA}; {STARTED}") as owner:
        assert len(owner.hear()) == 8
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


@pytest.mark.long
def test_worker_pools_and_a_relayed_cluster_are_cleaned_up_when_the_owner_is_killed(tmp_path):
    with Owner(tmp_path, f"{WORKERS}; {STARTED}") as owner:
        assert len(owner.hear()) == 6
        # These are the nodes, the pools, the broker and the result store, and the owner with its reaper.
        assert len(processes_of(tmp_path)) >= 6 + 2 + 2 + 2
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_killing_the_owner_while_it_builds_a_java_archive_leaves_nothing_in_the_cache(tmp_path):
    cache = tmp_path / "cache" / "labsupport"
    cache.mkdir(parents=True)
    jars.class_path(ZooKeeper.pin, *ZooKeeper.maven)
    (cache / "jars").symlink_to(jars.place_of(ZooKeeper.pin).parent)
    code = f"os.environ['XDG_CACHE_HOME'] = {str(cache.parent)!r}; tell('now'); ZooKeeper().start()"
    with Owner(tmp_path, code) as owner:
        owner.hear()
        until(lambda: (cache / "java").is_dir() and list((cache / "java").iterdir()))
        owner.kill()
        wait_until_nothing_is_left(tmp_path)
        until(lambda: list((cache / "java").iterdir()) == [])


@pytest.mark.parametrize("after_ms", [0, 3, 20, 80, 320, 1280])
def test_killing_the_owner_during_startup_leaves_nothing(after_ms, tmp_path):
    with Owner(tmp_path, f"{SINGLES if after_ms % 20 else CLUSTERS}; tell('now'); {STARTED}") as owner:
        owner.hear()
        timer = threading.Timer(after_ms / 1000, owner.kill)
        timer.start()
        timer.join()
        wait_until_nothing_is_left(tmp_path)


@pytest.mark.parametrize(
    "ending",
    ["sys.exit()", "1 / 0", "os._exit(3)", "os.execv('/bin/sh', ['sh', '-c', ':'])", "services[0].stop()"],
    ids=["exit", "an exception", "os._exit", "exec", "stop"],
)
def test_an_owner_that_exits_on_its_own_leaves_nothing(ending, tmp_path):
    with Owner(tmp_path, f"{REDIS}; tell('up'); sys.stderr = open(os.devnull, 'w'); {ending}") as owner:
        owner.hear()
        owner.process.wait(10)
        wait_until_nothing_is_left(tmp_path)


def test_the_reaper_ignores_termination_signals(tmp_path):
    with Owner(tmp_path, f"{REDIS}; tell(orphans._reaper.process.pid); time.sleep(600)") as owner:
        reaper_pid = owner.hear()
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT):
            os.kill(reaper_pid, number)
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_a_killed_reaper_is_replaced_by_one_that_also_cleans_up_earlier_services(tmp_path):
    code = f"""{REDIS}
orphans._reaper.process.kill()
orphans._reaper.process.wait()
services.append(Etcd().start())
tell([n.pid for s in services for n in s.nodes])
time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        assert len(owner.hear()) == 2
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_the_next_owner_cleans_up_after_an_owner_whose_reaper_was_killed(tmp_path):
    with Owner(tmp_path, f"{REDIS}; tell(orphans._reaper.process.pid); time.sleep(600)") as owner:
        os.kill(owner.hear(), signal.SIGKILL)
        owner.kill()
        assert servers(tmp_path)  # Confirm that there is something left to clean up.
        with Owner(tmp_path, "orphans.private_directory('next'); tell('here'); time.sleep(600)") as following:
            following.hear()
            until(lambda: not any(f"-{owner.process.pid}-" in path.name for path in tmp_path.glob("lab-*")))
            until(lambda: not servers(tmp_path))  # The servers have been sent SIGKILL, but may not have exited yet.
            assert len(list(tmp_path.glob("lab-*"))) == 1, "the directory of the living owner stays"
            following.kill()
            wait_until_nothing_is_left(tmp_path)


@pytest.mark.parametrize("fork", ["os.fork()", "ctypes.CDLL(None).fork()"], ids=["os.fork", "fork in libc"])
def test_a_surviving_forked_child_does_not_keep_the_services_alive(fork, tmp_path):
    code = f"""import ctypes
{REDIS}
if {fork} == 0:
    os.chdir('/'); time.sleep(600); os._exit(0)
tell(services[0].nodes[0].pid)
time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        owner.hear()
        owner.kill()
        until(lambda: not servers(tmp_path) and not list(tmp_path.glob("lab-*")))


def test_a_forked_child_neither_stops_nor_kills_its_parents_services(tmp_path):
    code = f"""{REDIS}
from labsupport.errors import ServiceError
child = os.fork()
if child == 0:
    try: services[0].nodes[0].kill()
    except ServiceError: pass
    services[0].stop()
    os._exit(0)
status = os.waitpid(child, 0)[1]
tell([status, services[0].nodes[0].state])
"""
    with Owner(tmp_path, code) as owner:
        assert owner.hear() == [0, "running"]


def test_a_forked_childs_own_services_end_with_the_child(tmp_path):
    code = f"""{REDIS}
child = os.fork()
if child == 0:
    services = [Redis().start()]
    tell(services[0].nodes[0].pid)
    os.kill(os.getpid(), 9)
os.waitpid(child, 0)
tell(services[0].nodes[0].state)
time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        orphan = owner.hear()
        assert owner.hear() == "running"
        until(lambda: orphan not in processes_of(tmp_path))
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_daemonized_descendants_are_found_by_their_environment_marker(tmp_path):
    code = """import subprocess
p = subprocess.Popen(["sh", "-c", "setsid sh -c 'sleep 600 & sleep 601' & exit"], env=orphans.env(dict(os.environ)),
                     cwd="/", start_new_session=True)
orphans.private_directory("daemon"); orphans.adopt(p.pid); p.wait(); orphans.release(p.pid)
tell('started'); time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        owner.hear()
        until(lambda: sum("sleep 60" in name for name in leftovers(tmp_path)) >= 2)
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_services_started_by_a_child_program_are_cleaned_up_when_the_outer_owner_is_killed(tmp_path):
    inner = "from labsupport import Redis; import time; s = Redis().start(); print(s.port, flush=True); time.sleep(600)"
    code = f"""import subprocess
p = subprocess.Popen([sys.executable, "-c", {inner!r}], env=orphans.env(dict(os.environ)), stdout=subprocess.PIPE,
                     start_new_session=True)
orphans.private_directory("outer"); orphans.adopt(p.pid)
tell(p.stdout.readline().decode()); time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        owner.hear()
        owner.kill()
        wait_until_nothing_is_left(tmp_path)


def test_interrupting_the_notebook_does_not_stop_its_services(tmp_path):
    code = f"""import signal, time
{REDIS}
interrupted = []
signal.signal(signal.SIGINT, lambda *_: interrupted.append(True))
tell("up")
while not interrupted:  # One endless wait would miss a signal that arrives just before it blocks.
    time.sleep(0.01)
tell("interrupted")
services[0]._probe(services[0].nodes[0], 5.0)
tell(services[0].nodes[0].state)
"""
    with Owner(tmp_path, code) as owner:
        assert owner.hear() == "up"
        os.killpg(owner.process.pid, signal.SIGINT)
        assert owner.hear() == "interrupted"
        assert owner.hear() == "running"


def test_a_directory_that_vanishes_during_a_scan_does_not_hide_the_others(tmp_path, monkeypatch):
    for name in ("1-2-a", "3-4-b", "5-6-c"):
        (tmp_path / f"lab-{orphans.machine()}-{name}").mkdir()
    first, *others = entries = list(os.scandir(tmp_path))
    os.rmdir(first.path)
    monkeypatch.setattr(os, "scandir", lambda _: entries)
    found = reaper.directories_in(str(tmp_path), orphans.machine())
    assert [path for path, _ in found] == [entry.path for entry in others]


def test_a_directory_too_deep_for_rmtree_is_still_removed(monkeypatch):
    # `rmtree` raises this for a thousand nested directories, which would take seconds to create on a busy disk.
    def raise_recursion_error(*_, **__):
        raise RecursionError

    directory = orphans.private_directory("test")
    monkeypatch.setattr(reaper.shutil, "rmtree", raise_recursion_error)
    orphans.discard(directory)
    assert not directory.exists()


def test_a_private_directory_is_accessible_only_to_its_user():
    directory = orphans.private_directory("test")
    assert directory.stat().st_mode & 0o777 == 0o700
    orphans.discard(directory)
    assert not directory.exists()


def test_a_released_process_group_is_not_killed(tmp_path):
    code = """import subprocess
p = subprocess.Popen(["sleep", "600"], env={"PATH": os.environ["PATH"]}, cwd="/", start_new_session=True)
orphans.adopt(p.pid); orphans.release(p.pid)
tell(p.pid); time.sleep(600)
"""
    with Owner(tmp_path, code) as owner:
        released_pid = owner.hear()
        owner.kill()
        wait_until_nothing_is_left(tmp_path)
        # A killed process accepts signals while it is a zombie, but it no longer has a command line.
        assert command_line(released_pid) == ["sleep", "600"]
        os.kill(released_pid, signal.SIGKILL)


def test_stop_removes_the_process_and_the_directory_before_it_returns():
    service = Redis().start()
    pid, directory = service.nodes[0].pid, service._directory
    service.stop()
    assert not directory.exists()
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


def test_the_reaper_needs_nothing_but_the_standard_library():

    shown = subprocess.run(
        [sys.executable, "-I", "-S", "-c", f"exec(open({reaper.__file__!r}).read(), {{}})"], check=False
    )
    assert shown.returncode == 0
