"""Choose the files that learners get, in an edition, a wheel, the website and an autograder alike.

Learners get the course's own files, the released lessons with their checks, the files that the instructor has named,
and whatever any of these links to or names in full. Nothing else goes out, so no file has to be recognized as private.

`shipped` lists the course's own files, the `Shelf` has the instructor's, and `references` reads the links and names.
"""

from __future__ import annotations

import functools
import json
import re
import unicodedata
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from pathlib import Path

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import conventions, conversion, pages, shipped
from labsupport.documents.edition_files import GENERATED_PAGES, OWN_CHECKS, TOP_FILES
from labsupport.errors import LearnerError
from labsupport.instructor.edition import references
from labsupport.instructor.edition.references import LESSONS_PACKAGE, Text
from labsupport.instructor.edition.shelf import DEFINITION, Shelf, conflict
from labsupport.lessons import catalogue
from labsupport.questions import beside, question

LIST = "for-learners.txt"  # At the top of the course or of an instructor's folder, this names files for every output.
COMPILED = re.compile(r"_pb2(?:_grpc)?\.pyi?$")  # protoc writes these files whenever a lesson runs.
MAX_NAMED = 6  # A line of the report names this many of the files that stay out.


def file_of(lesson: Lesson) -> str:
    """Return the name of a lesson's notebook in an edition."""
    return f"lessons/{lesson.notebook}.ipynb"


