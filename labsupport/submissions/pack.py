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
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport import imports, locations, statements
from labsupport.checks import answer_files
from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion, directions, edition_files
from labsupport.environment import packages
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.lessons import catalogue, route
from labsupport.questions.question import BY_HAND, Question
from labsupport.submissions import advice, linked_files, linking, notebooks, renamed, spare_copies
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


class _Search(NamedTuple):
    """Where a lesson's answers may be.

    Attributes:
        chosen: The files that the learner has named, or else the lesson's notebooks. They are packed in any case.
        folders: The folders that may hold project files and modules.
        left_out: The copies with answers, text or pictures of their own that are not packed, each with the reason.
    """

    chosen: list[Path]
    folders: list[Path]
    left_out: dict[Path, str]


class _Selection(NamedTuple):
    """The files to pack for a lesson.

    Attributes:
        notebooks: The notebooks among the files, each with its lesson.
        left_out: See `_Search`.
    """

    files: set[Path]
    notebooks: dict[Path, Lesson]
    left_out: dict[Path, str]


def main(arguments: argparse.Namespace, setbacks: Callable[[Lesson], Sequence[str]]) -> int:
    """Pack some lessons. Return 0, or 1 if none has an answer or something needs the learner's attention.

    Args:
        setbacks: Describes each exercise whose latest check did worse than an earlier one. The learner may have
            repaired it since, so this does not affect the exit status.
    """
    # In `pack 00 01 raft.py`, the parser takes every word after the first for a file.
    more_work = [path for path in arguments.files if _is_name_of_work(path)]
    named = [Path(os.path.abspath(path)) for path in arguments.files if path not in more_work]
    names = _lessons_in([*arguments.lesson.split(","), *map(str, more_work)])
    if not set(catalogue.by_name(catalogue.assignable())).issuperset(names):  # It may be an instructor's own lesson.
        catalogue.add_lessons_beside_notebook()
    groups = [catalogue.named(name) for name in names]  # The name "tour" stands for several lessons.
    packed = [lesson for group in groups for lesson in group]
    target = _target(arguments.out or Path(), packed)
    _require_replaceable(target)

    reader = _reader_for(packed, named)
    paths, left_out = _paths_to_pack(reader, names, named, packed)
    root = _root_of_archive(paths)
    files = {path.relative_to(root).as_posix(): path.read_bytes() for path in paths}
    with disk_errors_explained("writing the submission", target):
        write_atomically(target, _zipped(_as_one_learners(files, packed)))
    print(f"Wrote {target} with:", *map(printable, files), sep="\n  ")
    for path, why in left_out.items():
        print(f"Left out {printable(os.path.relpath(path))}, because {why}.")

    archive = _read(reader, [target])
    saved_at = {name: (root / name).stat().st_mtime for name in files}
    is_ready = _report(groups, archive, saved_at)
    _warn_of_setbacks(packed, setbacks)
    _mention_rest_of_workshop(names)
    print(f"\nSubmit {target}." if is_ready else "\nCorrect this, and run the command again.")
    print("Only saved changes are packed, and no check was run.")
    return int(not is_ready)


def _target(out: Path, packed: Sequence[Lesson]) -> Path:
    """Return the zip file to write. That is `out`, or if that is a folder, a file in it with the lessons' names."""
    if not out.is_dir():
        return out
    stems = dict.fromkeys(Path(lesson.notebook).parts[0] for lesson in packed)  # The tour's notebooks share a folder.
    return out / f"{'_'.join(stems)[:MAX_NAME_LENGTH]}_submission.zip"


def _reader_for(packed: Sequence[Lesson], named: Sequence[Path]) -> Reader:
    """Return a reader for the packed lessons. To recognize a notebook that was named by mistake, it needs all."""
    lessons = list(map(learners_pristine, packed))
    if any(path.suffix == ".ipynb" for path in named):
        packed_numbers = {lesson.number for lesson in packed}
        for lesson in catalogue.assignable():
            if lesson.number not in packed_numbers:
                with contextlib.suppress(LearnerError):  # The lesson has not been released yet.
                    lessons.append(learners_pristine(lesson))
    return Reader(lessons)


