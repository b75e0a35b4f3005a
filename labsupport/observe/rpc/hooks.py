"""Wrap grpcio's private functions in such a way that a change to them never breaks a program's calls."""

from __future__ import annotations

import contextlib
import functools
import gc
import importlib
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import grpc

from labsupport.observe.patching import wrapping
from labsupport.observe.rpc.observations import ALWAYS, Observation, Report, Step

Function = Callable[..., Any]
Hook = tuple[object, str, Function]  # These are the arguments of `wrapping`.


def private_module(name: str) -> Any:
    """Return one of grpcio's modules, or None if this version lacks it."""
    try:
        return importlib.import_module(f"grpc.{name}")
    except ImportError:
        return None


@contextlib.contextmanager
def hooking(hooks: Sequence[Hook], report: Report) -> Iterator[None]:
    """Install all of the hooks. If one is missing, the others report only that a call could not be observed."""
    with contextlib.ExitStack() as undo:
        if all(hasattr(owner, name) for owner, name, _ in hooks):
            for owner, name, wrapper in hooks:
                undo.enter_context(wrapping(owner, name, functools.partial(_guarded, report, wrapper)))
        else:
            undo.enter_context(noticing([(owner, name) for owner, name, _ in hooks], "unsupported", report))
        yield


@contextlib.contextmanager
def noticing(functions: Sequence[tuple[object, str]], step: Step, report: Report) -> Iterator[None]:
    """Report `step` whenever one of these functions is called. If none exists, any channel or server counts."""

    def notice(original: Function, *arguments: Any, **options: Any) -> Any:
        report(Observation(time.monotonic(), step))
        return original(*arguments, **options)

    present = [(owner, name) for owner, name in functions if hasattr(owner, name)]
    with contextlib.ExitStack() as undo:
        if not present:
            undo.enter_context(_noticing_endpoints(step, report))
        for owner, name in present:
            undo.enter_context(wrapping(owner, name, notice))
        yield


@contextlib.contextmanager
def _noticing_endpoints(step: Step, report: Report) -> Iterator[None]:
    """Report `step` if the process has or creates a channel or a server. This needs only public names."""

    def notice(original: Function, *arguments: Any, **options: Any) -> None:
        report(Observation(ALWAYS, step))
        original(*arguments, **options)

    api: Any = grpc.aio if step == "aio" else grpc
    classes = [*api.Channel.__subclasses__(), *api.Server.__subclasses__()]
    if any(type(each) in classes for each in gc.get_referrers(*classes)):
        report(Observation(ALWAYS, step))
    with contextlib.ExitStack() as undo:
        for each in classes:
            undo.enter_context(wrapping(each, "__init__", notice))
        yield


def _guarded(report: Report, wrapper: Function, original: Function, *arguments: Any, **options: Any) -> Any:
    """Call a wrapper. If it fails on a changed attribute or signature, the original still runs exactly once."""
    was_called = False
    results = []

    def call_original(*arguments: Any, **options: Any) -> Any:
        nonlocal was_called
        was_called = True
        results.append(original(*arguments, **options))
        return results[0]

    try:
        return wrapper(call_original, *arguments, **options)
    except (AttributeError, LookupError, TypeError):
        if was_called and not results:  # The error is the original's own.
            raise
    report(Observation(time.monotonic(), "unsupported"))
    return results[0] if results else original(*arguments, **options)
