"""Build the learners' edition: a folder and a reproducible zip file with the course, but no solutions or tests."""

from __future__ import annotations

import contextlib
import dataclasses
import io
import json
import os
import pathlib
import zipfile
from collections.abc import Collection, Mapping

from labsupport import locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion, directions, lineage, shipped, versions
from labsupport.documents.conversion import UNEDITED
from labsupport.documents.edition_files import (
    MANIFEST,
    OWN_CHECKS,
    REQUIRED_LINE,
    WORKFLOW,
    ZIP_EPOCH,
    digest_in_manifest,
    for_learners,
    read_manifest,
)
from labsupport.errors import LearnerError, disk_errors_explained
from labsupport.files import write_atomically
from labsupport.instructor.edition import (
    handout,
    inclusion,
    navigation,
    opening,
    selection,
    structure,
    term,
    workshop,
)
from labsupport.instructor.edition.selection import file_of
from labsupport.lessons import catalogue, omissions, route

ROOT = locations.COURSE

WORKFLOW_TEMPLATE = locations.PACKAGE / "workspace" / "templates" / "classroom.yml"
RENEWAL = """\
> **If you already have this course and have downloaded a new zip file,** keep working in your own folder. Run this
> command there, with the path of that file. It brings the changes, and keeps your answers:
>
> `python3 -m labsupport update ~/Downloads/{archive}`

"""


def given_out(
    withheld: Collection[str] = (),
    plan: term.Term | None = None,
    *,
    kept: Collection[str] = (),
    included: Collection[str] = (),
    with_grader: bool = False,
) -> dict[str, bytes]:
    """Return the files of the learners' edition by name. It has no tests or `withheld` notebooks.

    Its navigation follows the term `plan`, whose unassigned exercises stay in their notebooks, but do not count.
    It has only the solutions that `plan` hands out. A workshop is not trimmed of the `kept` files.
    The instructor has named the `included` files for this edition. Only an autograder is built `with_grader`.
    """
    plan = plan or term.Term()
    omitted = structure.omissions_of(ROOT / "solutions")
    plan = opening.without_absent(plan, withheld)
    unopened = [one for one in catalogue.lessons() if any(each.id in plan.unopened for each in one.exercises)]
    chosen = selection.Selection(ROOT, withheld, included, unopened=unopened, earlier=kept)
    files = dict(chosen.files)
    if not with_grader:
        files = {name: data for name, data in files.items() if not name.startswith(locations.INSTRUCTORS_TOOLS)}
    kept = {*kept, *(files.keys() - shipped.listed())}
    absent = [one for one in catalogue.lessons() if file_of(one) in withheld or one.number in omitted.lessons]
    omitted = dataclasses.replace(
        omitted, lessons=frozenset(one.number for one in absent), unassigned=plan.unassigned - omitted.deleted
    )
    if record := omitted.text():
        files[omissions.FILE] = record.encode()
    present = [omitted.applied_to(one) for one in catalogue.lessons() if one not in absent]
    leads_with_tour = plan.leads_with_tour and not plan.assignments and all(map(catalogue.is_quiz, present))
    _fit_to_class(files, omitted, plan.assignments, leads_with_tour, plan.unopened)
    if leads_with_tour or not present:
        files = workshop.trimmed(files, present, kept, plan.assignments)
    files = chosen.final(files)
    handout.add(files, plan)
    # `pack` compares the learner's notebooks with these copies. The grader would take an .ipynb file for a submission.
    for lesson in (*catalogue.lessons(), *catalogue.UNGRADED):
        if file_of(lesson) in files:
            files[f"{UNEDITED}/{lesson.notebook}.json"] = files[file_of(lesson)]
    # Record the digests of the unedited lessons. An unpacked copy of the course has no other way to tell what the
    # learner has edited.
    known = versions.released()
    for name in [name for name in files if name.startswith("lessons/")]:
        # An instructor's notebook may be empty or damaged, or lack cell IDs.
        with contextlib.suppress(ValueError, KeyError, TypeError):
            versions.add(known, {name: files[name]})
    files[f"labsupport/publish/{versions.RELEASED_FILE.name}"] = versions.dumps(known).encode()
    return {name: for_learners(name, data) for name, data in files.items()}


