"""Derive an answer from frozen code: a released reference solution, or a stored answer that is written out in full."""

import ast
import json
import linecache
import pathlib

from tests.releases.stored import notebook_of

TESTS = pathlib.Path(__file__).resolve().parents[1]
RELEASE = "aa70063"


def edited(cell_id, name, *replacements):
    """Return the class `name` of an exercise cell, after replacing each `(old, new)` pair in its source."""
    cells = json.loads(notebook_of(RELEASE, cell_id.split("-")[1]))["cells"]
    source = next("".join(cell["source"]) for cell in cells if cell["id"] == cell_id)
    namespace = {"__name__": "edited_solution_cell"}
    run_source(_replaced(cell_id, source, replacements), "edited_solution_cell.py", namespace)
    return namespace[name]


def edited_answer(namespace, base, *replacements):
    """Run the stored answer `base` in `namespace`, after replacing each `(old, new)` pair in its source."""
    run_source(edited_source(base, *replacements), base, namespace)


def edited_source(base, *replacements):
    """Return the source of the stored answer `base`, after replacing each `(old, new)` pair."""
    return _replaced(base, (TESTS / base).read_text("utf-8"), replacements)


def full_source(path, tests=TESTS):
    """Return the code that a stored answer runs, with the replacements of `edited_answer` applied."""
    source = path.read_text("utf-8")
    if "\nedited_answer(" not in source:
        return source
    base, *replacements = map(ast.literal_eval, ast.parse(source).body[-1].value.args[1:])
    return edited_source(tests / base, *replacements)


def _replaced(origin, source, replacements):
    for old, new in replacements:
        assert source.count(old) == 1, f"{origin} must contain {old!r} exactly once"
        source = source.replace(old, new)
    return source


def run_source(source, file_name, namespace):
    linecache.cache[file_name] = (len(source), None, source.splitlines(True), file_name)
    exec(compile(source, file_name, "exec"), namespace)
