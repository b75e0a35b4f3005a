"""The grader's shell translates a cell as IPython does, although it skips IPython's tokenizer where it can."""

from __future__ import annotations

import random

from IPython.core.inputtransformer2 import TransformerManager

from labsupport.checks import shell

LINES = (
    *("x = 1", "y = x % 2", "z = x != 1", "text = '''", "'''", "# why?", "", "x = \\", "if x: pass"),
    *("%time x", "!ls", "!!ls", "x = %pwd", "x=!ls", "a, b =\t !ls", "x?", "??x", "/f 1", ",f a", ";f a", "%%time"),
    *("if x:\n    %time x", "if x:\n\t!ls", "x = 1\r%pwd", "\f%pwd", ">>> x = 1"),
)


def test_cells_are_translated_as_ipython_translates_them():
    draw = random.Random(1)
    pairs = ["\n".join(draw.choices(LINES, k=2)) for _ in range(100)]
    for cell in (*LINES, *pairs):
        assert shell._Transformer().transform_cell(cell) == TransformerManager().transform_cell(cell), cell
