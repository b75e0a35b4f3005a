"""Note the ID of each cell that this kernel runs, and where it failed, so that ``%%check`` repeats no failure."""

from __future__ import annotations

import traceback
from typing import Any, NamedTuple

from labsupport.kernel import hooks


class Ran(NamedTuple):
    """A cell that has run: its ID if the front end sent one, and the line and the exception that ended it."""

    cell_id: str = ""
    line: int = 0
    kind: str = ""
    message: str = ""


ran: dict[int, Ran] = {}  # The keys are indexes in the shell's history, which has neither IDs nor failures.


def follow(shell: Any) -> None:
    """Add an entry to `ran` after each cell of an IPython shell."""

    def note(result: Any) -> None:
        if result and result.info.store_history and result.info.raw_cell.strip():
            ran[len(shell.history_manager.input_hist_raw) - 1] = _ran(result, shell.user_ns)

    hooks.add(shell, hooks.AfterCell.RAN_CELLS, note)


def _ran(result: Any, names: dict[str, Any]) -> Ran:
    cell_id = getattr(result.info, "cell_id", None) or ""
    error = result.error_in_exec
    if error is None:
        return Ran(cell_id)
    line = next((line for frame, line in traceback.walk_tb(error.__traceback__) if frame.f_globals is names), 0)
    message = traceback.format_exception_only(error)[-1].partition(": ")[2].strip()
    return Ran(cell_id, line or 0, type(error).__name__, message)
