"""Run ``labsupport pack``, which writes one file for a learner to submit, and shows what the grader will find in it.

The grader's own reader and linker select the files. They then read the finished archive, so the report describes the
bytes that the learner submits. None of the answers' code runs.
"""

from __future__ import annotations

import argparse
import ast
import contextlib
import dataclasses
import importlib.util
import io
import os
import re
import sys
import textwrap
import warnings
import zipfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from labsupport import imports, locations, statements
from labsupport.checks import answer_files
from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion, directions, edition_files
from labsupport.environment import packages
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.lessons import catalogue, route
from labsupport.questions.question import BY_HAND, Question
from labsupport.submissions import advice, linked_files, linking, notebooks, renamed
from labsupport.submissions.archives import PACK_SIGNATURE
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.backed_up import OWN_VERSIONS
from labsupport.submissions.contents import FileContents, FileRequest
from labsupport.submissions.file_names import printable
from labsupport.submissions.reader import Reader

MAX_NAME_LENGTH = 120
LESSON_NAME = re.compile(rf"\d\d?|{catalogue.TOUR_NAME}")


@dataclasses.dataclass(frozen=True)
class OwnFile:
    """A file in the learner's folder, which is part of no archive or download."""

    path: str
    member: str = ""
    download: str = ""
    place: str = ""
    below: tuple[str, ...] = ()


def main(arguments: argparse.Namespace, setbacks: Callable[[Lesson], Sequence[str]]) -> int:
    """Pack some lessons. Return 0, or 1 if none has an answer or something needs the learner's attention.

    Args:
        setbacks: Describes each exercise whose latest check did worse than an earlier one. The learner may have
            repaired it since, so this does not affect the exit status.
    """
    more = [path for path in arguments.files if _is_name_of_work(path)]
    named = [Path(os.path.abspath(path)) for path in arguments.files if path not in more]
    names = _lessons_in([*arguments.lesson.split(","), *map(str, more)])
    if not set(catalogue.by_name(catalogue.assignable())).issuperset(names):
        catalogue.add_lessons_beside_notebook()
    groups = {name: catalogue.named(name) for name in names}
    packed = [lesson for group in groups.values() for lesson in group]
    numbers = [lesson.number for lesson in packed]
    target = arguments.out or Path()
    if target.is_dir():
        stems = dict.fromkeys(Path(lesson.notebook).parts[0] for lesson in packed)
        target /= f"{'_'.join(stems)[:MAX_NAME_LENGTH]}_submission.zip"
    _require_replaceable(target)
    lessons = list(map(learners_pristine, packed))
    # The other lessons are needed to recognize a notebook that was named by mistake.
    if any(path.suffix == ".ipynb" for path in named):
        for other in catalogue.assignable():
            with contextlib.suppress(LearnerError):  # The lesson has not been released yet.
                lessons += [learners_pristine(other)] if other.number not in numbers else []
    reader = Reader(lessons)
    left_out: dict[Path, str] = {}
    with_text: dict[Path, Lesson] = {}
    answers = {path for name in names for path in _select(reader, name, named, numbers, left_out, with_text)}
    paths = sorted({*answers, *linked_files.pictures(with_text, left_out)})
    root = Path(os.path.commonpath([path.parent for path in paths]))
    if any(path.suffix == ".py" for path in paths) and not (root / "lessons").is_dir():
        root = root.parent  # The folder may be a package, whose name the imports need.
    files = {path.relative_to(root).as_posix(): path.read_bytes() for path in paths}
    with disk_errors_explained("writing the submission", target):
        write_atomically(target, _zipped(_as_one_learners(files, packed)))
    print(f"Wrote {target} with:", *map(printable, files), sep="\n  ")
    for path, why in left_out.items():
        if path not in paths:  # A notebook can hold several tasks of the tour.
            print(f"Left out {printable(os.path.relpath(path))}, because {why}.")
    archive = _read(reader, [target])
    saved_at = {name: (root / name).stat().st_mtime for name in files}
    is_ready = _report(list(groups.values()), archive, saved_at)
    if worse := [sentence for lesson in packed for sentence in setbacks(lesson)]:
        print("", *(f"Warning: {sentence}" for sentence in worse), sep="\n")
        print("Only the packed code earns points. If it is still broken, repair it, save, and pack again.")
    if route.leads_with_tour():
        catalogue.add_editions_lessons()
        work = directions.work(catalogue.given_lessons())
        if left := [name for name in work.split() if name not in names]:
            print(f"\nThis leaves out {', '.join(left)}. For the whole workshop, run: {locations.PROGRAM} pack {work}")
    print(f"\nSubmit {target}." if is_ready else "\nCorrect this, and run the command again.")
    print("Only saved changes are packed, and no check was run.")
    return int(not is_ready)


