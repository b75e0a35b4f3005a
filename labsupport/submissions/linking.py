"""Combine the files that one learner submitted: give each answer its modules, and account for the files left over.

`reader` parses each file alone. Here they form one tree again, with the paths that the learner gave them. An
unanswered exercise gets a final 0 only if no other file in that tree could hold the answer.
"""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import json
import posixpath
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import PurePosixPath
from typing import Generic, Protocol, TypeVar

from labsupport import imports, locations
from labsupport.checks import answer_files
from labsupport.submissions import projects
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.attempts import Attempt
from labsupport.submissions.contents import FileContents, ParsedNotebook
from labsupport.submissions.file_names import printable
from labsupport.submissions.reasons import Kind, Reason

A = TypeVar("A", Assembled, Attempt)
MAX_OMISSIONS = 3  # An answer's notes name at most this many files that were not read.


class Located(Protocol):
    """Where a submitted file lies. The grader's `HandIn` describes these attributes."""

    @property
    def path(self) -> str: ...
    @property
    def member(self) -> str: ...
    @property
    def download(self) -> str: ...
    @property
    def place(self) -> str: ...
    @property
    def below(self) -> tuple[str, ...]: ...


F = TypeVar("F", bound=Located)


@dataclasses.dataclass(frozen=True)
class Work(Generic[F]):
    """A notebook or a project file, with the submitted file that holds it and its path in the learner's tree."""

    hand_in: F
    path: str
    parsed: ParsedNotebook

    @property
    def is_begun(self) -> bool:
        return any(answer.has_work for answer in self.parsed.exercises)

    @property
    def files(self) -> list[dict[str, str]]:
        """The files of each attempt."""
        answers = self.parsed.exercises
        return [own for answer in answers for own in (answer.files, *(other.files for other in answer.alternatives))]

    @property
    def sources(self) -> set[str]:
        """The contents of all files that its answers use."""
        return {text for files in self.files for text in files.values()}

    @property
    def digest(self) -> str:
        """The SHA-256 of its contents and of the files that its answers use."""
        if not any(self.files):
            return self.parsed.digest
        return hashlib.sha256(json.dumps([self.parsed.digest, self.files], sort_keys=True).encode()).hexdigest()

    def imports(self, source: str) -> bool:
        """Return whether an import statement names the module with these contents, or its package.

        `sources` is more generous: a comment such as "a reply from node a" is enough to attach node.py.
        """
        answers = self.parsed.exercises
        parts = [part for answer in answers for part in answer.parts]
        parts += [part for answer in answers for other in answer.alternatives for part in other.parts]
        code = "\n".join([*(part.source for part in parts), *(self.sources - {source})])
        names = {name for one in imports.find(code) for name in (one.package, *one.names.values())}
        places = [place for files in self.files for place, text in files.items() if text == source]
        return any(place.partition("/")[0].removesuffix(".py") in names for place in places)

    def answering(self, answers: Sequence[Assembled]) -> Work[F]:
        if tuple(answers) == self.parsed.exercises:
            return self
        return dataclasses.replace(self, parsed=dataclasses.replace(self.parsed, exercises=tuple(answers)))


def link(submitted: Mapping[F, FileContents]) -> list[Work[F]]:
    """Return the notebooks and projects in one learner's files, ready to be judged."""
    modules: dict[str, str] = {}
    works = []
    unread: list[str] = []
    omitted: dict[str, str] = {}
    for file, contents in submitted.items():
        modules |= {_path(file, inner): source for inner, source in contents.modules.items()}
        works += [Work(file, _path(file, parsed.path), parsed) for parsed in contents.notebooks]
        unread += contents.unread
        omitted |= {_path(file, inner): why for inner, why in contents.omitted.items()}
    works = [_linked(work, modules) for work in works]
    if omitted:
        works = [_with_omissions(work, modules, omitted) for work in works]
    lessons = {work.parsed.lesson for work in works if not work.parsed.is_python_file}
    works = [work for work in works if not any(_is_part_of(work, other, modules, lessons) for other in works)]
    used = {text for work in works for text in work.sources} | {modules.get(work.path) for work in works}
    unused = {path: text for path, text in modules.items() if text.strip() and text not in used}
    return [work.answering(list(_accounted(work, works, unused, unread))) for work in works]


def _path(file: Located, inner: str) -> str:
    """Return the path of a submitted file, or of a file inside it, whatever the location of the download."""
    outer = [file.place.removeprefix(file.download), *file.below] if file.place else [file.member or file.path]
    return posixpath.normpath("/".join(["", *outer, inner]).replace("\\", "/")).lstrip("/")


def _linked(work: Work[F], submitted: Mapping[str, str]) -> Work[F]:
    """Return `work` with the code that imports an answer from a Python file, and the files that each attempt needs."""
    home = posixpath.dirname(work.path)
    written = {posixpath.normpath(posixpath.join(home, path)): text for path, text in work.parsed.written.items()}
    modules = {answer_files.as_python_file(path): text for path, text in {**submitted, **written}.items()}
    beside = {answer_files.as_python_file(path): text for path, text in submitted.items()}

    def completed(attempt: A, folder: str = home) -> A:
        if not beside and not attempt.files:
            return attempt
        code = "\n".join(part.source for part in attempt.parts)
        return dataclasses.replace(attempt, files=answer_files.needed(code, beside, folder, own=attempt.files))

    answers = []
    for answer in work.parsed.exercises:
        if work.parsed.is_python_file and not answer.missing:
            path = posixpath.normpath(posixpath.join(home, answer.checked_file)) if written else work.path
            # A file named "raft.py.txt" must not be confused with a "raft.py" beside it.
            path = answer_files.as_python_file(path)
            answers.append(projects.imported(answer, path, modules | {path: answer.code}))
            continue
        answer = completed(answer)
        if answer.alternatives:
            answer = dataclasses.replace(answer, alternatives=tuple(map(completed, answer.alternatives)))
        if answer.checked_file:
            answer = _with_checked_file(answer, work, modules)
        answers.append(answer)
    return work.answering(answers)


