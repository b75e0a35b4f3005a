"""Provide ``%%check``, the first line of a question's test cell in a learner's notebook."""

from __future__ import annotations

from typing import Any

from labsupport.notebook import ran_cells


def install(shell: Any) -> None:
    """Register the magic with an IPython shell."""
    shell.register_magic_function(_check, "cell", "check")
    ran_cells.follow(shell)


def _check(line: str, cell: str) -> Any:
    """Run the tests of a question, such as 50.1, on the latest version of your answer that you have run."""
    from labsupport.notebook.cells import check_test_cell  # Every kernel imports this module, and few need that one.

    return check_test_cell(line.strip(), cell)