def _assignments() -> dict[str, route.Assignment]:
    """Return the assignments of the class's edition, by their names in lower case."""
    return {one.name.casefold(): one for one in route.current() or ()}


def _is_name_of_work(argument: Path) -> bool:
    """Return whether an argument names work instead of a path. In lessons/, "tour" is also the tour's folder."""
    word = str(argument)
    if argument.exists() and word != catalogue.TOUR_NAME:
        return False
    return bool(LESSON_NAME.fullmatch(word)) or word.casefold() in _assignments()


def _lessons_in(words: Sequence[str]) -> list[str]:
    """Return the names of the lessons that some words stand for. An assignment stands for each that it takes from."""
    assignments = _assignments()
    names = set()
    for word in words:
        if LESSON_NAME.fullmatch(word) or not assignments:
            names.add(word.zfill(2))
        elif word.casefold() in assignments:
            for item in assignments[word.casefold()].work:
                names.add(catalogue.name_of(catalogue.lesson_of(item)) if "." in item else item)
        else:
            choices = ", ".join(one.name for one in assignments.values())
            raise LearnerError(f"There is no assignment {word}.", do=f"name a lesson's number, or one of {choices}")
    return sorted(names)


def learners_pristine(lesson: Lesson) -> Pristine:
    """Return the lesson as the grader has it, although the learner may have edited the notebook in lessons/."""
    if original := conversion.unedited(lesson):
        document = notebooks.parse(original)
        return Pristine.of_cells(lesson, document.cells, document.prose)
    given = catalogue.notebook_folder(lesson) / f"{lesson.notebook}.ipynb"
    # Learners have no second copy of an instructor's own lesson, so every exercise cell counts as an answer.
    try:
        document = notebooks.parse(given.read_bytes())
        blank = [dataclasses.replace(cell, source="") if "exercise" in cell.tags else cell for cell in document.cells]
        prose = [dataclasses.replace(cell, source="") for cell in document.prose]
        return Pristine.of_cells(lesson, blank, prose)
    except (OSError, notebooks.Unreadable, LearnerError):
        raise LearnerError(
            f"{given} is missing, or its check cells have been changed, so it cannot be packed.",
            do="run `labsupport update` to get a new lesson, or submit the notebook itself",
        ) from None


