"""Update a Git clone of the course, whose incoming commits may have a new release, the learner's own work, or both.

Git merges notebooks line by line, which leaves conflict markers in their JSON. So `three_way` merges every file that
changed on both sides, and Git updates the others.

The branch never moves past work that is not in the working files. An update computes every merge first, and stops if
one is impossible. It then writes the merged files, and moves the branch last. After an interruption, the incoming
commits therefore still count as new, and the next update or pull merges them again.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Mapping

from labsupport.documents import edition_files, versions
from labsupport.documents.edition_files import GENERATED_PAGES
from labsupport.errors import LearnerError, SetupError
from labsupport.processes import orphans
from labsupport.workspace import merge, trust
from labsupport.workspace.folder import Folder, with_label
from labsupport.workspace.history import LESSON_ASSETS, History
from labsupport.workspace.repository import Entry, Repository
from labsupport.workspace.three_way import Conflict, Merger, Result, merge_generated_page


@dataclasses.dataclass
class Change:
    """A working file with edits that the incoming commits also change.

    Attributes:
        old: Its current content.
        incoming: Its entry in the new commit, or None if that commit removes it.
        result: Its merged content.
    """

    old: bytes
    incoming: Entry | None
    result: Result


def update(folder: Folder) -> None:
    """Fetch the new commits of the tracked branch, and merge them with the learner's work."""
    repository = Repository(folder.path)
    history = History(repository)
    if repository.unmerged():
        _show_progress("Merging the files that have Git conflicts")
        resolve_conflicts(folder, _lessons_during_conflict(folder, repository, history))
        return
    if repository.commit("MERGE_HEAD") or repository.is_rebasing():
        raise LearnerError(
            "A Git merge or rebase is in progress, so nothing was updated.",
            do="conclude or abort it as `git status` describes, then update again",
        )
    if repository.optional("diff", "--name-only", "HEAD", "--", edition_files.MANIFEST):
        # The lessons would otherwise return to the last commit's edition, while the package stays.
        raise LearnerError(
            "The edition in this folder is not committed yet, so nothing was updated.",
            cause="you updated it from a zip file",
            do="run `git add --all` and `git commit`, then update again",
        )
    _show_progress("Looking for new commits")
    repository.run("fetch", "--quiet")
    head, upstream = repository.text("rev-parse", "HEAD", "@{upstream}").split()
    count = int(repository.text("rev-list", "--count", f"{head}..{upstream}"))
    if count:
        _show_progress(f"Merging {count} commit(s) with your work")
    merger = Merger(folder, history.newest_lessons(head, upstream))
    overwritten = history.overwritten_work(head, upstream) if count else {}
    _learn(folder, history, head)
    if count:
        head = _pull(repository, merger, head, upstream, overwritten)
        folder.notes.append(f"Pulled {count} new commit(s).")
    for name, entry in repository.tree(head).items():
        if name.startswith(LESSON_ASSETS) and entry.is_regular and not (folder.path / name).exists():
            folder.write(name, repository.read(entry.blob))
            folder.changed += 1
    lessons = history.lessons(head)
    folder.assume_applied(lessons)
    folder.update(lessons)


def _show_progress(step: str) -> None:
    print(f"{step} ...", file=sys.stderr, flush=True)