class Selection:
    """The files that learners get from the folder `course`, and from the folder of ``--extra``.

    Args:
        withheld: The notebooks of the lessons that are not released. The files that those of the instructor use stay
            out too, unless a released notebook needs them.
        included: The files that the instructor has named for this output alone.
        is_draft: Whether the files are only searched for references, and not handed out. The course's own notebooks
            then lack their marks for resuming, which take seconds to work out.
        unopened: The withheld lessons whose assignments open later. Their files wait even if they are `included`.
        earlier: The files that learners already have.

    Attributes:
        files: The content of each file, by name. Notebooks have no solutions, and pages no passages for instructors.
        named: The `included` files, and those on the list for every output.

    Raises:
        LearnerError: One of the files cannot be read, the list names one that cannot go out, or a page links
            to one that must stay out.
    """

    def __init__(
        self,
        course: Path,
        withheld: Collection[str] = (),
        included: Collection[str] = (),
        is_draft: bool = False,
        unopened: Collection[Lesson] = (),
        earlier: Collection[str] = (),
    ) -> None:
        self.shelf = shelf_of(course)
        self.named = {*listed(self.shelf), *included}
        # The checks of the course's own lessons go out even if their notebooks do not.
        self._lessons = [one for one in catalogue.lessons() if file_of(one) not in withheld or not is_added(one)]
        # The instructor's copy of one of the course's notebooks is compared with the finished one.
        drafts = shipped.listed() - self.shelf.paths.keys() if is_draft else set()
        self.files = _course_files(course, drafts)
        for name in self.shelf.paths.keys() & self.files.keys():
            if self.shelf.read(name) != self.files[name]:
                raise conflict(self.shelf.paths[name][-1])
        for lesson in self._lessons:
            self.files |= self._files_of(lesson)
        for name in withheld:
            self.files.pop(name, None)
        self._rehearsed = outputs_of_rehearsal(self.shelf) if self.shelf.paths.keys() - self.files.keys() else set()
        drafted = [one for one in catalogue.lessons() if one not in self._lessons]
        self._remove_rows_about(drafted)
        users, early = self._reserved(drafted, unopened, set(included), set(earlier))
        self.files |= {name: self.shelf.read(name) for name in sorted(self.named - early)}
        self._added = self.shelf.paths.keys() - self.files.keys()
        self.files |= self._reached(self.files, self._added, self.shelf.read)
        self._require_unreached(users)

    def final(self, files: Mapping[str, bytes] | None = None) -> dict[str, bytes]:
        """Return the `files` to hand out, given a version of them from which pages or passages may have been cut.

        Raises:
            LearnerError: A file has a solution's marker, and the instructor has not named it.
        """
        files = self.files if files is None else files
        kept = {name: data for name, data in files.items() if name not in self._added}
        kept |= self._reached(kept, self._added & files.keys(), files.__getitem__)
        for name in sorted((kept.keys() & self.shelf.paths.keys()) - self.named):
            require_unmarked(self.shelf.paths[name][-1], kept[name])
        return kept

    @functools.cached_property
    def _with_questions(self) -> set[str]:
        """Return the notebooks with questions. `release` has already chosen the files that their code gets."""
        return {file_of(one) for one in self._lessons if record_of(one).questions}

    def _remove_rows_about(self, lessons: Collection[Lesson]) -> None:
        """Take the titles and the key terms of some lessons out of the tables that ``release`` generates."""
        for lesson in lessons:
            row = re.compile(rf"(?m)^\|.*[(/]{re.escape(lesson.notebook)}\.ipynb[)#].*\n".encode())
            for name in self.files.keys() & GENERATED_PAGES:
                self.files[name] = row.sub(b"", self.files[name])

    def _reserved(
        self, drafted: Collection[Lesson], unopened: Collection[Lesson], included: set[str], earlier: set[str]
    ) -> tuple[dict[str, Lesson], set[str]]:
        """Return the files that must not go out, each with a lesson that uses it, and those whose naming has no effect.

        The `drafted` lessons are the instructor's withheld ones.
        """
        candidates = self.shelf.paths.keys() - self.files.keys()
        for lesson in self._lessons:
            if record_of(lesson).questions:  # `release` has also chosen the files to which its pages link.
                candidates |= (self.shelf.paths.keys() & _handed(lesson)) - self._read_in(lesson)
        if not candidates or not (drafted or unopened):
            return {}, set()
        candidates -= self._needed(candidates)
        users: dict[str, Lesson] = {}
        data = set()
        for lesson in (*drafted, *(one for one in unopened if one not in drafted)):
            # Only an assignment's `opens` outweighs --include.
            eligible = candidates if lesson in unopened else candidates - included
            read = self._read_in(lesson) & eligible
            linked = self._linked_in(lesson, eligible - earlier)
            users |= dict.fromkeys((read - earlier) | linked, lesson)
            if _is_extra(lesson):  # An exam's data may have replaced a listed file that learners already have.
                data |= read - included
        return users, users.keys() | data

    def _needed(self, candidates: set[str]) -> set[str]:
        """Return those of `candidates` that the released notebooks link to themselves, or that their code uses.

        A page's links do not count, because a syllabus may well link to the sheet of every assignment.
        """

        def code_of(name: str) -> bytes:
            return self.shelf.read(name) if name.endswith(references.PROGRAMS) else b""

        sources = {name: data for name, data in self.files.items() if name.endswith((".ipynb", *references.PROGRAMS))}
        texts = _texts(sources, candidates)
        needed = set(self._reached(sources, candidates, code_of))
        # The instructor may also have named a starter, or the files that fit a pattern.
        needed.update(*(text.links() for text in texts))
        return needed | self._read_by(text for text in texts if text.name not in self._with_questions)

    def _read_in(self, lesson: Lesson) -> set[str]:
        """Return the files that the code of a lesson reads."""
        if questions := record_of(lesson).questions:
            return {f"lessons/{name}" for name in questions[0].files}
        solved = catalogue.solved_notebook(lesson)
        return self._read_by([Text.of_solved(file_of(lesson), solved.read_bytes())]) if solved.is_file() else set()

    def _linked_in(self, lesson: Lesson, candidates: set[str]) -> set[str]:
        """Return those of `candidates` that would go out with a withheld lesson, or that only its tests get."""
        used = candidates & {f"lessons/{name}" for name in record_of(lesson).starters}
        used |= {name for name in candidates if name.startswith(f"{checks_of(lesson)}/")}
        hidden = {key for one in record_of(lesson).questions for key in one.hidden_files}
        used |= {name for name in candidates if beside.key(name.removeprefix("lessons/")) in hidden}
        if (solved := catalogue.solved_notebook(lesson)).is_file():
            used.update(self._reached({file_of(lesson): _draft_of(solved)}, candidates, self.shelf.read))
        return used

    def _require_unreached(self, users: Mapping[str, Lesson]) -> None:
        """Raise `LearnerError` if a file that goes out has brought one of those that withheld lessons use."""
        leaked = users.keys() & self.files.keys()
        if not leaked:
            return
        others = {name: data for name, data in self.files.items() if name not in leaked}
        for text in _texts(others, leaked):
            if names := text.links() & leaked | text.uses(leaked):
                name = min(names)
                raise LearnerError(
                    f"{text.name} refers to {name}, which the withheld notebook {file_of(users[name])} uses, so "
                    "nothing was handed out.",
                    do=f"remove that reference until the notebook goes out; if learners may have {name} now, link to "
                    "it from a notebook that they get",
                )

    def _read_by(self, texts: Iterable[Text]) -> set[str]:
        """Return the added files that some code reads, directly or through modules. A pattern finds only named ones."""
        waiting = list(texts)
        remaining = set(self.shelf.paths)
        while waiting:
            text = waiting.pop()
            names = text.uses(remaining) | text.reaches(remaining & self.named)
            remaining -= names
            waiting += [Text.of(name, self.shelf.read(name)) for name in names if name.endswith(references.PROGRAMS)]
        return self.shelf.paths.keys() - remaining

    def _files_of(self, lesson: Lesson) -> dict[str, bytes]:
        """Return what an instructor has added of a lesson: its notebook, its definition and its questions' files."""
        root = self.shelf.roots[-1 if _is_extra(lesson) else 0]
        names = [f"{checks_of(lesson)}/{name}" for name in ("__init__.py", *DEFINITION)]
        names += [*_handed(lesson), file_of(lesson)]
        names = [name for name in names if name not in shipped.listed() and (root / name).is_file()]
        files = {name: pages.public(name, (root / name).read_bytes()) for name in names}
        solved = root / "solutions" / f"{lesson.notebook}.ipynb"
        if is_added(lesson) and solved.is_file():
            files[file_of(lesson)] = conversion.generate(solved).encode()
        return files

    def _reached(
        self, files: Mapping[str, bytes], candidates: Collection[str], read: Callable[[str], bytes]
    ) -> dict[str, bytes]:
        """Return those of `candidates` to which the `files` refer, directly or through other candidates."""
        if not candidates:
            return {}
        waiting = _texts(files, candidates)
        remaining = set(candidates) - self._rehearsed - _outputs(waiting)
        for lesson in self._lessons:  # A lesson may compute the names of its checks.
            imports = [f"import {one.checked_by.partition(':')[0]}" for one in lesson.exercises]
            waiting.append(Text(f"{checks_of(lesson)}/lesson.py", code=imports))
        reached = {}
        while waiting:
            text = waiting.pop()
            names = text.links() & remaining
            if text.name not in self._with_questions:
                names |= text.uses(remaining)
            remaining -= names
            for name in names:
                reached[name] = read(name)
                waiting.append(Text.of(name, reached[name]))
        # A module that was reached may write one of the others.
        outputs = _outputs(Text.of(name, data) for name, data in reached.items())
        if outputs.isdisjoint(reached):
            return dict(sorted(reached.items()))
        return self._reached(files, set(candidates) - outputs, read)