def _fit_to_class(
    files: dict[str, bytes],
    omitted: omissions.Omissions,
    assignments: tuple[route.Assignment, ...],
    leads_with_tour: bool,
    unopened: Collection[str],
) -> None:
    """Record the route in the files of an edition, and make its pages and notebooks follow it."""
    absent = [one for one in catalogue.lessons() if one.number in omitted.lessons]
    present = [one for one in catalogue.lessons() if file_of(one) in files]
    for lesson in present:
        if lesson.exercises and not omitted.applied_to(lesson).exercises:
            raise LearnerError(
                f"The edition's term assigns none of the remaining exercises of lesson {lesson.number}.",
                do="pass the current term.toml with --term",
            )
    if not (absent or assignments or omitted.unassigned or catalogue.extra_checks()):
        return
    files[route.FILE] = route.text(assignments, leads_with_tour, unopened).encode()
    visits = route.visits([omitted.applied_to(one) for one in present], assignments)
    end = directions.HAND_IN.format(work=directions.work(present)) if leads_with_tour else directions.END
    notebooks = {file_of(one): one for one in (*present, *catalogue.UNGRADED)}
    preparation = zip(visits, navigation.preparation(visits, assignments), strict=True)
    prepared = {file_of(stop): visit for visit, stops in preparation for stop in stops}
    for name, data in files.items():
        if name.endswith(".md"):
            reword = navigation.in_full_course if name.startswith("lessons/") else str
            text = (
                navigation.readme(data.decode(), visits, assignments)
                if name == "README.md" and visits
                else data.decode()
            )
            files[name] = navigation.without_links(text, absent, reword).encode()
        elif name in notebooks:
            notebook = json.loads(data)
            cells = notebook["cells"]
            before = list(map(versions.source_of, cells))
            navigation.add_directions(cells, omitted.applied_to(notebooks[name]), visits, end)
            if assignments and name in prepared:
                navigation.lead_back(cells, prepared[name])
            term.label_exercises(cells, notebooks[name], term.Term(assignments, omitted.unassigned))
            if list(map(versions.source_of, cells)) != before:
                files[name] = conversion.learners_text(json.dumps(notebook)).encode()
        if name.endswith(".ipynb"):
            files[name] = navigation.notebook_without_links(files[name], absent)


def write(
    folder: pathlib.Path,
    lessons: Collection[Lesson],
    plan: term.Term | None = None,
    choice: inclusion.Choice | None = None,
    *,
    is_first: bool = True,
) -> dict[str, bytes]:
    """Create or renew the learners' edition in `folder` and its zip file, and return its files.

    The edition has the tour, `lessons` and those that it had before. A lesson with full checks brings the first one.
    Other files in the folder are kept. By default, its `plan` is the same term as before.

    Unpacking a zip file replaces the files of the same name, and with them a learner's answers. So only a first edition
    unpacks to the folder's plain name, and every other has a digest in its name. Pass `is_first=False` if learners may
    have an edition that `folder` does not know of.

    Raises:
        LearnerError: The folder or the zip file is something else, or a file that would be replaced has been edited.
            An included file has changed since it was named.
    """
    folder = folder.resolve()
    previous = read_manifest(folder)
    if not previous:
        _require_unused(folder)
    withheld = _withheld(lessons, previous)
    plan = plan or term.of_edition(folder)
    if any(catalogue.is_stop(lesson.number) for lesson in lessons):
        plan = dataclasses.replace(plan, leads_with_tour=True)
    shelf = selection.shelf_of(ROOT)
    choice = choice or inclusion.choose((), folder, previous, shelf)
    if choice.inherited:
        choice.adopt(needed=selection.Selection(ROOT, withheld, earlier=previous).files)
    files = given_out(withheld, plan, kept=previous, included=choice.names)
    files |= choice.record(shelf, files, folder)
    _require_no_lost_lesson(folder, previous, files)
    if (ROOT / ".gitignore").is_file():
        files[".gitignore"] = (ROOT / ".gitignore").read_bytes()
    files[WORKFLOW] = _workflow(folder)

    # The digests ignore which lessons the workflow requires, but learners need a renewal to get that setting too.
    has_changed = _digests(files) != previous or files[WORKFLOW] != WORKFLOW_TEMPLATE.read_bytes()
    is_renewal = bool(previous) and has_changed
    if is_renewal and "README.md" in files:
        files["README.md"] = RENEWAL.format(archive=_archive_of(folder).name).encode() + files["README.md"]
    files |= lineage.renewed(folder, previous, _digests(files))
    manifest = _digests(files)
    replaceable = _replaceable_files(folder, previous, manifest)
    # The manifest is written last, so that an interrupted renewal can be repeated.
    files[MANIFEST] = json.dumps(manifest, indent=1, sort_keys=True).encode() + b"\n"
    unpacks_to = folder.name
    if is_renewal or not is_first:
        unpacks_to = unpacked_name(folder, files)

    with disk_errors_explained("writing the learners' edition", folder):
        for name in replaceable.keys() - files.keys():
            replaceable[name].unlink()
            with contextlib.suppress(OSError):  # An empty folder may still bear a learner's name.
                os.removedirs(replaceable[name].parent)
        _write_files(folder, files, inside=f"{unpacks_to}/")
    return files


