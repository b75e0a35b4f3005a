"""Install a program for which another source or a fallback can stand in, so that a bad network costs little time.

The download gives up early, and its failure is remembered for a week. `fetch` tries again at once.
"""

from __future__ import annotations

import contextlib
import math
import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from labsupport.environment import program_cache
from labsupport.environment.installing import StatusLine
from labsupport.environment.program_cache import InstallError, Source
from labsupport.processes import cancellation, private_network

MAX_SILENCE_S = 5.0
RETRY_AFTER_S = 7 * 24 * 3600.0


def is_worth_trying(source: Source) -> bool:
    """Return whether this process has a network and a writable cache, and the source has not been tried recently."""
    if source.installed_version() or source.recent_failure(RETRY_AFTER_S) or private_network.is_active():
        return False
    cache = program_cache.directory()
    return os.access(next(filter(os.path.exists, [cache, *cache.parents])), os.W_OK)


def install(
    source: Source, title: str, verify: Callable[[Path], str], *, limit_s: float = math.inf, silence_s: float = 0
) -> bool:
    """Call `program_cache.install` if that is worth trying, and return whether the program is now installed.

    Args:
        limit_s: The time after which to give up, including any wait for another process that is installing it.
        silence_s: The time without any data after which to give up, if that is longer than `MAX_SILENCE_S`.
    """
    if is_worth_trying(source):
        from labsupport.environment import downloads  # Its imports are slow, and most starts download nothing.

        deadline = time.monotonic() + limit_s

        def build(prefix: Path, scratch: Path, line: StatusLine) -> None:
            if reason := source.recent_failure(RETRY_AFTER_S):  # The previous holder of the lock has just failed.
                raise InstallError(reason)
            source.build(prefix, scratch, line)

        try:
            with (
                contextlib.suppress(InstallError),
                cancellation.when(lambda: time.monotonic() > deadline),
                downloads.without_retries(max(silence_s, MAX_SILENCE_S)),
            ):
                program_cache.install(source._replace(build=build), title, verify)
        except cancellation.Canceled:
            cancellation.check()  # This raises again if it was the caller who gave up.
            source.record_failure(f"the installation took more than {limit_s:.0f} s")
        except Exception as error:  # A project's tests may forbid connections with an exception of their own.
            source.record_failure(repr(error))
    return bool(source.installed_version())


def install_first(
    sources: Sequence[Source],
    title: str,
    verify: Callable[[Path], str],
    *,
    has_fallback: bool = False,
    is_patient: bool = False,
) -> list[str]:
    """Install a program from the first source that works, and return the reason for each source that failed.

    A source is given up early while there is an alternative. If that fails too, the source gets all its retries.

    Args:
        has_fallback: Whether the caller has an alternative even to the last source.
        is_patient: Whether to give no source up early.
    """
    if private_network.is_active():
        return [f"{source.title}: it cannot be reached from a private network" for source in sources]
    hurried = [] if is_patient else sources if has_fallback else sources[:-1]
    failures: dict[str, str] = {}
    for source in hurried:
        if install(source, title, verify):
            return list(failures.values())
        reason = source.recent_failure(RETRY_AFTER_S) or f"{program_cache.directory()} is not writable"
        failures[source.name] = f"{source.title}: {reason}"
    for source in [*sources[len(hurried) :], *([] if has_fallback else hurried)]:
        try:
            program_cache.install(source, title, verify)
        except InstallError as error:
            failures[source.name] = f"{source.title}: {error}"
        else:
            failures.pop(source.name, None)
            break
    return list(failures.values())