def resolve_conflicts(folder: Folder, lessons: Mapping[str, bytes]) -> None:
    """Repair the notebooks in which ``git pull`` or ``git stash pop`` has left conflict markers."""
    repository = Repository(folder.path)
    # This computer's side is "ours" in a merge, but "theirs" in a stash and in every step of a rebase.
    order = "123" if repository.commit("MERGE_HEAD") else "132"
    for name, stages in repository.unmerged().items():
        with folder.reporting_problems(name):
            ancestor, ours, theirs = (repository.content(stages.get(stage)) for stage in order)
            current = folder.read(name)
            unresolved = LearnerError(
                f"{name} has a Git conflict that the course cannot resolve.",
                do="resolve it or abort the operation as `git status` describes, then update again",
            )
            is_page = name in GENERATED_PAGES
            if is_page and theirs is None:
                if current is not None:
                    folder.notes.append(f"{name}: removed by the update. Backup: {folder.back_up(name, current)}")
                repository.run("rm", "--quiet", "--force", "--", name)
                continue
            if not (is_page or name.endswith(".ipynb")) or ours is None or theirs is None or current is None:
                raise unresolved
            # Without markers, the learner or an interrupted update has already repaired the file.
            if is_page:
                if merge.has_conflict_markers(current):
                    _write(folder, name, current, merge_generated_page(name, ancestor, ours, theirs))
            elif merge.has_conflict_markers(current):
                try:
                    result = Merger(folder, lessons).combine(name, ancestor, ours, theirs)
                except Conflict:
                    raise unresolved from None
                folder.back_up(with_label(name, "before-conflict"), ours)
                trust.carry(ours, result.data)
                _write(folder, name, current, result)
            else:
                merge.parse(current, name)
            repository.run("add", "--", name)
    folder.notes.append("Run `git status` to see how to conclude the Git operation that had the conflicts.")


def _lessons_during_conflict(folder: Folder, repository: Repository, history: History) -> dict[str, bytes]:
    """Record the releases on both sides of an unfinished Git operation, and return the newer one's lessons."""
    head = repository.commit("HEAD")
    other = repository.commit("REBASE_HEAD" if repository.is_rebasing() else "MERGE_HEAD")
    for earlier in filter(None, map(repository.commit, ("ORIG_HEAD", "refs/stash^"))):
        history.lessons(earlier)
    lessons = history.newest_lessons(head, other or head)
    _learn(folder, history, head)
    return lessons


def _learn(folder: Folder, history: History, head: str) -> None:
    """Make the folder's record agree with the history."""
    history.correct(folder.record.given)
    folder.known = versions.released()
    versions.extend(folder.known, folder.record.given)
    folder.record.starters |= history.starters
    folder.assume_applied(history.lessons(head))


def _pull(repository: Repository, merger: Merger, head: str, upstream: str, overwritten: Mapping[str, bytes]) -> str:
    """Merge `upstream` and the `overwritten` notebooks into the working files, and return the branch's new commit."""
    base = repository.text("merge-base", head, upstream)
    try:
        target = upstream if head == base else _merge_commit(repository, merger, base, upstream)
        changes = _plan(repository, merger, target)
        for name, work in overwritten.items():
            current = merger.folder.read(name)
            entry = repository.tree(target).get(name)
            if entry and current is not None:
                unedited = Change(current, entry, Result(merger.lessons[name]))
                change = changes.setdefault(name, unedited)
                ancestor = repository.content(repository.tree(base).get(name))
                change.result = merger.combine(name, ancestor, change.result.data, work)
    except Conflict as conflict:
        branch = repository.text("rev-parse", "--abbrev-ref", "@{upstream}")
        raise LearnerError(
            f"{conflict}, so nothing was updated. Your version is in this folder, and the other is on {branch}.",
            do="commit your work, run `git pull --no-rebase`, repair that file, and update again",
        ) from None
    for name, change in changes.items():
        _write(merger.folder, name, change.old, change.result)
        if change.incoming is None:
            merger.folder.exchange(name, change.result.data, None)
    _fast_forward(repository, target, changes)
    return target


