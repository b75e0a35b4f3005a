"""Call a function that a user has passed to the course, such as a reading, a client or a challenge's test."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any


def call(function: Callable[..., Any], *arguments: Any) -> Any:
    """Return the result of a plain or an async function."""
    return awaited(function(*arguments))


def awaited(value: Any, timeout_s: float | None = None) -> Any:
    """Return the result of a coroutine, which runs in an event loop of its own. Any other value stays as it is."""
    if not inspect.iscoroutine(value):
        return value
    limited = asyncio.wait_for(value, timeout_s)
    if not _may_have_event_loop():
        return asyncio.run(limited)
    thread = ThreadPoolExecutor(1)
    future = thread.submit(asyncio.run, limited)
    thread.shutdown(wait=False)
    return future.result()


def _may_have_event_loop() -> bool:
    with contextlib.suppress(RuntimeError):
        return bool(asyncio.get_running_loop())
    return threading.current_thread() is threading.main_thread()