def about_omitted(path: str, why: str) -> str:
    """Return the note for an answer that refers to a Python file which the grader has not read."""
    return f"the grader did not read {printable(posixpath.basename(path))}, because {why}"


def _with_omissions(work: Work[F], modules: Mapping[str, str], omitted: Mapping[str, str]) -> Work[F]:
    """Add a note to each answer for the `omitted` files that it would have got. No mark depends on a note."""
    # Each omitted file takes part in the search with a placeholder as its text.
    notes = {f"\0{number}": about_omitted(path, why) for number, (path, why) in enumerate(omitted.items())}
    submitted = {**modules, **dict(zip(omitted, notes, strict=True))}
    beside = {answer_files.as_python_file(path): text for path, text in submitted.items()}
    answers = []
    for answer in work.parsed.exercises:
        code = "\n".join([*(part.source for part in answer.parts), *answer.files.values()])
        needed = answer_files.needed(code, beside, posixpath.dirname(work.path))
        own = [notes[text] for text in needed.values() if text in notes]
        answers.append(dataclasses.replace(answer, problems=(*own[:MAX_OMISSIONS], *answer.problems)))
    return work.answering(answers)


def _with_checked_file(answer: Assembled, work: Work, modules: Mapping[str, str]) -> Assembled:
    """Add the file that a notebook passes to `check_file` as an attempt, if it was submitted."""
    wanted = PurePosixPath(posixpath.normpath(posixpath.join(posixpath.dirname(work.path), answer.checked_file)))
    named = [file for file in map(PurePosixPath, modules) if wanted.stem in answer_files.module_names(file.stem)]
    if not named:
        return answer
    path = str(min(named, key=lambda file: (file != wanted, answer_files.distance(wanted.parent, file.parent), file)))
    answer = dataclasses.replace(answer, checked_file="")
    if work.parsed.is_project and projects.defined(modules[path]) >= set(answer.takes):
        return answer  # The file is graded as a project of its own.
    from_file = projects.imported(dataclasses.replace(answer, code=modules[path], missing=""), path, modules)
    if from_file.missing:
        return answer
    if answer.missing:
        return from_file
    attempt = Attempt(from_file.parts, from_file.files, from_file.code)
    return dataclasses.replace(answer, alternatives=(*answer.alternatives, attempt))


def _is_part_of(work: Work, other: Work, modules: Mapping[str, str], lessons: Collection[str]) -> bool:
    """Return whether a Python file that defines a project's class is only a module of another answer.

    Args:
        lessons: The numbers of the lessons whose notebooks were submitted.
    """
    if work is other or not work.parsed.is_python_file or projects.lesson_of(work.path):
        return False
    if not other.parsed.is_project:
        source = modules.get(work.path, "")
        return work.parsed.lesson not in lessons and source in other.sources and other.imports(source)
    return projects.is_main_file(other.path, work.parsed.lesson) and all(
        own.missing or own.code in theirs.files.values()
        for own, theirs in zip(work.parsed.exercises, other.parsed.exercises, strict=False)
    )


def _may_be_project(path: str, number: str) -> bool:
    """Return whether a file is Python code other than a test, or is named after this project, as "raft.rar" is."""
    if answer_files.is_module(path):
        return not projects.is_test(path)
    lesson = projects.lesson_of(f"{posixpath.splitext(path)[0]}.py")
    return lesson is not None and lesson.number == number


@functools.cache
def _supplied_examples() -> tuple[str, ...]:
    """Return the example programs of every course folder, whose functions may be named like an exercise's."""
    lessons = locations.COURSE / "lessons"
    return tuple(path.relative_to(lessons).as_posix() for path in (lessons / "examples").rglob("*.py"))


def _accounted(
    work: Work, works: Sequence[Work], unused: Mapping[str, str], unread: Sequence[str]
) -> Iterator[Assembled]:
    """Yield the answers of `work`, flagging for review each one whose real code may be in a file that is not graded."""
    begun = [other for other in works if other.parsed.lesson == work.parsed.lesson and other.is_begun]
    has_project_file = any(other.parsed.is_python_file for other in begun)
    suspects = []
    if not any(other.is_begun for other in works):
        suspects = [*unused, *unread]
    elif work.parsed.is_project and not begun:
        suspects = [path for path in (*unused, *unread) if _may_be_project(path, work.parsed.lesson)]
    for answer in work.parsed.exercises:
        review = ""
        if answer.checked_file and not has_project_file:
            review = Reason(Kind.NOT_ATTACHED, name=printable(answer.checked_file))
        elif not (answer.has_work or answer.is_waived):
            defining = [path for path, text in unused.items() if projects.defined(text) & set(answer.takes)]
            defining = [path for path in defining if not path.endswith(_supplied_examples())]
            if files := defining or suspects:
                review = Reason(Kind.UNRECOGNIZED, name=printable(posixpath.basename(min(files))))
        yield dataclasses.replace(answer, review=review) if review and not answer.review else answer