def _merge_commit(repository: Repository, merger: Merger, base: str, upstream: str) -> str:
    """Create a commit that merges the learner's commits with `upstream`, without changing any branch or file."""
    scratch = orphans.private_directory("merge")
    index = {"GIT_INDEX_FILE": str(scratch / "index")}
    try:
        repository.text("read-tree", "-i", "-m", "--aggressive", base, "HEAD", upstream, **index)
        for name, stages in repository.unmerged(**index).items():
            if not all(entry.is_regular for entry in stages.values()):
                raise Conflict(f"You and the incoming commits both changed {name}")
            ancestor, ours, theirs = (repository.content(stages.get(stage)) for stage in "123")
            if ours is None or theirs is None:
                repository.stage(name, stages.get("2") or stages["3"], **index)
                merger.folder.notes.append(f"{name}: kept, because one side edited it while the other removed it.")
                continue
            result = merger.combine(name, ancestor, ours, theirs)
            for written, data in {name: result.data, **result.beside}.items():
                repository.stage(written, repository.store(data, stages["2"].mode), **index)
            if result.note:
                merger.folder.notes.append(result.note)
        tree = repository.text("write-tree", **index)
    finally:
        orphans.discard(scratch)
    parents = ("-p", "HEAD", "-p", upstream)
    return repository.text("commit-tree", tree, *parents, "-m", "Update the course", **_missing_identity(repository))


def _missing_identity(repository: Repository) -> dict[str, str]:
    """Return variables that name the last commit's author, if Git has no identity, as in a container."""
    if repository.optional("var", "GIT_COMMITTER_IDENT"):
        return {}
    name, _, email = repository.text("log", "-1", "--no-show-signature", "--format=%an%n%ae").partition("\n")
    return {
        "GIT_AUTHOR_NAME": name,
        "GIT_AUTHOR_EMAIL": email,
        "GIT_COMMITTER_NAME": name,
        "GIT_COMMITTER_EMAIL": email,
    }


def _plan(repository: Repository, merger: Merger, target: str) -> dict[str, Change]:
    """Return the merged content of each working file that Git must not overwrite with its version in `target`."""
    folder = merger.folder
    committed = repository.tree("HEAD")
    incoming = repository.tree(target)
    uncommitted = set(repository.records("diff", "--name-only", "--no-renames", "HEAD", "--"))
    changes = {}
    for name in sorted({name for name, _ in committed.items() ^ incoming.items()}):
        path = folder.path / name
        entry = incoming.get(name)
        if not path.is_file() or path.is_symlink() or (entry and not entry.is_regular):
            continue  # Git refuses to move the branch if that would overwrite something here.
        current = path.read_bytes()
        is_committed = name in committed and name not in uncommitted
        # A release can be committed on top of a pushed answer, so a lesson with work is merged in any case.
        is_worked_lesson = name in merger.lessons and not folder.is_unedited(name, current.replace(b"\r\n", b"\n"))
        is_renamed = entry is None and committed[name] in incoming.values()
        if is_committed and (is_renamed or not is_worked_lesson):
            continue
        if entry:
            result = merger.combine(name, repository.content(committed.get(name)), current, repository.read(entry.blob))
        else:
            kept = with_label(name, f"old-{versions.digest(current)[:6]}")
            result = Result(current, {kept: current}, f"{name}: removed by the update. Your version is {kept}.")
        changes[name] = Change(current, entry, result)
    return changes


def _write(folder: Folder, name: str, old: bytes, result: Result) -> None:
    for beside, data in result.beside.items():
        if folder.read(beside) is None:
            folder.write(beside, data)
    if result.data != old:
        backup = folder.replace(name, old, result.data)
        folder.notes.append(f"{name}: merged with your work. Backup: {backup}")
    if result.note:
        folder.notes.append(result.note)


def _fast_forward(repository: Repository, target: str, changes: Mapping[str, Change]) -> None:
    """Move the branch to `target`, and leave the merged files as they are."""
    saved_index = repository.run("ls-files", "--stage", "-z", "--", *changes)
    # Git does not touch a file whose index entry already equals the target's.
    for name, change in changes.items():
        if change.incoming:
            repository.stage(name, change.incoming)
        else:
            repository.run("update-index", "--force-remove", "--", name)
    try:
        repository.run("merge", "--ff-only", "--no-autostash", "--no-overwrite-ignore", "--quiet", target)
    except SetupError:
        if changes:
            repository.run("update-index", "--force-remove", "--", *changes)
            repository.run("update-index", "-z", "--index-info", stdin=saved_index)
        raise
