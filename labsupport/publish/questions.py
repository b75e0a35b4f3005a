"""Try the questions in an instructor's solved notebooks, and write the files that make lessons of those notebooks."""

from __future__ import annotations

import contextlib
import re
import shutil
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from labsupport import locations
from labsupport.checks.run import DEFAULT_SEED, run_check
from labsupport.checks.warm_servers import WarmServers
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.observe.child.fork_server import ForkServer
from labsupport.publish import conventions, conversion
from labsupport.questions import question, reading
from labsupport.questions.question import Question

NAME = re.compile(r"[5-9]\d_[\w-]+")
LOCAL_IMAGE = re.compile(r"!\[[^\]]*\]\(([\w./-]+)\)")
RENAME = "name it like 50_quorums.ipynb, with a number from 50 to 99 that no other notebook has"


def outdated(root: Path) -> dict[Path, str]:
    """Try and list the questions of the instructor's folder `root`. Return the text of each file that must change.

    Raises:
        LearnerError: A notebook is invalid, a solution fails its tests, or a starter passes them.
    """
    files = {}
    problems = []
    for folder in _lesson_folders(root):
        path = reading.solved_notebook(folder)
        with conversion.errors_naming(path):
            solved = reading.read(path.read_text("utf-8"), folder)
            cells = conversion.cells_of(solved.text)
            conversion.require_supported(cells)
        earlier = question.released(folder)
        if lines := [
            *_listing(solved.public.questions, earlier.questions),
            *solved.notes,
            *_missing_images(cells, root),
        ]:
            print(f"solutions/{path.name}", *lines, sep="\n  ")
        problems += [f"In {path.name}, {problem}" for problem in _problems(solved.public.questions, cells)]
        is_new = not (folder / "lesson.py").exists()
        if is_new:
            files[folder / "lesson.py"] = question.LESSON_MODULE.format(notebook=path.stem)
        if is_new or solved.public.questions or earlier.title:
            files[folder / question.FILE_NAME] = solved.public.text()
    if problems:
        raise LearnerError(
            "\n".join(["Nothing was released.", *problems]),
            do="correct the solution or the tests. They run in an empty folder, with only the statements above them "
            "whose names they use, so put any other preparation into the test cell",
        )
    return {path: text for path, text in files.items() if not path.exists() or path.read_text("utf-8") != text}


@contextlib.contextmanager
def written(files: Mapping[Path, str]) -> Iterator[None]:
    """Write `files`, and undo that if the `with` block finds that the lessons cannot be released."""
    with contextlib.ExitStack() as undo:
        for path, text in files.items():
            with disk_errors_explained("writing the questions", path):
                if not path.parent.exists():
                    path.parent.mkdir(parents=True)
                    undo.callback(shutil.rmtree, path.parent)
                if path.exists():
                    undo.callback(write_atomically, path, path.read_bytes())
                else:
                    undo.callback(path.unlink, missing_ok=True)
                write_atomically(path, text)
        yield
        undo.pop_all()


def misplaced(solutions: Path) -> Iterator[str]:
    """Yield a warning for each question in the course's own notebooks, where it earns no points."""
    for name, path in locations.notebooks_in(solutions).items():
        for cell in reading.unchecked_tests(list(map(dict, conversion.shared_cells(path)))):
            place = f"in solutions/{name}, {conversion.describe(cell)}"
            yield f"warning: {place} is not graded; {conventions.AS_A_QUESTION}"


def _lesson_folders(root: Path) -> Iterator[Path]:
    """Yield the folder in lab_checks/ of each notebook that is a lesson, and say why any other is left out."""
    checks = root.resolve() / "lessons" / catalogue.CHECKS_FOLDER
    taken = {path.parent.name[1:3] for path in checks.glob("*/lesson.py")}
    solutions = root / "solutions"
    for path in sorted(solutions.rglob("*.ipynb"), key=lambda path: path.stem):
        name = path.relative_to(root).as_posix()
        folder = checks / f"l{path.stem}"
        if "/." in name:
            continue
        if path.parent != solutions:
            print(f"left out {name}; to release it, move it into solutions/ itself, and {RENAME}")
        elif (folder / "lesson.py").exists():
            yield folder
        elif not NAME.fullmatch(path.stem) or path.stem[:2] in taken:
            print(f"left out {name}; to release it, {RENAME}")
        elif reason := _why_no_lesson(path):
            print(f"left out {name}, because {reason}")
        else:
            taken.add(path.stem[:2])
            yield folder


def _why_no_lesson(path: Path) -> str:
    with conversion.errors_naming(path):
        cells = list(map(dict, conversion.cells_of(path.read_text("utf-8"))))
    if any(map(reading.is_full_check, cells)):
        return f"it calls a full check, and lessons/{catalogue.CHECKS_FOLDER}/l{path.stem}/lesson.py is missing"
    return "" if any(map(reading.is_answer, cells)) else f"no cell has the line {reading.BEGIN}"


def _listing(questions: Sequence[Question], earlier: Sequence[Question]) -> Iterator[str]:
    for one in questions:
        details = [f"{one.points:g} point{'' if one.points == 1 else 's'}", *one.script.servers]
        if one.has_hidden:
            details.append("hidden tests")
        if earlier and one.id not in {old.id for old in earlier}:
            details.append("new; the others keep their numbers")
        yield f"{one.id} {one.title} ({', '.join(details)})"
    for old in earlier:
        if old.id not in {one.id for one in questions}:
            yield f"{old.id} {old.title} was deleted, so it no longer counts, even in work that is already graded"


def _missing_images(cells: Sequence[conversion.Cell], root: Path) -> Iterator[str]:
    texts = (conversion.learners_source(cell) for cell in cells if cell["cell_type"] == "markdown")
    for name in LOCAL_IMAGE.findall("\n".join(texts)):
        if not any((course / "lessons" / name).exists() for course in (root, locations.COURSE)):
            yield f"learners will not see the image {name} until you save it as lessons/{name}"


def _problems(questions: Sequence[Question], cells: Sequence[conversion.Cell]) -> Iterator[str]:
    """Judge each question's solution and its starter as the grader would, and describe any wrong result."""
    if not questions:
        return
    code = [cell for cell in cells if cell["cell_type"] == "code" and "check" not in conversion.tags_of(cell)]
    with WarmServers() as servers, ForkServer(Question.checked_by) as forks:

        def judged(one: Question, sources: Sequence[str]) -> Verdict:
            answer = one.answer(sources)
            answer.launch = forks.launch
            with servers.for_check() as lend:
                return run_check(one, answer, seed=DEFAULT_SEED, lend=lend)

        for one in questions:
            index = next(index for index, cell in enumerate(code) if one.id in conversion.tags_of(cell))
            above = [cell["source"] for cell in code[:index]]
            verdict = judged(one, [*above, code[index]["source"]])
            if not verdict:
                result = "could not be tested" if verdict.outcome is Outcome.UNKNOWN else "fails its tests"
                details = textwrap.indent("\n".join([verdict.summary, *verdict.evidence]), "    ")
                yield f"the solution of {one.id} ({one.title}) {result}:\n{details}"
            elif judged(one, [*above, conversion.learners_source(code[index])]):
                yield f"the starter of {one.id} ({one.title}) already passes its tests, so they test nothing."
