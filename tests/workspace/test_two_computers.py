"""A learner shares one repository between two computers, and no update loses an answer from either."""

from __future__ import annotations

import contextlib
import itertools
import json
import random
import re

import pytest

from labsupport.documents import versions
from labsupport.errors import LearnerError
from labsupport.workspace import carry_over, clone, merge
from labsupport.workspace.folder import Folder, opened
from labsupport.workspace.repository import Repository
from tests.workspace.clones import commit, git, update, with_solutions, write
from tests.workspace.editions import ANSWER, FIRST, LESSON, SECOND, edit, notebook, snapshot, sources

PROJECT = "lessons/raft.py"
TOKEN = re.compile(r"answer_\d+")
STEPS = 40


def release(number):
    """Return a release. Its text always changes, and its other cells change, appear and disappear at intervals."""
    cells = {"text": f"Release {number}", "demo": f"rate = {number // 3}", "task": f"pass  # stub {number // 2}"}
    if number % 3:
        cells["extra"] = "1 + 1"
    return with_solutions({LESSON: notebook(**cells, task2="pass")})


def push(path, files=None):
    commit(path, files or {})
    git(path, "push")


@pytest.fixture
def computers(tmp_path):
    """Return two clones of the learner's repository "fork", which is a clone of "course"."""
    git(tmp_path, "init", "--initial-branch=main", "course")
    commit(tmp_path / "course", release(0))
    git(tmp_path, "clone", "--bare", "course", "fork")
    for name in ("first", "second"):
        git(tmp_path, "clone", "fork", name)
    return tmp_path / "first", tmp_path / "second"


def test_an_answer_pushed_from_the_second_computer_arrives_on_the_first(computers):
    first, second = computers
    edit(first / LESSON, task=ANSWER)
    push(first)
    update(second)
    edit(second / LESSON, task2="second = 2")
    push(second)
    update(first)
    assert sources(first / LESSON) == {"text": "Release 0", "demo": "rate = 0", "task": ANSWER, "task2": "second = 2"}
    assert git(first, "status", "--porcelain") == ""


@pytest.mark.parametrize("is_committed", [False, True])
def test_different_cells_are_combined_and_two_answers_to_one_exercise_are_both_kept(computers, is_committed):
    first, second = computers
    edit(second / LESSON, task="theirs = 1", task2="second = 2", added="second + 1")
    push(second)
    edit(first / LESSON, task=ANSWER, demo="rate = 7")
    if is_committed:
        commit(first, {})
    assert "incoming commits: task." in "\n".join(update(first).notes)
    _, demo, task, quoted, *rest = sources(first / LESSON).values()
    assert (demo, task, rest) == ("rate = 7", ANSWER, ["second = 2", "second + 1"])
    assert "```python\ntheirs = 1\n```" in quoted


@pytest.mark.parametrize("name", ["raft.py", PROJECT])
@pytest.mark.parametrize("is_committed", [False, True])
def test_a_project_is_merged_by_line_and_a_conflict_stops_the_update(computers, name, is_committed):
    first, second = computers
    save = commit if is_committed else write
    push(first, {name: b"a\nb\nc\n"})
    update(second)
    push(second, {name: b"second\nb\nc\n"})
    save(first, {name: b"a\nb\nfirst\n"})
    update(first)
    assert (first / name).read_text() == "second\nb\nfirst\n"

    push(second, {name: b"second\nb\nsecond\n"})
    before = (snapshot(first), git(first, "rev-parse", "HEAD"))
    with pytest.raises(LearnerError, match=f"{name}, so nothing was updated.* on origin/main"):
        update(first)
    assert (snapshot(first), git(first, "rev-parse", "HEAD")) == before


def test_the_branch_stays_if_incoming_work_meets_a_damaged_notebook(computers):
    first, second = computers
    edit(second / LESSON, task=ANSWER)
    push(second)
    (first / LESSON).write_text("{")
    with pytest.raises(LearnerError, match="not valid JSON"):
        update(first)
    (first / LESSON).unlink()
    update(first)
    assert sources(first / LESSON)["task"] == ANSWER


