"""Find the cells of a lecture's live demonstration, and the cells that must run before them."""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence

from labsupport import statements
from labsupport.instructor.lectures.blocks import Block

SHOWN = "demo"
SETUP = "demo-setup"  # This tag marks a cell that is needed for its effect, and not for a name that it defines.


def cells(blocks: Sequence[Block], warn: Callable[[str], None]) -> list[Block]:
    """Return the cells to run, in the lesson's order. If they could not run, call `warn` and return none."""
    code = [block for block in blocks if block.is_code]
    shown = [block for block in code if SHOWN in block.tags]
    if not shown:
        warn(
            f'the lecture has no demonstration, because no code cell has the tag "{SHOWN}". Add it to the cell to show.'
        )
        return []
    code = code[: code.index(shown[-1]) + 1]
    needed = shown + [block for block in code if SETUP in block.tags]
    for block in needed:  # The list grows during the loop.
        definitions = {name: _definition(name, block, code) for name in sorted(statements.used(block.text))}
        if obstacle := _obstacle(block, definitions):
            warn(
                f"the lecture has no demonstration, because it needs cell {block.cell_id}, which {obstacle}. "
                f'Correct the lesson, or move the tag "{SHOWN}" to another cell.'
            )
            return []
        needed += [one for one in code if one in definitions.values() and one not in needed]
    return [block for block in code if block in needed]


def _definition(name: str, user: Block, code: Sequence[Block]) -> Block | None:
    """Return the cell that gives `name` the value that the cell `user` reads."""
    index = code.index(user)
    candidates = list(reversed(code[:index]))
    if not any(name in statement.uses_now for statement in statements.statements(user.text)):
        candidates += code[index:]  # A function may use a name that is defined after it.
    named = [block for block in candidates if name in statements.bound(block.text)]
    wildcards = [block for block in candidates if any(one.binds_anything for one in statements.statements(block.text))]
    return next(iter(named + wildcards), None)


def _obstacle(block: Block, definitions: dict[str, Block | None]) -> str:
    """Return the reason why a cell cannot run in a lecture, or ""."""
    if "exercise" in block.tags:
        return "is an exercise"
    if not statements.is_valid(block.text):
        return "is not valid Python"
    # The analyzer also guesses names, such as a message class Start for a handler `on_start`.
    missing = [name for name, definition in definitions.items() if not definition and name in _written_names(block)]
    return f"uses {', '.join(missing)}, but no earlier cell defines that" if missing else ""


def _written_names(block: Block) -> set[str]:
    return {node.id for node in ast.walk(ast.parse(statements.as_python(block.text))) if isinstance(node, ast.Name)}