def _paths_to_pack(
    reader: Reader, names: Sequence[str], named: Sequence[Path], packed: Sequence[Lesson]
) -> tuple[list[Path], dict[Path, str]]:
    """Return the answers to the lessons `names` with their modules and pictures, and why other files are left out."""
    paths: set[Path] = set()
    packed_notebooks: dict[Path, Lesson] = {}
    left_out: dict[Path, str] = {}
    packed_numbers = [lesson.number for lesson in packed]
    for name in names:
        selection = _select(reader, name, named, packed_numbers)
        paths |= selection.files
        packed_notebooks |= selection.notebooks
        left_out |= selection.left_out
    paths.update(linked_files.pictures(packed_notebooks, left_out))  # This adds the other linked files to `left_out`.
    # A notebook can hold several tasks of the tour, so it can be left out for one task and packed for another.
    return sorted(paths), {path: why for path, why in left_out.items() if path not in paths}


def _root_of_archive(paths: Sequence[Path]) -> Path:
    """Return the folder to which the names in the archive are relative."""
    common = Path(os.path.commonpath([path.parent for path in paths]))
    has_modules = any(path.suffix == ".py" for path in paths)
    # A folder with modules may be a package, whose name the imports need. The working folder, with lessons/, is none.
    if has_modules and not (common / "lessons").is_dir():
        return common.parent
    return common


def _warn_of_setbacks(packed: Sequence[Lesson], setbacks: Callable[[Lesson], Sequence[str]]) -> None:
    """Name the exercises that once did better, because an earlier pass earns nothing."""
    sentences: list[str] = []
    for lesson in packed:
        sentences += setbacks(lesson)
    if sentences:
        print("", *(f"Warning: {sentence}" for sentence in sentences), sep="\n")
        print("Only the packed code earns points. If it is still broken, repair it, save, and pack again.")


def _mention_rest_of_workshop(names: Sequence[str]) -> None:
    """In a workshop's edition, whose work is handed in as one file, say what the packed lessons `names` leave out."""
    if not route.leads_with_tour():
        return
    catalogue.add_editions_lessons()
    work = directions.work(catalogue.given_lessons())
    if rest := [name for name in work.split() if name not in names]:
        print(f"\nThis leaves out {', '.join(rest)}. For the whole workshop, run: {locations.PROGRAM} pack {work}")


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
    if catalogue.is_withheld(lesson):
        raise catalogue.not_in_this_copy(lesson)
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


def _select(reader: Reader, name: str, named: Sequence[Path], packed_numbers: Sequence[str]) -> _Selection:
    """Return the files that answer the lesson `name` or the tour, with the modules that they use.

    Args:
        named: The files and folders on the command line. If there are any, only they can be answers.
        packed_numbers: The numbers of all the lessons that go into the archive.

    Raises:
        LearnerError: No file answers the lesson, or a file cannot be graded, or belongs to a lesson that is not packed.
    """
    lessons = {lesson.number: lesson for lesson in catalogue.named(name)}
    search = _search_named(name, named) if named else _search_working_folder(list(lessons.values()))
    modules: list[Path] = []
    for folder in set(search.folders):
        modules += _python_files(folder)
    if not named:
        modules += filter(Path.is_file, Path.cwd().glob("*.py"))  # `check --starter` writes to the current directory.
    contents = _read(reader, sorted({*search.chosen, *modules}))

    # The Python files beside a named file are read only because an answer may import them.
    possible_answers = {file: contents[file] for file in contents if _is_within(file, named)}
    _require_gradable(possible_answers, name, lessons.keys(), search.chosen)
    works = [work for work in linking.link(contents) if _is_within(work.hand_in, named)]
    _require_no_other_notebook(works, packed_numbers)
    works = [work for work in works if work.parsed.lesson in lessons]
    if not works:
        raise LearnerError(
            f"No file of {_in_words(name)} was found in {', '.join(map(str, named or search.folders))}.",
            do=f"name your file, as in: labsupport pack {name} FILE",
        )

    files = {*search.chosen, *_used_modules(works, contents)}
    own_notebooks = {}
    for work in works:
        path = Path(work.hand_in.path)
        files.add(path)
        if work.hand_in.path.endswith(".ipynb"):
            own_notebooks[path] = lessons[work.parsed.lesson]
    return _Selection(files=files, notebooks=own_notebooks, left_out=search.left_out | _omitted(works, contents))


