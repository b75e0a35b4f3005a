"""Running an installer (pip, uv, apt-get, brew) with one line of progress, and without leaving it behind."""

from __future__ import annotations

import contextlib
import functools
import io
import os
import re
import selectors
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.errors import SetupError
from labsupport.processes import cancellation, orphans
from labsupport.processes.notebook_kernel import HIDDEN
from labsupport.processes.owned import OwnedProcess

# A shell reports the death of its command as 128 plus the signal's number.
_FATAL_SIGNALS = (signal.SIGILL, signal.SIGABRT, signal.SIGBUS, signal.SIGKILL, signal.SIGSEGV, signal.SIGTERM)
# uv and dpkg-deb report in these words that a signal has ended one of their own child processes.
_CHILD_KILLED = re.compile(r"signal: \d+ \((SIG\w+)\)|killed by signal \(([\w ]+)\)")
STOP_TIMEOUT_S = 2.0  # An interruption waits this long for an installer to clean up.


class Killed(SetupError, OSError):
    """A signal ended an installer in both attempts. It is an `OSError`, so that a program's next source is tried.

    The message is one line, because it becomes the cause of another error. `advice_if_killed` gives the remedy.
    """

    def __init__(self, name: str, number: int) -> None:
        label = next((each.name for each in signal.Signals if each == number), str(number))
        reason = "the machine ran out of memory" if number == signal.SIGKILL else "it crashed or was stopped"
        super().__init__(f"{name} was killed twice by signal {label}, probably because {reason}")


def advice_if_killed(reasons: str) -> str:
    """Return what to do if the reasons for a failed installation include the message of `Killed`, or else ""."""
    if "killed twice by signal SIGKILL" in reasons:
        return "close other programs, or give the virtual machine or container more memory, and try again"
    if "killed twice by signal" in reasons:
        return "try again; if it is killed again, restart the machine, or ask its administrator what stops the program"
    return ""


class StatusLine:
    """What is going on, with the seconds so far: one line rewritten on a terminal, a line now and then elsewhere.

    It is on standard error, so that ``--json`` answers stay clean. In a notebook it stands under the cell that ran
    last, as systems start in the background while the reader goes on, and is taken away in the end.

    Args:
        title: the words in front.
    """

    CALM_S = 15.0  # how long a log that nobody watches live may stay silent

    def __init__(self, title: str) -> None:
        self.title = title
        self._in_notebook = type(sys.stdout).__module__.startswith("ipykernel.")
        self._cell, self._output = "", None  # type: str, Any
        self._stream: Any = sys.stdout if self._in_notebook else sys.stderr
        is_terminal = hasattr(self._stream, "isatty") and self._stream.isatty() and os.environ.get("TERM") != "dumb"
        self._live = self._in_notebook or is_terminal
        self._started = time.monotonic()
        self._phase = self._detail = ""
        self._shown_at = 0.0
        self._lock = threading.Lock()
        self._done = threading.Event()
        self._ticker = threading.Thread(target=self._tick, daemon=True)

    def __enter__(self) -> StatusLine:
        self._ticker.start()
        return self

    def __exit__(self, *exc_info) -> None:
        cancellation.explain(exc_info[1])
        self._done.set()
        self._ticker.join()
        with self._lock:
            self._erase()

    def phase(self, words: str) -> None:
        """Begin another phase: always shown."""
        with self._lock:
            self._phase, self._detail = words, ""
            self._show()

    def detail(self, words: str) -> None:
        """What the phase is at: shown at once on a terminal only."""
        with self._lock:
            is_new = words != self._detail
            self._detail = words
            if self._live and is_new:
                self._show()

    def say(self, words: str) -> None:
        """A line that stays."""
        with self._lock:
            self._erase()
            self._stream.write(words + "\n")
            self._stream.flush()

    def _tick(self) -> None:
        while not self._done.wait(1.0):
            with self._lock:
                if self._phase and (self._live or time.monotonic() - self._shown_at >= self.CALM_S):
                    self._show()

    def _show(self) -> None:
        self._shown_at = now = time.monotonic()
        activity = " ".join(filter(None, [self._phase, self._detail])).rstrip(":")
        text = f"{self.title}: {activity} ({now - self._started:.0f} s)"
        if self._in_notebook:
            self._show_in_cell(text)
        elif self._live:
            width = shutil.get_terminal_size().columns - 1
            self._stream.write("\r\x1b[K" + (text if len(text) <= width else text[: width - 1] + "…"))
        else:
            self._stream.write(text + "\n")
        self._stream.flush()

    def _show_in_cell(self, text: str) -> None:
        from IPython.display import display

        request = self._stream.parent_header  # what the kernel was asked last: to run a cell, or something of its own
        if request.get("msg_type") == "execute_request" and request["msg_id"] != self._cell:
            self._erase()
            self._cell, self._output = request["msg_id"], display(HIDDEN, raw=True, display_id=True)
        if self._output:
            self._output.update({"text/plain": text}, raw=True)

    def _erase(self) -> None:
        if self._output:
            self._output.update(HIDDEN, raw=True)
        elif self._live and not self._in_notebook:
            self._stream.write("\r\x1b[K")
            self._stream.flush()


