"""Run a notebook's function in a process of its own, so that the function can crash without ending the kernel."""

from __future__ import annotations

import inspect
import os
import pickle
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from labsupport.errors import LearnerError
from labsupport.processes.owned import OwnedProcess

# The call arrives on standard input, because other users can read a command line and the arguments may hold passwords.
PROGRAM = "import pickle, sys; function, args, kwargs = pickle.load(sys.stdin.buffer); function(*args, **kwargs)"
TIMEOUT_S = 60.0


def run_in_process(function: Callable[..., object], *args: Any, **kwargs: Any) -> int:
    """Call `function` in a new Python process, print its output, and return the process's exit status.

    A negative status is the number of the signal that killed the process. Output that the function has not flushed is
    lost in that case.

    Args:
        function: The function to call. It is copied to the process with cloudpickle, and its result is discarded.
        args, kwargs: The arguments for `function`. They must be picklable, so pass a URL instead of a connection.

    Raises:
        LearnerError: `function` is not an ordinary function, the call cannot be pickled, or the function raised an
            exception or did not finish within a minute.

    >>> import os, signal
    >>> from labsupport.lessons.l15_transactions.process import run_in_process
    >>> run_in_process(lambda: os.kill(os.getpid(), signal.SIGKILL))
    -9
    """
    call = _pickled_call(function, args, kwargs)
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with OwnedProcess([sys.executable, "-c", PROGRAM], env=environment, **pipes) as process:
        try:
            output, errors = process.communicate(call, TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise LearnerError(
                f"The function did not finish within {TIMEOUT_S:g} s, so its process was killed.",
                cause="it may be waiting for a lock that a prepared transaction holds",
                do="finish the transactions in pg_prepared_xacts, and run the cell again",
            ) from None
        finally:
            process.end()
    print(output.decode(errors="replace"), end="")
    if process.returncode > 0:
        raise LearnerError(
            f"The function's process exited with status {process.returncode}.",
            cause="\n".join(errors.decode(errors="replace").splitlines()[-6:]),
            do="fix the error, and run the cell again",
        )
    return process.returncode


def _pickled_call(function: Callable[..., object], args: tuple, kwargs: dict[str, Any]) -> bytes:
    import cloudpickle

    if not callable(function):
        raise LearnerError(
            f"run_in_process needs a function, but it got {function!r}.",
            cause="you may have called the function and passed its result",
            do="write run_in_process(function, argument) instead of run_in_process(function(argument))",
        )
    if inspect.iscoroutinefunction(function):
        raise LearnerError(
            "run_in_process cannot run an async function.",
            do="pass an ordinary function that calls it with asyncio.run",
        )
    try:
        return cloudpickle.dumps((function, args, kwargs))
    except (TypeError, pickle.PicklingError) as error:
        raise LearnerError(
            f"The call cannot be copied to another process: {error}.",
            cause="an argument, or a global variable that the function uses, holds a connection, a server or a lock",
            do="pass the server's URL instead, and connect inside the function",
        ) from None