def shelf_of(course: Path) -> Shelf:
    """Return the files that the instructor has added to `course`, and those in the folder of ``--extra``."""
    checks = catalogue.extra_checks()
    own = checks.parents[1] if checks else None
    return Shelf(course, own)


def listed(shelf: Shelf) -> set[str]:
    """Return the files that the lists of the shelf's folders name.

    Raises:
        LearnerError: A line is not the name of an added file.
    """
    names = set()
    given_anyway = shipped.listed() - shelf.paths.keys()
    for path in filter(Path.is_file, (root / LIST for root in shelf.roots)):
        data = path.read_bytes()
        text = data.decode(json.detect_encoding(data), "replace")  # A comment may be in any encoding.
        for line in map(str.strip, text.splitlines()):
            if line and not line.startswith("#") and _normalized(line) not in given_anyway:
                names.add(_file_named(line, path, shelf))
    return names


def _normalized(name: str) -> str:
    """Return a path without what depends on the computer: quotation marks, backslashes and decomposed accents."""
    return unicodedata.normalize("NFC", name.strip("\"'").replace("\\", "/").removeprefix("./"))


def _file_named(line: str, path: Path, shelf: Shelf) -> str:
    """Return the one added file that a line of the list `path` names, or raise `LearnerError`."""
    if (exact := line.removeprefix("./")) in shelf.paths:
        return exact
    fitting = [name for name in shelf.paths if unicodedata.normalize("NFC", name) == _normalized(line)]
    if len(fitting) == 1:
        return fitting[0]
    if fitting:
        raise LearnerError(
            f"{path} names {line!r}, which fits {len(fitting)} of your files, so nothing was handed out.",
            cause="their names differ only in how an accent is encoded",
            do="rename the file that learners should not get",
        )
    if "\N{REPLACEMENT CHARACTER}" in line:
        raise LearnerError(
            f"The line {line!r} of {path} is not in UTF-8, so nothing was handed out.",
            cause="the list was saved in the computer's code page",
            do="save it with the encoding UTF-8",
        )
    raise LearnerError(
        f"{path} names {line!r}, which is not one of your files, so nothing was handed out.",
        cause="the file has moved, or this is a folder, a pattern, a link, a hidden file or a lesson",
        do="save each file in lessons/, and name one on each line, as in lessons/data/trace.csv",
    )