class _InterruptiblePipe(io.FileIO):
    """A pipe that waits in short steps, since a blocking read misses a Ctrl-C that arrives just before it begins."""

    def read(self, size: int | None = -1, /) -> bytes:
        with selectors.DefaultSelector() as selector:
            selector.register(self, selectors.EVENT_READ)
            cancellation.check()
            while not selector.select(cancellation.POLL_INTERVAL_S):
                cancellation.check()
        return super().read(size)


def _retry_if_killed(
    command: Sequence[str | os.PathLike[str]],
    attempt: Callable[[Sequence[str]], tuple[int, str]],
    before_retry: Callable[[], Sequence[str] | None] = lambda: None,
) -> tuple[int, str]:
    """Call `attempt`, and once more if a signal ended it. Raise `Killed` if that happens again."""
    result = attempt(())
    if _fatal_signal(*result):
        result = attempt(before_retry() or ())
        if number := _fatal_signal(*result):
            raise Killed(_name_of(command), number)
    return result


def _fatal_signal(status: int, printed: str) -> int:
    """Return the signal that ended an installer or its child, or 0. SIGINT is the user's wish, and does not count."""
    if status < 0:
        return 0 if -status == signal.SIGINT else -status
    names = {name for found in _CHILD_KILLED.findall(printed) for name in found} if status else set()
    reported = (each for each in _FATAL_SIGNALS if status == 128 + each or names & {each.name, signal.strsignal(each)})
    return next(reported, 0)


def _name_of(command: Sequence[str | os.PathLike[str]]) -> str:
    """Return the name of the installer that a command runs, also through sudo, env or ``python -m``."""
    names = [os.path.basename(word) for word in command if not re.match(r"-|\w+=", str(word))]
    return next((name for name in names if not re.fullmatch(r"sudo|env|python[\d.]*", name)), names[0])


def run(
    command: Sequence[str | os.PathLike[str]],
    *,
    on_line: Callable[[str], None] = lambda line: None,
    env: dict[str, str] | None = None,
    cwd: os.PathLike[str] | None = None,
    before_retry: Callable[[], Sequence[str] | None] = lambda: None,
) -> tuple[int, str]:
    """Run an installer to its end; it ends at once when we are interrupted, killed or otherwise gone.

    Args:
        command: program and arguments.
        on_line: called with each line that it prints.
        env: its environment, ours by default; its temporary files stand in a directory that is removed with it.
        cwd: its working directory, ours by default.
        before_retry: An installer that dies by a signal runs once more. This function first removes what the killed
            one left, and may return additional arguments for the second attempt.

    Returns:
        (exit status, everything it printed).

    Raises:
        Killed: A signal ended the second attempt too.
    """
    return _retry_if_killed(command, lambda more: _run_once([*command, *more], on_line, env, cwd), before_retry)


def _run_once(
    command: Sequence[str | os.PathLike[str]],
    on_line: Callable[[str], None],
    env: dict[str, str] | None,
    cwd: os.PathLike[str] | None,
) -> tuple[int, str]:
    scratch = orphans.private_directory("install")
    printed = []
    process = OwnedProcess(
        command,
        cwd=cwd,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        env={**(os.environ if env is None else env), "TMPDIR": str(scratch)},
    )
    try:
        with io.TextIOWrapper(_InterruptiblePipe(process.stdout.fileno(), closefd=False), errors="replace") as lines:
            for line in lines:
                printed.append(line)
                on_line(line.rstrip())
        return process.wait(), "".join(printed)
    finally:
        process.end()
        process.stdout.close()
        orphans.discard(scratch)


def _reporting_a_kill(run_once: Callable[..., tuple[int, str]]) -> Callable[..., tuple[int, str]]:
    """Make a function retry a killed installer, and return the message of `Killed` as its output instead of raising."""

    @functools.wraps(run_once)
    def run_with_retry(command: Sequence[str], **options: Any) -> tuple[int, str]:
        try:
            return _retry_if_killed(command, lambda _: run_once(command, **options))
        except Killed as error:
            return 1, str(error)

    return run_with_retry


@_reporting_a_kill
def run_uncut(
    command: Sequence[str], *, on_line: Callable[[str], None] = lambda line: None, stop_children: bool = False
) -> tuple[int, str]:
    """Run a system's own installer, which must never be cut off halfway.

    When we are interrupted, it is asked to stop, which it does where that does no harm; when we are killed, it goes on.

    Args:
        command: program and arguments.
        on_line: called at short intervals with the last line that it has printed.
        stop_children: whether its child processes are asked to stop too, as Ctrl-C in a terminal would.

    Returns:
        (exit status, everything it printed).
    """
    with tempfile.TemporaryFile() as output:  # a pipe would break, and the installer with it, when we end first
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True
        )
        try:
            while (status := process.poll()) is None:
                cancellation.check()
                # Unlike `read`, `pread` leaves the file position alone, which the installer shares.
                end = os.pread(output.fileno(), 500, max(0, os.fstat(output.fileno()).st_size - 500))
                on_line("".join(end.decode("utf-8", "replace").strip().splitlines()[-1:]))
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(cancellation.POLL_INTERVAL_S)
        except BaseException:
            with contextlib.suppress(OSError):  # one that root runs for us cannot be asked
                (os.killpg if stop_children else os.kill)(process.pid, signal.SIGINT)
            if stop_children:  # The caller's lock must be held until the installer has released its own.
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(STOP_TIMEOUT_S)
            else:
                sys.stderr.write("System programs: the installer will finish in the background.\n")
            raise
        output.seek(0)
        return status, output.read().decode("utf-8", "replace")
