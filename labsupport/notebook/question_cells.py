"""Collect a learner's answer to a question, from the cells that this kernel has run or from a saved notebook."""

from __future__ import annotations

from collections.abc import Sequence

from labsupport import statements
from labsupport.checks.answer import Answer
from labsupport.notebook import ran_cells
from labsupport.notebook.slips.code import Code
from labsupport.processes.notebook_kernel import ipython_shell
from labsupport.questions import merging
from labsupport.questions.hidden import GradedAnswer
from labsupport.questions.question import CELLS, Question, encoded
from labsupport.questions.script import LEARNERS, Role, Work
from labsupport.questions.sharing import SharedRuns, Submitted

_shared: dict[tuple[str, tuple[Work, ...]], SharedRuns] = {}  # The key is a question's ID and its cells.


def in_history(question: Question) -> tuple[Answer, Code]:
    """Return the answer that the kernel's cells give, and its code. Of a failed cell, only what it finished counts."""
    shell = ipython_shell()
    history = []
    for index, source in enumerate(shell.history_manager.input_hist_raw):
        ran = ran_cells.ran.get(index, ran_cells.Ran())
        stop = (_index_at(source, ran.line), ran.kind, ran.message) if ran.kind else ()
        history.append(Work(ran.cell_id, source, stop))
    return question.answer(history), _code(question, merging.identified(question.script, history))


def in_notebook(question: Question, cells: Sequence[Sequence[str]]) -> tuple[Answer, Code]:
    """Return the answer of the cells that the grader would take from a notebook, and its code."""
    work = [Work(name, source) for name, source in cells]
    runs = _shared.pop((question.id, tuple(work)), None)
    return GradedAnswer(question.takes, CELLS, encoded(work, is_history=False), runs=runs), _code(question, work)


def share(answers: Sequence[tuple[Question, Sequence[Sequence[str]]]]) -> None:
    """Let one run serve the next check of each question, given its cells as `in_notebook` will get them."""
    submitted = [Submitted(question, [Work(name, source) for name, source in cells], {}) for question, cells in answers]
    _shared.update(dict.fromkeys(((one.question.id, tuple(one.work)) for one in submitted), SharedRuns(submitted)))


def _index_at(source: str, line: int) -> int:
    """Return the index of the statement at a line of a traceback. IPython does not count leading blank lines."""
    line += source[: len(source) - len(source.lstrip())].count("\n")
    line += bool(line and statements.TRANSPARENT_CELL_MAGIC.match(source))
    return sum(one.last < line for one in statements.statements(source))


def _code(question: Question, work: Sequence[Work]) -> Code:
    cells = merging.merged(question.script, work)
    own = next((index for index, cell in enumerate(cells) if cell.role is Role.OWN), 0)
    sources = {
        f"<cell {index + 1}>": cell.source
        for index, cell in enumerate(cells)
        if cell.role in LEARNERS and cell.source and (index == own or (index > own and _changes(cell.source, question)))
    }
    names = {name for cell in cells for name in statements.bound(cell.source)}
    return Code(sources, {*ipython_shell().user_ns, *names}, question.takes)


def _changes(source: str, question: Question) -> bool:
    return any(not (one.binds | one.changes).isdisjoint(question.takes) for one in statements.statements(source))