def _omitted(works: Sequence[linking.Work[OwnFile]], contents: Mapping[OwnFile, FileContents]) -> dict[Path, str]:
    """Return the modules that the answers need and that the grader would not read, each with the reason."""
    notes: set[str] = set()
    for work in works:
        notes.update(*(answer.problems for answer in work.parsed.exercises))
    found = {}
    for file, own in contents.items():
        for why in own.omitted.values():
            if linking.about_omitted(file.path, why) in notes:
                found[Path(file.path)] = why
    return found


def _search_named(name: str, named: Sequence[Path]) -> _Search:
    """Return where to look for the answers to the lesson `name`, if the learner has named files or folders."""
    chosen = []
    folders = []
    for path in named:
        if not path.is_dir():
            chosen.append(path)
            folders.append(_above_packages(path.parent))  # The file may import other modules of its package.
            continue
        folders.append(path)
        if name == catalogue.TOUR_NAME:  # The tour is a folder of notebooks. Any other folder stands for its modules.
            chosen += path.glob("*.ipynb")
    return _Search(chosen=chosen, folders=folders, left_out={})


def _search_working_folder(lessons: Sequence[Lesson]) -> _Search:
    """Return where to look for the answers to some lessons, if the learner has named no file.

    A lesson's notebooks are those in lessons/, or if it has none there, those beside the instructor's own checks.
    """
    working_folder = locations.working_folder()
    places = [working_folder / "lessons"]
    if instructors_checks := catalogue.extra_checks():
        places.append(instructors_checks.parent)
    elsewhere = [path for path in renamed.own_files(working_folder) if path.suffix == ".ipynb"]
    chosen: list[Path] = []
    left_out: dict[Path, str] = {}
    for lesson in lessons:
        pristine = learners_pristine(lesson)
        for place in places:
            found = renamed.notebooks_of(pristine, place, elsewhere)
            chosen += found.notebooks
            left_out |= spare_copies.worth_naming(lesson, found) | found.left_out
            if found.notebooks:
                break
    return _Search(chosen=chosen, folders=[working_folder, *(path.parent for path in chosen)], left_out=left_out)


def _is_within(file: OwnFile, named: Sequence[Path]) -> bool:
    """Return whether a file is one of the `named` paths or lies below one. If none is named, every file is."""
    return not named or any(Path(file.path).is_relative_to(path) for path in named)


def _require_gradable(
    files: Mapping[OwnFile, FileContents], name: str, numbers: Collection[str], chosen: Collection[Path]
) -> None:
    """Raise `LearnerError` if the grader would refuse a file that is `chosen`, or is of one of the lessons `numbers`.

    Any other file was merely found nearby, so its defect must not keep the learner from packing the lesson `name`.
    """
    for file, contents in files.items():
        for refused_name, why, lesson_number, defect in contents.refused:
            if lesson_number in numbers or Path(file.path) in chosen:
                do = advice.to_learner(advice.for_refusal(refused_name, defect))
                raise LearnerError(f"{file.path} cannot be graded as {_in_words(name)}: {why}.", do=do)


def _require_no_other_notebook(works: Sequence[linking.Work[OwnFile]], packed_numbers: Collection[str]) -> None:
    """Raise `LearnerError` for a notebook of a lesson that is not being packed.

    Another lesson's project file is no mistake, because it may share the folder, or be a module of this answer.
    """
    for work in works:
        if work.parsed.lesson not in packed_numbers and not work.parsed.is_python_file:
            name = catalogue.name_of(work.parsed.lesson)
            raise LearnerError(f"{work.hand_in.path} belongs to {_in_words(name)}.", do=f"run: labsupport pack {name}")


def _used_modules(works: Sequence[linking.Work[OwnFile]], contents: Mapping[OwnFile, FileContents]) -> set[Path]:
    """Return the files that the answers use as modules.

    The linker gives only a module's text and its place in the grader's sandbox, so its file is found by that text.
    An empty __init__.py looks like any other, so for an empty module the file's path must also end with the place.
    """
    used: set[tuple[str, str]] = set()
    for work in works:
        for files_of_attempt in work.files:
            used.update(files_of_attempt.items())
    paths = set()
    for file, own in contents.items():
        for place, text in used:
            if text in own.modules.values() and (text.strip() or file.path.endswith(f"/{place}")):
                paths.add(Path(file.path))
    return paths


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