def test_a_lesson_renamed_on_one_computer_starts_again_and_the_other_keeps_its_edits(computers):
    first, second = computers
    edit(second / LESSON, task=ANSWER)
    git(second, "mv", LESSON, "lessons/attempt.ipynb")
    push(second)
    edit(first / LESSON, task="mine = 1")
    update(first)
    answers = {sources(path)["task"] for path in first.glob("lessons/*.ipynb")}
    assert answers == {"pass  # stub 0", ANSWER, "mine = 1"}


def test_pushed_work_that_an_earlier_release_recorded_as_the_courses_is_kept(computers, tmp_path):
    first, _ = computers
    work = {PROJECT: b"mine", LESSON: (first / LESSON).read_bytes().replace(b"pass  # stub 0", b"mine = 1")}
    push(first, work)
    with opened(first) as folder:
        folder.update(work)
    with opened(tmp_path / "new") as folder:
        folder.update(SECOND)
        carry_over.carry_over(first, folder)
    update(first)
    for path in (first, tmp_path / "new"):
        assert (sources(path / LESSON)["task"], (path / PROJECT).read_text()) == ("mine = 1", "mine")


def test_a_conflict_between_two_working_folders_of_the_package_is_repaired(computers):
    first, second = computers
    push(first, FIRST)
    git(second, "pull")
    edit(first / LESSON, task="first = 1", demo="rate = 7")
    push(first)
    edit(second / LESSON, task=ANSWER)
    commit(second, {})
    git(second, "pull", "--no-rebase", check=False)
    with opened(second) as folder:
        folder.learn(FIRST)
        folder.learn(SECOND)
        clone.resolve_conflicts(folder, SECOND)
    text, _, demo, task, quoted, _ = sources(second / LESSON).values()
    assert (text, demo, task) == ("New text", "rate = 7", ANSWER)
    assert "first = 1" in quoted


@pytest.mark.parametrize(
    ("author", "next_release", "is_recovered"), [("laptop", 1, True), ("instructor", 1, False), ("assistant", 0, False)]
)
def test_an_overwritten_answer_with_another_email_is_recovered_but_a_withdrawn_solution_is_not(
    computers, monkeypatch, author, next_release, is_recovered
):
    first, second = computers
    edit(second / LESSON, task=ANSWER)
    for name, files in ((author, {}), ("instructor", release(next_release))):
        with monkeypatch.context() as patch:
            patch.setenv("GIT_AUTHOR_EMAIL", f"{name}@example.invalid")
            push(second, files)
    update(first)
    cells = sources(first / LESSON)
    assert cells["text"] == f"Release {next_release}"
    assert cells["task"] == (ANSWER if is_recovered else "pass  # stub 0")


def tokens_in(path):
    """Return the answers in the working files. Backups and Git's history do not count."""
    return {token for data in versions.files_in(path, "lessons").values() for token in TOKEN.findall(data.decode())}


