"""Run one command, and remain the ancestor of every process that it starts.

A daemon leaves its parent and its session, and can clear its environment. On Linux this program is a *subreaper* (see
prctl(2)), so such a process becomes its child and can still be found. The supervisor exits when it has no descendant
left. If its owner exits first, it kills them all.

`tree` starts it as ``python -I -S supervisor.py OWNER_PID``, so it imports nothing from `labsupport`.

    stdin     A JSON object with "args", "cwd", "env" and "subreaper".
    stdout    Two lines: the command's PID or the reason why it cannot start, and later its exit status.
    stderr    The command's output.
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
import time

PR_SET_CHILD_SUBREAPER = 36
POLL_INTERVAL_S = 0.1


def report(value: object) -> None:
    with contextlib.suppress(BrokenPipeError):  # The cleanup must continue after the owner has exited.
        os.write(1, f"{value}\n".encode())


def kill_descendants_after(owner: int) -> None:
    """Wait until the owner has exited, and then keep killing children. Their own children take their place."""
    while os.getppid() == owner:
        time.sleep(POLL_INTERVAL_S)
    while True:
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb") as file:
                parent = int(file.read().rpartition(b")")[2].split()[1])
                if parent == os.getpid():
                    os.kill(int(pid), signal.SIGKILL)
        time.sleep(POLL_INTERVAL_S)


def main() -> None:
    options = json.load(sys.stdin)
    is_subreaper = options.pop("subreaper")
    if is_subreaper:
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    try:
        command = subprocess.Popen(**options, stdin=subprocess.DEVNULL, stdout=sys.stderr, start_new_session=True)
    except (OSError, ValueError) as error:
        report(error)
        return
    report(command.pid)
    if is_subreaper:
        threading.Thread(target=kill_descendants_after, args=(int(sys.argv[1]),), daemon=True).start()
    with contextlib.suppress(ChildProcessError):
        while True:
            pid, status = os.wait()
            if pid == command.pid and command.returncode is None:
                command.returncode = os.waitstatus_to_exitcode(status)
                report(command.returncode)


if __name__ == "__main__":
    main()