def _select(
    reader: Reader,
    lesson: str,
    named: Sequence[Path],
    packed: Sequence[str],
    left_out: dict[Path, str],
    with_text: dict[Path, Lesson],
) -> list[Path]:
    """Return the files that answer a lesson or the tour, with their modules. `named` replaces the search.

    Args:
        left_out: Receives the copies that may have other answers, but cannot be packed, each with the reason.
        with_text: Receives the notebooks among the files, each with its lesson.
    """
    own = {one.number: one for one in catalogue.named(lesson)}
    folders = [path if path.is_dir() else _above_packages(path.parent) for path in named]
    chosen = [path for path in named if not path.is_dir()]
    if lesson == catalogue.TOUR_NAME:
        chosen += [notebook for folder in filter(Path.is_dir, named) for notebook in folder.glob("*.ipynb")]
    if not named:
        folders = [locations.working_folder()]
        own_lessons = catalogue.extra_checks()
        places = [folders[0] / "lessons", *([own_lessons.parent] if own_lessons else [])]
        elsewhere = [path for path in renamed.own_files(folders[0]) if path.suffix == ".ipynb"]
        for one in own.values():
            pristine = learners_pristine(one)
            for place in places:
                selection = renamed.notebooks_of(pristine, place, elsewhere)
                chosen += selection.notebooks
                left_out |= selection.left_out
                if selection.notebooks:
                    break
        folders += [path.parent for path in chosen]
    modules = [path for folder in set(folders) for path in _python_files(folder)]
    if not named:
        modules += filter(Path.is_file, Path.cwd().glob("*.py"))  # `check --starter` writes to the current directory.
    read = _read(reader, sorted({*chosen, *modules}))

    def is_wanted(file: OwnFile) -> bool:
        return not named or any(Path(file.path).is_relative_to(path) for path in named)

    for file in filter(is_wanted, read):
        for name, why, number, defect in read[file].refused:
            if number in own or Path(file.path) in chosen:
                do = advice.to_learner(advice.for_refusal(name, defect))
                raise LearnerError(f"{file.path} cannot be graded as {_in_words(lesson)}: {why}.", do=do)
    works = [work for work in linking.link(read) if is_wanted(work.hand_in)]
    for work in works:
        if work.parsed.lesson not in packed and not work.parsed.is_python_file:
            number = catalogue.name_of(work.parsed.lesson)
            raise LearnerError(
                f"{work.hand_in.path} belongs to {_in_words(number)}.", do=f"run: labsupport pack {number}"
            )
    works = [work for work in works if work.parsed.lesson in own]
    if not works:
        raise LearnerError(
            f"No file of {_in_words(lesson)} was found in {', '.join(map(str, named or folders))}.",
            do=f"name your file, as in: labsupport pack {lesson} FILE",
        )
    for work in works:
        if work.hand_in.path.endswith(".ipynb"):
            with_text[Path(work.hand_in.path)] = own[work.parsed.lesson]
    # An empty __init__.py looks like any other, so files are matched by the end of their path too.
    used = {(place, text) for work in works for files in work.files for place, text in files.items()}
    needed = [
        file
        for file, contents in read.items()
        for place, text in used
        if text in contents.modules.values() and (text.strip() or file.path.endswith(f"/{place}"))
    ]
    return sorted({*chosen, *(Path(file.path) for file in (*needed, *(work.hand_in for work in works)))})


def _in_words(name: str) -> str:
    return "the tour" if name == catalogue.TOUR_NAME else f"lesson {name}"


def _above_packages(folder: Path) -> Path:
    """Return the outermost package that contains `folder`, or the folder itself."""
    while folder != folder.parent and (folder.parent / "__init__.py").is_file():
        folder = folder.parent
    return folder


def _python_files(folder: Path) -> Iterator[Path]:
    paths = [path for path in renamed.own_files(folder) if answer_files.is_module(path.name)]
    return (path for path in paths if path.is_file() and os.access(path, os.R_OK))


def _read(reader: Reader, paths: Sequence[Path]) -> dict[OwnFile, FileContents]:
    found = {}
    stops = [stop.number for stop in catalogue.TOUR]
    for path in paths:
        name = f"{path.parent.name}/{path.name}"
        request = FileRequest(str(path), name, as_module=answer_files.is_module(path.name))
        try:
            with path.open("rb") as file:
                found[OwnFile(str(path))] = reader.read(request, file).with_stops(stops)
        except OSError as error:
            raise LearnerError(f"{path} cannot be read: {error.strerror}.", do="check the file's path") from None
    return found


