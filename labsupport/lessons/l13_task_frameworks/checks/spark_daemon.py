"""Run PySpark's daemon, which forks the processes that execute tasks, and record their output and their exceptions."""

from __future__ import annotations

import gc
import importlib
import sys
from typing import Any

from labsupport.observe.child.main import pass_breakpoints
from labsupport.observe.child.recording import relay


def main() -> None:
    """Serve the JVM that has started this process, until it exits."""
    # Spark puts archives with its own copy of PySpark first. They hold no compiled modules, and every task would read
    # their directories again.
    sys.path[:] = [entry for entry in sys.path if not entry.endswith((".zip", ".jar"))]
    from pyspark import util

    recorder = relay.join()
    send_to_jvm = util.handle_worker_exception

    def record_and_send(error: BaseException, *arguments: Any, **options: Any) -> None:
        recorder.guarded(recorder.exception, error, True)
        send_to_jvm(error, *arguments, **options)

    util.handle_worker_exception = record_and_send  # type: ignore[assignment]
    pass_breakpoints()
    importlib.import_module("pyspark.worker")  # This module binds that function when it is imported.
    gc.freeze()  # A worker collects garbage after every task, and can now skip the imported modules.
    importlib.import_module("pyspark.daemon").manager()


if __name__ == "__main__":
    main()
