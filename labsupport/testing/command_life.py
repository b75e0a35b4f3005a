"""Let a sweep over crash points control a `Program`."""

from __future__ import annotations

import contextlib
import dataclasses

from labsupport.observe.child import Child
from labsupport.testing.program import Program

STOP_TIMEOUT_S = 3.0


@dataclasses.dataclass
class CommandLife:
    """One run of a command. See `sweep.waiting.Life`."""

    program: Program
    children: list[Child] = dataclasses.field(default_factory=list)

    @property
    def pids(self) -> list[int]:
        if self.program.process.has_ended() or self.error:
            return []
        # After the last process has exited, the supervisor still has to report the exit status.
        return self.program.pids or [self.program.process._supervisor.pid]

    @property
    def group(self) -> int:
        return self.program.process.pid

    @property
    def error(self) -> str:
        if not self.program._has_crashed():
            return ""
        return self.program.logs() or f"exit status {self.program.process.poll()}"

    def kill(self) -> None:
        self.program.process.kill()

    def stop(self) -> None:
        self.program.process.terminate()
        with contextlib.suppress(AssertionError):
            self.program.wait(STOP_TIMEOUT_S)
        self.kill()