def require_unmarked(path: Path, data: bytes) -> None:
    """Raise `LearnerError` if a file that learners would get marks a part of itself as secret."""
    if conventions.is_marked(path.name, data):
        raise LearnerError(
            f"Learners would receive all of {path}, which marks a solution or hidden tests.",
            cause="a lesson or a page links to that file, or names it",
            do=f"remove the secret part or the mention; if learners may have the file, name it in {LIST} or with "
            "`release --for-learners DIR --include PATH`",
        )


def report(
    shelf: Shelf, files: Mapping[str, bytes], remedy: str = f"name it in {LIST}", included: Collection[str] = ()
) -> Iterator[str]:
    """Yield the lines that say which of the instructor's files are among the `files` that go out, and which are not."""
    given = {name for name in files if name in shelf.paths or name.startswith(OWN_CHECKS)}
    given |= files.keys() & set(map(file_of, catalogue.lessons()))
    for names in by_folder(given - shipped.listed()):
        yield f"included your {names}"
    waiting = {name for one in catalogue.lessons() if file_of(one) not in files for name in _handed(one)}
    early = listed(shelf) - files.keys()
    for names in by_folder(early):
        yield f"kept back {names} until you hand out the notebook that uses them, or link to them from a released one"
    for names in by_folder(set(included) - files.keys() - early):
        yield f"kept back {names} for an assignment that has not opened; repeat --include once it has"
    left = shelf.paths.keys() - files.keys() - waiting - early - set(included)
    if not left and not shelf.links:
        return
    # Learners may well need these, so each is named.
    texts = _texts(files, left)
    mentioned = set().union(*(text.links() & left | text.uses(left) for text in texts))
    outputs = mentioned & (_outputs(texts) | outputs_of_rehearsal(shelf))
    matches = set().union(*(text.matches(left) for text in texts)) - outputs
    for names in by_folder(outputs):
        yield f"left out {names}, which the lessons' code or the learner writes"
    for names in by_folder(matches):
        yield f"left out {names}, to which only a pattern, a partial name or a link to a folder refers"
    if shelf.links:
        yield f"left out these symbolic links: {_some(shelf.links)}"
    for top in shipped.FOLDERS:
        if rest := [name for name in left - outputs - matches if name.startswith(f"{top}/")]:
            yield f"left out {_some(_outermost(rest, files))}"
    yield f"if learners should get a file that was left out, {remedy}"


def by_folder(names: Iterable[str]) -> list[str]:
    """Return one list for each folder, such as "lessons/data/a.csv, b.csv"."""
    folders: dict[str, list[str]] = {}
    for name in sorted(names):
        folder, _, file = name.rpartition("/")
        folders.setdefault(folder, []).append(file)
    return [f"{folder}/{', '.join(files)}" for folder, files in folders.items()]


