"""Provide the IPython shell in which a child process runs a notebook's cells, without a Jupyter kernel."""

from __future__ import annotations

import re
import sys
from typing import Any

from IPython.core.inputtransformer2 import TransformerManager
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

# Each of IPython's own forms has a question mark, an escape character that begins a line, or ``= %`` or ``= !``.
MAY_BE_IPYTHON = re.compile(r"\?|^\s*[%!,;/]|=\s*[%!]")


class _Transformer(TransformerManager):
    """IPython's translation of its own syntax to Python, which tokenizes only the cells that may have such syntax."""

    def do_token_transforms(self, lines: list[str]) -> list[str]:
        return super().do_token_transforms(lines) if any(map(MAY_BE_IPYTHON.search, lines)) else lines


class Shell(InteractiveShell):
    """An IPython shell that keeps no history, uses no colors and prints no tracebacks."""

    def __init__(self) -> None:
        config = Config()
        config.HistoryManager.enabled = False
        config.InteractiveShell.colors = "nocolor"
        config.InteractiveShell.ast_node_interactivity = "none"
        super().__init__(config=config)
        self.input_transformer_manager = _Transformer()
        self._shown: BaseException | None = None

    def should_run_async(self, raw_cell: str, **options: Any) -> bool:
        """Return whether a cell needs an event loop. IPython compiles the cell an extra time to find that out."""
        return ("await" in raw_cell or "async" in raw_cell) and super().should_run_async(raw_cell, **options)

    def showtraceback(self, *_: Any, **__: Any) -> None:
        """Print nothing, because the verdict shows the traceback."""
        self._shown = self._shown or sys.exc_info()[1]

    # Syntax errors also appear in the verdict.
    showsyntaxerror = showindentationerror = showtraceback
    system = InteractiveShell.system_raw  # IPython's default for `!command` needs a terminal.

    def enable_gui(self, gui: object = None) -> None:
        """Do nothing, because the sandbox has no display."""

    def ask_exit(self) -> None:
        """End the cell that calls ``exit()``."""
        raise SystemExit

    def evaluate(self, file: str, source: str) -> tuple[Any, BaseException | None]:
        """Run one cell, and return its value and its exception. Tracebacks show the cell as `file`.

        Under ``%%capture``, IPython shows an exception but reports success.
        """
        self._shown = None
        self.compile.get_code_name = lambda *_: file  # type: ignore[method-assign]
        result = self.run_cell(source, store_history=False)
        captured = self._shown if source.lstrip().startswith("%%") else None
        return result.result, result.error_before_exec or result.error_in_exec or captured

    def run(self, name: str, source: str) -> BaseException | None:
        """Run one cell, and return the exception that it raised, or None. Tracebacks show the cell as `name`."""
        return self.evaluate(f"<{name}>", source)[1]