class Term:
    """Plays a learner's actions at random. Each answer is a unique token, which must survive until it is overwritten.

    Releases either come from a second remote, or are committed on top of the learner's work in the shared repository.
    """

    def __init__(self, root, seed):
        self.random = random.Random(seed)
        self.course = root / "course"
        self.has_second_remote = seed % 3 != 0
        self.numbers = itertools.count()
        self.releases = 0
        self.alive = set()
        self.pushed = set()

    def new_token(self):
        token = f"answer_{next(self.numbers)}"
        self.alive.add(token)
        return token

    def edit_notebook(self, path):
        content = json.loads((path / LESSON).read_bytes())
        token = self.new_token()
        cell = self.random.choice([cell for cell in content["cells"] if cell["cell_type"] == "code"])
        action = self.random.choice(["add", "extend", "extend", "overwrite"])
        if action == "add":
            added = {**cell, "id": token.replace("answer", "cell"), "metadata": {}, "source": [token]}
            content["cells"].insert(self.random.randrange(len(content["cells"]) + 1), added)
        elif action == "extend":
            cell["source"] = f"{versions.source_of(cell)}\n{token}".splitlines(keepends=True)
        else:
            self.alive -= set(TOKEN.findall(versions.source_of(cell)))
            cell["source"] = [token]
        if self.random.random() < 0.5:  # Not every editor records the kernel's version.
            content["metadata"]["language_info"]["version"] = path.name
        (path / LESSON).write_bytes(merge.dumps(content))

    def edit_project(self, path):
        with (path / PROJECT).open("a") as file:
            file.write(f"{self.new_token()}\n")

    def commit(self, path):
        commit(path, {})

    def push(self, path):
        commit(path, {})
        if "[rejected]" not in git(path, "push", "--porcelain", check=False):
            self.pushed |= tokens_in(path)

    def pull(self, path, *source):
        """Pull with Git, and let `update` repair the notebook. The learner keeps both sides of the project."""
        commit(path, {})
        git(path, "pull", "--no-rebase", *source, check=False)
        if PROJECT in Repository(path).unmerged():
            self.write_project(path, (path / PROJECT).read_text())
            git(path, "add", PROJECT)
        if Repository(path).unmerged():
            assert update(path).problems == []
        commit(path, {})

    def write_project(self, path, text):
        (path / PROJECT).write_text("".join(f"{token}\n" for token in dict.fromkeys(TOKEN.findall(text))))

    def release(self, path):
        self.releases += 1
        if self.has_second_remote:
            commit(self.course, release(self.releases))
            self.pull(path, "../course", "main")
        else:
            git(self.course, "pull", "--ff-only", "../fork", "main")
            commit(self.course, release(self.releases))
            git(self.course, "push", "../fork", "main")

    def update(self, path):
        before = versions.files_in(path, "lessons")
        try:
            assert update(path).problems == []
        except LearnerError as error:
            assert PROJECT in error.what and "origin/main" in error.what
            assert versions.files_in(path, "lessons") == before
            self.pull(path)
        assert self.pushed & self.alive <= tokens_in(path)

    def interrupted_update(self, path):
        remaining = itertools.count(self.random.randrange(7), -1)

        def interrupting(function):
            def call(owner, name, *arguments, **options):
                result = function(owner, name, *arguments, **options)
                if (isinstance(owner, Folder) or name in ("update-index", "merge")) and next(remaining) == 0:
                    raise KeyboardInterrupt
                return result

            return call

        with pytest.MonkeyPatch.context() as patch, contextlib.suppress(KeyboardInterrupt, LearnerError):
            patch.setattr(Repository, "run", interrupting(Repository.run))
            patch.setattr(Folder, "write", interrupting(Folder.write))
            update(path)

    def step(self, path):
        weights = {self.edit_notebook: 7, self.commit: 1, self.push: 5, self.release: 2, self.update: 3}
        weights[self.interrupted_update] = 3
        if self.has_second_remote:  # Otherwise `git pull` itself would replace pushed answers with the release.
            weights |= {self.pull: 1, self.edit_project: 2}
        [action] = self.random.choices(list(weights), list(weights.values()))
        print(path.name, action.__name__)
        before = tokens_in(path)
        action(path)
        assert before & self.alive <= tokens_in(path)


@pytest.mark.parametrize("seed", [*range(3), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 24))])
def test_every_answer_reaches_the_working_files_of_both_computers(computers, tmp_path, seed):
    term = Term(tmp_path, seed)
    for _ in range(STEPS):
        term.step(term.random.choice(computers))
    for path in (*computers, computers[0]):
        term.update(path)
        term.push(path)
    for path in computers:
        assert term.alive <= tokens_in(path)
        assert sources(path / LESSON)["text"] == f"Release {term.releases}"