def _withheld(lessons: Collection[Lesson], previous: Mapping[str, str]) -> set[str]:
    """Return the notebooks that an edition with `lessons` leaves out. It keeps those in the `previous` manifest.

    A course begins with its first lesson, whichever others are chosen. Only a workshop, which has nothing but the tour
    and quizzes, goes without it.
    """
    is_workshop = bool(lessons) and all(
        catalogue.is_stop(lesson.number) or catalogue.is_quiz(lesson) for lesson in lessons
    )
    optional = catalogue.lessons()
    if not is_workshop:
        optional = optional[1:]
    return {file_of(lesson) for lesson in optional if lesson not in lessons} - previous.keys()


def _require_no_lost_lesson(folder: pathlib.Path, previous: Mapping[str, str], files: Mapping[str, bytes]) -> None:
    """Raise `LearnerError` if an edition with these `files` would take away a lesson that learners already have."""
    had_own_lessons = any(name.startswith(OWN_CHECKS) for name in previous)
    if had_own_lessons and not catalogue.extra_checks():
        raise LearnerError(
            f"{folder} includes your own lessons, which learners would lose, so the edition was not renewed.",
            do="pass their folder with --extra again, or choose another folder",
        )
    earlier_notebooks = previous.keys() & set(map(file_of, catalogue.lessons()))
    if lost := sorted(earlier_notebooks - files.keys()):
        raise LearnerError(
            f"Learners already have {lost[0]}, whose solved notebook is missing, so the edition was not renewed.",
            do="restore that notebook in solutions/, or choose another folder",
        )


def _replaceable_files(
    folder: pathlib.Path, previous: Mapping[str, str], manifest: Mapping[str, str]
) -> dict[str, pathlib.Path]:
    """Return the files in `folder` that the `previous` or the new `manifest` lists, by name.

    A file is unedited if it has its digest in either manifest, because an interrupted renewal leaves some of each.

    Raises:
        LearnerError: One of them has been edited, and the renewal would lose that edit.
    """
    existing = {}
    for name in {**previous, **manifest}:
        path = folder / name
        if path.is_file() and path.resolve().is_relative_to(folder):  # A file outside the folder is never removed.
            existing[name] = path
    for name, path in existing.items():
        if digest_in_manifest(name, path.read_bytes()) not in (previous.get(name), manifest.get(name)):
            raise LearnerError(
                f"{path} has been edited, so the edition was not renewed.",
                do=f"make the change in {ROOT} and remove that file, or choose another folder",
            )
    return existing


def unpacked_name(folder: pathlib.Path, files: Mapping[str, bytes]) -> str:
    """Return a name for an edition's folder that no edition with other `files` has."""
    return f"{folder.name}-{versions.digest(files[MANIFEST] + files[WORKFLOW])[:8]}"


def _digests(files: Mapping[str, bytes]) -> dict[str, str]:
    return {name: digest_in_manifest(name, data) for name, data in files.items()}


def _workflow(folder: pathlib.Path) -> bytes:
    """Return the GitHub workflow for the edition in `folder`, with the lessons that its present one requires."""
    template = WORKFLOW_TEMPLATE.read_bytes()
    required = REQUIRED_LINE.search((folder / WORKFLOW).read_bytes()) if (folder / WORKFLOW).is_file() else None
    return REQUIRED_LINE.sub(lambda _: required[0], template) if required else template


def pack(folder: pathlib.Path, files: Mapping[str, bytes], inside: str = "") -> None:
    """Write `files` to a new folder, and also to a reproducible zip file next to that folder.

    In the zip file, each name gets the prefix `inside`. Files that start with "#!" are made executable.

    Raises:
        LearnerError: the folder exists and is not empty, or the zip file is there.
    """
    _require_unused(folder)
    _write_files(folder, files, inside)


def _archive_of(folder: pathlib.Path) -> pathlib.Path:
    return folder.with_name(f"{folder.name}.zip")


def _require_unused(folder: pathlib.Path) -> None:
    archive = _archive_of(folder)
    has_files = folder.is_dir() and any(entry.name != ".git" for entry in folder.iterdir())
    if archive.exists() or folder.is_file() or has_files:
        raise LearnerError(f"{folder} or {archive} already exists", do="remove it, or choose another folder")


def _write_files(folder: pathlib.Path, files: Mapping[str, bytes], inside: str) -> None:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as file:
        for name, data in files.items():
            path = folder / name
            entry = zipfile.ZipInfo(f"{inside}{name}", ZIP_EPOCH)
            mode = 0o755 if data.startswith(b"#!") else 0o644
            path.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(path, data, durable=False)
            path.chmod(mode)
            entry.external_attr = mode << 16
            file.writestr(entry, data, zipfile.ZIP_DEFLATED)
    write_atomically(_archive_of(folder), archive.getvalue())
