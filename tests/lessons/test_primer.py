"""The primer runs, diagnoses mistakes and reaches learners, without affecting their progress or their marks."""

import re

import nbformat
import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from labsupport.notebook.progress import standing
from labsupport.workspace.history import LESSON
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints, verdicts
from tests.lessons.test_lessons import solved
from tests.support import given
from tests.support.judging import is_right

NAME = "lessons/primer.ipynb"
OUTPUTS = {
    "primer-lock": "sold with a lock: 1\n",
    "primer-pages": "created\nconnecting\npage 1\npage 2\ndisconnecting\n",
    "primer-queue": "send_ping returned None\nthe callback received pong\n",
    "primer-cancel": "D starts\ncanceled: True\n",
}
# Each mistake has the requirement that it breaks, its diagnosis, and its replacements in the reference solution.
MISTAKES = [
    ("P.1", 1, "read_and_write_interleave", {"with self.lock": "with threading.Lock()"}),
    ("P.1", 1, "read_and_write_interleave", {"    self.write(count": "with self.lock: self.write(count"}),
    (
        "P.1",
        2,
        "lock_never_released",
        {"with self.lock": "if self.lock.acquire()", "+ 1)": "+ 1); self.lock.release()"},
    ),
    ("P.2", 2, "ends_before_it_starts", {"yield from": "return"}),
    ("P.2", 1, "collects_the_stream", {"from items": "from list(items)"}),
    ("P.2", 2, "misses_an_ending", {"finally:": "except Exception: on_end(); raise\n    else:"}),
    ("P.2", 3, "", {"finally:": "except OSError: pass\n    finally:"}),
    ("P.3", 2, "", {"raise TimeoutError": "raise OSError"}),
    ("P.3", 1, "does_not_wait", {"outcomes.get(timeout=timeout_s)": "None, None"}),
    (
        "P.3",
        3,
        "shares_one_queue",
        {"outcomes = queue.Queue()": "", "timeout_s):": "timeout_s, outcomes=queue.Queue()):"},
    ),
    ("P.3", 1, "", {"raise error": "return error"}),
    ("P.4", 1, "not_in_the_background", {"asyncio.create_task": "await "}),
    ("P.4", 3, "task_left_running", {"finally:": "except Exception:"}),
    ("P.4", 2, "", {"return await": "await"}),
]


@pytest.mark.usefixtures("scratch")
def test_the_primer_runs_and_its_solutions_pass_without_counting_as_progress():
    before = standing()
    with opened(given.path(NAME), given.lessons()) as book:
        cells = book.nb.cells
        book.execute_cell([index for index, cell in enumerate(cells) if cell.cell_type == "code"])
        assert list(verdicts(code_cells(cells)).values()) == ["not started"] * 4
        book.execute_cell(list(solved(cells, "primer")))
    assert list(verdicts(code_cells(cells)).values()) == ["pass"] * 4
    assert complaints(code_cells(cells)) == []
    assert {cell.id: "".join(one.text for one in cell.outputs) for cell in cells if cell.id in OUTPUTS} == OUTPUTS
    assert standing() == before


def code_cells(cells):
    return [cell for cell in cells if cell.cell_type == "code"]


@pytest.mark.parametrize(("task", "requirement", "misconception", "replacements"), MISTAKES)
def test_a_mistake_gets_its_diagnosis(task, requirement, misconception, replacements, tmp_path):
    exercise = catalogue.find(task)
    source = catalogue.solution_of(exercise)
    for old, new in replacements.items():
        source = source.replace(old, new)
    (tmp_path / "answer.py").write_text(source)
    verdict = run_check(exercise, Answer.from_file(exercise.takes, tmp_path / "answer.py"), seed=1)
    assert is_right(verdict, misconception), verdict
    assert verdict.requirement.endswith(f"(item {requirement})")


@pytest.mark.parametrize("task", ["P.1", "P.2", "P.3", "P.4"])
def test_every_requirement_is_cited_for_a_mistake(task):
    cited = {requirement for name, requirement, *_ in MISTAKES if name == task}
    assert cited == {requirement.number for requirement in catalogue.find(task).requirements}


def test_every_edition_has_the_primer_without_its_solutions_and_an_update_treats_it_as_a_lesson():
    files = edition.given_out(withheld=[edition.file_of(lesson) for lesson in catalogue.lessons()[1:]])
    assert b"self.lock" not in files[NAME]
    assert LESSON.fullmatch(NAME)


def test_the_lessons_link_to_exactly_the_parts_that_the_primer_has():
    text = "\n".join(cell.source for cell in nbformat.read(given.path(NAME), 4).cells)
    parts = {heading.replace(" ", "-") for heading in re.findall(r"(?m)^## (.+)", text)} - {"Further-reading"}
    lessons = "".join(path.read_text("utf-8") for path in ROOT.glob("solutions/*.ipynb"))
    assert set(re.findall(r"primer\.ipynb#([\w-]+)", lessons)) == parts