def _require_replaceable(target: Path) -> None:
    """Raise `LearnerError` unless `target` names a new zip file, or one that this command wrote."""
    if target.suffix.lower() != ".zip" or not target.parent.is_dir():
        raise LearnerError(
            f"{target} is not a zip file in an existing folder.", do="pass a name such as --out work.zip"
        )
    with disk_errors_explained("writing the submission", target):
        if target.exists() and not target.read_bytes().endswith(PACK_SIGNATURE):
            raise LearnerError(f"{target} exists, and `pack` did not write it.", do="choose another name with --out")


def _as_one_learners(files: Mapping[str, bytes], lessons: Sequence[Lesson]) -> Mapping[str, bytes]:
    """Move the files into `OWN_VERSIONS` if there is a copy among several notebooks, since it could name a learner."""
    names = [Path(name).stem for name in files if name.endswith(".ipynb")]
    originals = {Path(lesson.notebook).name for lesson in lessons}.intersection(names)
    if len(names) <= max(1, len(originals)):
        return files
    return {f"{OWN_VERSIONS}/{name}": data for name, data in files.items()}


def _zipped(files: Mapping[str, bytes]) -> bytes:
    """Return a zip file whose bytes depend only on `files`, so that packing the same work twice changes nothing."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        archive.comment = PACK_SIGNATURE
        for name, data in files.items():
            archive.writestr(zipfile.ZipInfo(name, edition_files.ZIP_EPOCH), data, zipfile.ZIP_DEFLATED)
    return buffer.getvalue()


def _report(
    groups: Sequence[Sequence[Lesson]], archive: Mapping[OwnFile, FileContents], saved_at: Mapping[str, float]
) -> bool:
    """Print what the grader finds. Return whether there is an answer and no problem. Unfinished work is no problem.

    Args:
        saved_at: When each file in the archive was last saved.
    """
    linked = []
    for work in linking.link(archive):
        path = work.parsed.path.removeprefix(f"{OWN_VERSIONS}/")  # The learner knows their files without that folder.
        linked.append(dataclasses.replace(work, parsed=dataclasses.replace(work.parsed, path=path)))
    is_ready = True
    for lessons in sorted(groups, key=lambda group: catalogue.position(group[0].number)):
        is_ready &= _warn(_list_answers(lessons, linked, saved_at))
    problems = [f"{one.name}: {one.why}" for contents in archive.values() for one in contents.refused]
    numbers = {lesson.number for group in groups for lesson in group}
    if not any(work.is_begun for work in linked if work.parsed.lesson in numbers):
        problems.append("no exercise has an answer; save the notebook, or name the file that has your answers")
    return _warn(problems) and is_ready


def _warn(problems: Sequence[str]) -> bool:
    """Print each problem once. Return whether there is none."""
    for problem in dict.fromkeys(problems):
        print(f"Warning: {printable(advice.to_learner(problem))}")
    return not problems


def _list_answers(
    lessons: Sequence[Lesson], linked: Sequence[linking.Work[OwnFile]], saved_at: Mapping[str, float]
) -> list[str]:
    """Print the answers to one lesson or the tour, and return their problems."""
    problems: list[str] = []
    if len(lessons) > 1:
        print("\nIn the tour, the grader finds:")
    for lesson in lessons:
        works = [work for work in linked if work.parsed.lesson == lesson.number]
        begun = [work for work in works if work.is_begun]
        for exercise in () if works else lesson.exercises:
            print(f"  {exercise.id} {exercise.title}: no answer (its notebook is not among the files)")
        newest_first = sorted(begun or works[:1], key=lambda work: -saved_at.get(work.parsed.path, 0))
        for work in newest_first:
            if len(lessons) == 1:
                print(f"\nIn {printable(work.parsed.path)}, the grader finds:")
            own = list(work.parsed.warnings)
            seen: set[str] = set()
            for exercise, answer in zip(lesson.exercises, work.parsed.exercises, strict=True):
                found = f"no answer ({answer.missing})" if answer.missing else ", ".join(answer.takes)
                if answer.missing == BY_HAND:
                    found = "for your instructor to mark"
                modules = f", using {', '.join(sorted(answer.files))}" if answer.files else ""
                version = f", in {printable(work.parsed.path)}" if len(lessons) > 1 and len(begun) > 1 else ""
                print(f"  {exercise.id} {exercise.title}: {found}{modules}{version}")
                own += _problems(answer, seen)
            if work is newest_first[0]:
                problems += [f"{work.parsed.path}: {one}" for one in own] if len(begun) > 1 else own
            else:  # An abandoned draft costs no points, so it must not stop the learner from submitting.
                for problem in dict.fromkeys(own):
                    print(f"  In this older version, {printable(advice.to_learner(problem))}")
        if len(begun) > 1:
            start = "\nOf these versions," if len(lessons) == 1 else "  Of these versions,"
            print(f"{start} the one with the most points counts.")
            problems += _split(lesson, newest_first)
    return problems


def _split(lesson: Lesson, versions: Sequence[linking.Work[OwnFile]]) -> list[str]:
    """Return a problem unless one version answers every exercise that any of them answers."""
    answered = [_answered(lesson, work) for work in versions]
    fullest = max(answered, key=len)
    elsewhere: dict[str, str] = {}
    for work, exercises in zip(versions, answered, strict=True):
        for exercise in exercises - fullest:
            elsewhere.setdefault(exercise, work.parsed.path)
    if not elsewhere:
        return []
    moves = ", and ".join(f"{exercise} from {path}" for exercise, path in sorted(elsewhere.items()))
    target = versions[answered.index(fullest)].parsed.path
    return [f"no single file has all your answers, and the grader counts only one; copy {moves} into {target}"]


def _answered(lesson: Lesson, work: linking.Work[OwnFile]) -> set[str]:
    """Return the IDs of the exercises that a version answers."""
    found = set()
    for exercise, answer in zip(lesson.exercises, work.parsed.exercises, strict=True):
        # Learners have no unedited copy of an instructor's question, so only its placeholder shows that it is blank.
        is_blank = isinstance(exercise, Question) and conversion.CODE_STUB in answer.code
        if answer.has_work and not is_blank:
            found.add(exercise.id)
    return found


def _problems(answer: Assembled, seen: set[str]) -> Iterator[str]:
    """Yield the reasons why the grader may be unable to run an answer.

    Args:
        seen: The invalid sources that have been reported. A cell also runs for each question below it.
    """
    if answer.review:
        yield answer.review
    packed = {Path(place).parts[0].removesuffix(".py") for place in answer.files}
    modules = [(place, text) for place, text in answer.files.items() if place.endswith(".py")]
    for name, source in (*answer.parts, *modules):
        if not statements.is_valid(source) and source not in seen:
            seen.add(source)
            place = name if name.endswith(".py") else f"a cell for {answer.exercise}"
            yield f"{place} is not valid Python{_faulty_line(source)}"
    for source in ("" if answer.is_written else answer.code, *(text for _, text in modules)):
        always_imported = {one.package for one in imports.find(source) if one.package and not one.indent}
        for module in sorted(always_imported - packed):
            if not _is_installed(module):
                yield f"your code imports {module}, which is neither installed nor in the archive"


def _faulty_line(source: str) -> str:
    """Return the words that locate a syntax error, or "" if the parser names no line."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            ast.parse(statements.as_python(source))
    except statements.UNREADABLE as error:
        if isinstance(error, SyntaxError) and error.lineno and (error.text or "").strip():
            return f" at line {error.lineno}: {textwrap.shorten(error.text or '', 80, placeholder=' …')}"
    return ""


def _is_installed(module: str) -> bool:
    """Return whether the grader can be expected to have a module, given that it is not one of the learner's files."""
    if module in sys.modules or module in packages.EXTRA_OF_MODULE or module.endswith(("_pb2", "_pb2_grpc")):
        return True
    spec = importlib.util.find_spec(module)
    return spec is not None and Path(spec.origin or "").parent != Path.cwd()