def _outermost(names: Iterable[str], given: Iterable[str]) -> set[str]:
    """Return the names of some files, with the name of a folder instead if none of its files is `given` out."""
    used = {name[: slash.end()] for name in given for slash in re.finditer("/", name)}
    outermost = set()
    for name in names:
        folders = (name[: slash.end()] for slash in re.finditer("/", name))
        outermost.add(next((folder for folder in folders if folder not in used), name))
    return outermost


def _some(names: Collection[str]) -> str:
    more = f" and {len(names) - MAX_NAMED} more" if len(names) > MAX_NAMED else ""
    return ", ".join(sorted(names)[:MAX_NAMED]) + more


def _course_files(course: Path, drafts: Collection[str]) -> dict[str, bytes]:
    """Return the files that came with the course, apart from those that a fork has deleted.

    The notebooks among the `drafts` are only converted, and neither marked nor validated.
    """
    solved = {f"lessons/{name}": path for name, path in locations.notebooks_in(course / "solutions").items()}
    files = {}
    for name in (*TOP_FILES, *sorted(shipped.listed())):
        if name in solved and name in drafts:
            files[name] = _draft_of(solved[name])
        elif name in solved:  # The notebook in lessons/ may have somebody's answers.
            files[name] = conversion.generate(solved[name]).encode()
        elif (course / name).is_file() and not (solved and name.endswith(".ipynb")):
            files[name] = pages.public(name, (course / name).read_bytes())
    return files


def _draft_of(solved: Path) -> bytes:
    """Return the learners' version of a notebook, good enough to be searched for references."""
    with conversion.errors_naming(solved):
        return json.dumps(conversion.converted(catalogue.solved_text(solved))).encode()


def is_added(lesson: Lesson) -> bool:
    """Return whether a lesson is an instructor's, in a fork or in the folder of ``--extra``."""
    return file_of(lesson) not in shipped.listed()


def _is_extra(lesson: Lesson) -> bool:
    return not catalogue.is_built_in(lesson.number)


def checks_of(lesson: Lesson) -> str:
    """Return the folder of a lesson's checks in an edition."""
    return f"{OWN_CHECKS if _is_extra(lesson) else LESSONS_PACKAGE}l{lesson.notebook}"


def record_of(lesson: Lesson) -> question.Released:
    """Return what ``release`` has stored about a lesson's questions."""
    return question.released(catalogue.notebook_folder(lesson).parent / checks_of(lesson))


def _handed(lesson: Lesson) -> list[str]:
    """Return the files that ``release`` has chosen for a lesson's questions."""
    return [f"lessons/{name}" for name in record_of(lesson).handed]


def _texts(files: Mapping[str, bytes], candidates: Collection[str]) -> list[Text]:
    """Return the texts that may refer to a candidate. The course's many modules refer only to files in the package."""
    needs_package = any(name.startswith("labsupport/") for name in candidates)
    names = [name for name in files if needs_package or not references.is_courses_code(name)]
    return [Text.of(name, files[name]) for name in names]


def _outputs(texts: Iterable[Text]) -> set[str]:
    return set().union(*(text.outputs() for text in texts))


def outputs_of_rehearsal(shelf: Shelf) -> set[str]:
    """Return the files that an instructor has after solving the lessons, and that may hold the answers."""
    outputs = set(filter(COMPILED.search, shelf.paths))
    for lesson in catalogue.lessons():
        if lesson.project_file:
            outputs.add(f"lessons/{lesson.project_file}")
        if lesson.project_file and not is_added(lesson):  # The course's check names that file, but never holds it.
            outputs.add(f"{checks_of(lesson)}/{lesson.project_file}")
    for lesson in (*catalogue.lessons(), *catalogue.UNGRADED):
        for root in shelf.roots:
            if (solved := root / "solutions" / f"{lesson.notebook}.ipynb").is_file():
                outputs |= Text.of_solved(file_of(lesson), solved.read_bytes()).outputs()
    return outputs
