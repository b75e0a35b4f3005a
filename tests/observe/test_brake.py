"""The brake vouches for a crash point only if nothing could have delayed its signal."""

import subprocess
import sys
from types import SimpleNamespace

import pytest

from labsupport.observe.sweep.brake import Brake
from labsupport.observe.sweep.crash_tap import CrashTap
from labsupport.processes import platforms
from tests.support.waiting import until

PROGRAM = """
import signal, sys, threading
for _ in range(int(sys.argv[1]) - 1):
    threading.Thread(target=threading.Event().wait, daemon=True).start()
signal.raise_signal(signal.SIGSTOP)  # Linux does this when a request reaches the tap.
open("resumed", "w").close()
sys.stdin.read()
"""


@pytest.mark.skipif(platforms.PORTABLE, reason="only Linux has the brake")
@pytest.mark.parametrize(("threads", "proxies", "is_exact"), [(1, [], True), (2, [], False), (1, ["a proxy"], False)])
def test_a_second_thread_or_a_proxy_makes_a_crash_late(threads, proxies, is_exact, tmp_path, monkeypatch):
    command = [sys.executable, "-c", PROGRAM, str(threads)]
    with (
        subprocess.Popen(command, stdin=subprocess.PIPE, cwd=tmp_path, start_new_session=True) as program,
        CrashTap() as tap,
        monkeypatch.context() as patches,
    ):
        patches.setattr(tap, "proxies", proxies)
        follower = SimpleNamespace(
            life=SimpleNamespace(group=program.pid, pids=[program.pid]),
            until_crash=lambda: until((tmp_path / "resumed").exists, "the brake to resume the program"),
            linger=lambda: None,
        )
        assert Brake(tap).until_crash(follower) is is_exact
