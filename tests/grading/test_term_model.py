"""Play generated terms, and compare every run's marks with a small model that shares no code with the grader.

A model LMS receives the exports, and a person edits marks and comments there at any time.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import itertools
import json
import math
import random
import shutil
import tempfile
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import pytest
import tomlkit
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test

from labsupport.instructor.grading.execution.orders import Judgment
from labsupport.instructor.grading.reports import pages
from labsupport.node.verdict import Outcome, Verdict
from tests.grading import crashes, downloads, model_lms
from tests.grading.downloads import FIRST, SECOND, notebook, run, zipped
from tests.grading.review.serving import Review

LEARNERS = ("ann", "bob", "cyd")
PARTNER = {"ann": "bob", "bob": "ann"}
NEWCOMER = "dan"
FIRST_EXERCISE = {"00": 2, "01": 3}  # A file that is partly right lacks these points.
NOTEBOOKS = {"00": FIRST, "01": SECOND}
POINTS = {"00": {"right": 5, "partly": 3}, "01": {"right": 10, "partly": 7}}
DUE = datetime.datetime(2020, 1, 10, 12)
POLICY = f'time_zone = "UTC"\n[assignments.00]\ndue = "{DUE}"\n[assignments.01]\ndue = "{DUE}"\n'
EDITS = {"late_percent": (0, 20), "late_percent_per_day": (0, 10), "groups": (False, True), "drop_lowest": (0, 1)}


def class_list(names):
    """Return a class list of the learners with these names, each of which starts with a username."""
    rows = [f"{name},{user(name)},{'Pair' if user(name) in PARTNER else ''}" for name in names]
    return "\n".join(["learner,username,group", *rows])


def user(name):
    return name.split()[0]


NAMES = {name: f"{name} Old" for name in LEARNERS}
CLASS = class_list(NAMES.values())


class File(NamedTuple):
    learner: str
    lesson: str
    quality: str
    hours_late: int
    number: int = 0

    @property
    def name(self):
        time = DUE + datetime.timedelta(hours=self.hours_late)
        return f"Lab_{self.learner}_attempt_{time:%Y-%m-%d-%H-%M-%S}_v{self.number}-{NOTEBOOKS[self.lesson]}"

    @property
    def path(self):
        """The path in a download, which has one folder for each of the LMS's assignments."""
        return f"week {self.lesson}/{self.name}"

    @property
    def data(self):
        whole = notebook(NOTEBOOKS[self.lesson], "WRONG_ANSWER" if self.quality == "partly" else "", self.number)
        return whole[: 20 + self.number] if self.quality == "broken" else whole


class Award(NamedTuple):
    """Added points, the files and their points at that time, and the points above which the queue asks."""

    points: float
    seen: set
    earned: float
    limit: float


@dataclasses.dataclass
class Model:
    """The rules of docs/grading.md. A key is a learner and a lesson, and None is an undecided mark."""

    policy: dict
    files: set = dataclasses.field(default_factory=set)
    added: dict = dataclasses.field(default_factory=dict)
    extended: set = dataclasses.field(default_factory=set)
    excused: set = dataclasses.field(default_factory=set)
    listed: dict = dataclasses.field(default_factory=NAMES.copy)
    without_work: set = dataclasses.field(default_factory=set)

    def pairs(self):
        keys = itertools.product([*LEARNERS, NEWCOMER], sorted({file.lesson for file in self.files}))
        return [key for key in keys if key[0] in self.listed or self.work(key) or key in self.without_work]

    def work(self, key):
        authors = {key[0], PARTNER.get(key[0]) if self.policy["groups"] else None}
        return {file for file in self.files if file.learner in authors and file.lesson == key[1]}

    def earned(self, file, key):
        days = math.ceil(file.hours_late / 24) - (key in self.extended)
        penalty = self.policy["late_percent"] + days * self.policy["late_percent_per_day"] if days > 0 else 0
        return POINTS[file.lesson].get(file.quality, 0) * (100 - penalty) / 100

    def best(self, key):
        return round(max((self.earned(file, key) for file in self.work(key)), default=0), 2)

    def add(self, key, points):
        self.added[key] = Award(points, self.work(key), self.best(key), self.best(key))

    def is_doubtful(self, key):
        unseen = self.work(key) - (self.added[key].seen if key in self.added else set())
        return self.best(key) < POINTS[key[1]]["right"] and any(file.quality == "broken" for file in unseen)

    def has_improved(self, key):
        return key in self.added and self.added[key].points and self.best(key) > self.added[key].limit

    def mark(self, key):
        if key in self.excused:
            return "EX"
        if self.is_doubtful(key) or self.has_improved(key):
            return None
        return round(max(0, self.best(key) + self.added.get(key, [0])[0]), 2)

    def marks(self):
        for key, award in self.added.items():
            if self.work(key) <= award.seen and self.best(key) <= award.earned:
                self.added[key] = award._replace(limit=self.best(key))
        marks = {key: self.mark(key) for key in self.pairs()}
        self.without_work = {key for key in marks if not self.work(key)}
        return marks

    def percent(self, marks, learner):
        own = [(mark, POINTS[key[1]]["right"]) for key, mark in marks.items() if key[0] == learner and mark != "EX"]
        if not own or any(mark is None for mark, _ in own):
            return None
        if self.policy["drop_lowest"]:
            return 100 * max(mark / maximum for mark, maximum in own)
        return 100 * sum(mark for mark, _ in own) / sum(maximum for _, maximum in own)


def value(cell):
    return cell if cell == "EX" else float(cell) if cell else None


def marks_in(done):
    cells = {one: done.column(f"lesson {one}") for one in NOTEBOOKS}
    keys = [(learner.name, paper.lesson.name) for learner in done.results.learners for paper in learner.papers]
    return {(user(name), one): value(cells[one][name]) for name, one in keys}


files = st.builds(
    File,
    learner=st.sampled_from(LEARNERS),
    lesson=st.sampled_from(list(NOTEBOOKS)),
    quality=st.sampled_from(["partly", "right", "broken"]),
    hours_late=st.sampled_from([25, -5, 0, 1, 24, 70]),
    number=st.just(0),
)
kills = st.none() | st.integers(0, 16)
has_files = precondition(lambda self: self.model.files)


class Term(RuleBasedStateMachine):
    def __init__(self):
        super().__init__()
        self.directory = tempfile.TemporaryDirectory()
        self.folder = Path(self.directory.name)
        self.out = self.folder / "out"
        self.model = Model({"late_percent": 0, "late_percent_per_day": 10, "groups": False, "drop_lowest": 0})
        self.numbers = itertools.count(1)
        self.places = []
        self.marks = {}
        self.totals = {}

    def teardown(self):
        self.directory.cleanup()

    def grade(self, new=None, *flags, place=None, touched=(), kill=None, listed=""):
        """Run the command, again if it is killed, and compare all its results with the model's."""
        lines = ["learner,lesson,points,due,comment", "ann,,,,moved to section B"]
        decided = set()
        for key in itertools.product([*LEARNERS, NEWCOMER], NOTEBOOKS):
            points = "EX" if key in self.model.excused else self.model.added.get(key, [""])[0]
            due = "1 day" if key in self.model.extended else ""
            if points != "" or due:
                lines.append(f"{NAMES.get(key[0], NEWCOMER)},{key[1]},{points},{due}")
                decided.add(key)
        with crashes.captured(self.out, lambda number: number == kill) as states:
            done = run(self.folder, new or {}, *flags, place=place, changes="\n".join(lines), listed=listed)
        for state in states:
            crashes.restore(state, self.out)
            done = run(self.folder, {}, *flags, place=place)
        marks = marks_in(done)
        assert marks == self.model.marks(), done.printed
        unused = {lesson for _, lesson in decided - marks.keys()} & {lesson for _, lesson in marks}
        assert done.status == bool(None in marks.values() or unused), done.printed
        assert {file.name for file in self.model.files} == {row[2] for row in done.rows("submissions.csv")[1:]}
        for learner, cell in done.column("term percent").items():
            assert value(cell) == pytest.approx(self.model.percent(marks, user(learner)), abs=0.006)
        for learner in done.results.learners:
            page = (self.out / "learners" / f"{learner.name.replace(' ', '_')}.html").read_text("utf-8")
            assert page == pages.learner_page(learner, done.results.seed)
        changed = {key for key in marks.keys() & self.marks.keys() if marks[key] != self.marks[key]}
        assert changed <= set(touched)
        assert changed <= {(user(one.learner), one.assignment) for one in done.results.changes if one.why}
        self.marks = marks
        self.totals = {user(name): value(cell) for name, cell in done.column("term percent").items()}

    @contextlib.contextmanager
    def nothing_falls(self):
        """Assert that no final mark gets lower, and no total either unless another assignment has begun to count."""
        marks = self.marks
        totals = self.totals
        yield
        pairs = [(mark, self.marks[key]) for key, mark in marks.items()]
        if marks.keys() == self.marks.keys():
            pairs += [(total, self.totals[name]) for name, total in totals.items()]
        assert all(new >= old for old, new in pairs if isinstance(old, float) and isinstance(new, float))

    def affected(self, some):
        return [key for key in self.model.pairs() if self.model.work(key) & set(some)]

    @initialize(batch=st.lists(files, min_size=3, max_size=5))
    def start(self, batch):
        self.out.mkdir()
        (self.out / "term.toml").write_text(tomlkit.dumps(self.model.policy) + POLICY)
        run(self.folder, {}, place=None, listed=CLASS)
        self.submit(batch, "zip", kill=None)

    @rule(
        batch=st.lists(files, min_size=1, max_size=3), how=st.sampled_from(["file", "zip", "all", "inbox"]), kill=kills
    )
    def submit(self, batch, how, kill):
        batch = [file._replace(number=next(self.numbers)) for file in batch[: 1 if how == "file" else None]]
        self.model.files |= set(batch)
        contents = {file.path: file.data for file in (sorted(self.model.files) if how == "all" else batch)}
        if how == "file":
            place = batch[0].path
        elif how == "inbox":
            place = "downloads"
            contents = {f"{place}/{name}": data for name, data in contents.items()}
        else:
            place = "submissions.zip"  # Each download overwrites the previous one.
            contents = {place: zipped(contents)}
        self.places.append(place)
        with self.nothing_falls():
            self.grade(contents, place=place, touched=self.affected(batch), kill=kill)

    @rule(who=st.sampled_from(["cyd", NEWCOMER, "ann", "bob"]), leaves=st.booleans())
    def change_the_class_list(self, who, leaves):
        if leaves and who not in PARTNER:
            self.model.listed.pop(who, None)
        else:
            self.model.listed[who] = f"{who} New{next(self.numbers)}"
        before = self.marks
        self.grade(listed=class_list(self.model.listed.values()))
        assert before.items() <= self.marks.items()

    @rule(hours_late=st.sampled_from([70, 25, 0]), lesson=st.sampled_from(list(NOTEBOOKS)))
    def award_what_another_learner_earned(self, hours_late, lesson):
        other = self.folder / f"other-{next(self.numbers)}"
        (other / "out").mkdir(parents=True)
        (other / "out" / "term.toml").write_text(tomlkit.dumps(self.model.policy) + POLICY)
        batch = [File("ann", lesson, "right", hours_late), File("cyd", lesson, "partly", hours_late)]
        changes = f"learner,lesson,mark\ncyd,{lesson}.1,{FIRST_EXERCISE[lesson]}"
        marks = marks_in(run(other, {file.path: file.data for file in batch}, changes=changes))
        assert marks["cyd", lesson] == marks["ann", lesson] == Model(self.model.policy).earned(batch[0], key=None)

    @rule(data=st.data())
    def repeat_a_command(self, data):
        self.grade(place=data.draw(st.sampled_from(self.places)))

    @has_files
    @rule(data=st.data(), points=st.sampled_from([2, -1, 0, "EX", None]), kill=kills)
    def decide(self, data, points, kill):
        key = data.draw(st.sampled_from(self.model.pairs()))
        is_new = points not in (None, "EX", self.model.added.get(key, [None])[0])
        self.model.excused.discard(key)
        if is_new:
            self.model.add(key, points)
        elif points in (None, "EX"):
            self.model.added.pop(key, None)
        if points == "EX":
            self.model.excused.add(key)
        self.grade(touched=[key], kill=kill)

    @has_files
    @rule(data=st.data())
    def extend(self, data):
        key = data.draw(st.sampled_from(self.model.pairs()))
        self.model.extended.add(key)
        with self.nothing_falls():
            self.grade(touched=[key])

    @rule(key=st.sampled_from(list(EDITS)), kill=kills)
    def edit_the_policy(self, key, kill):
        off, on = EDITS[key]
        before = self.affected(self.model.files)
        document = tomlkit.parse((self.out / "term.toml").read_text())
        document[key] = self.model.policy[key] = off if self.model.policy[key] else on
        (self.out / "term.toml").write_text(document.as_string())
        self.grade(touched=[] if key == "drop_lowest" else before + self.affected(self.model.files), kill=kill)

    @has_files
    @rule(data=st.data(), kill=kills)
    def remove(self, data, kill):
        file = data.draw(st.sampled_from(sorted(self.model.files)))
        touched = self.affected([file])
        self.model.files.remove(file)
        self.grade({}, "--remove", file.name, touched=touched, kill=kill)

    @precondition(lambda self: None in self.marks.values())
    @rule(who=st.sampled_from(["all", *LEARNERS]))
    def reconfirm(self, who):
        keys = [key for key in self.model.pairs() if who in ("all", key[0])]
        for key in keys:
            if self.model.has_improved(key) and not self.model.is_doubtful(key):
                self.model.add(key, self.model.added[key].points)
        self.grade({}, "--reconfirm", who, touched=keys)

    @has_files
    @rule(data=st.data())
    def import_twice_with_edits_in_canvas(self, data):
        """Work on a copy of the term, so that the other rules need not know what Canvas has."""
        other = self.folder / f"other-{next(self.numbers)}"
        shutil.copytree(self.out, other / "out")
        learners = {name: (login, "Pair" * (login in PARTNER)) for login, name in self.model.listed.items()}
        lms = model_lms.Canvas(learners, {lesson: points["right"] for lesson, points in POINTS.items()})
        run(other, {}, place=None, listed=lms.download())
        lms.upload(other / "out")
        decided = {key: mark for key, mark in self.marks.items() if mark not in (None, "EX")}
        assert lms.marks == {
            (self.model.listed[who], one): mark for (who, one), mark in decided.items() if who in self.model.listed
        }
        before_download, after_download = (data.draw(st.sampled_from([*lms.marks] or [None])) for _ in range(2))
        if before_download:
            lms.marks[before_download] = 4.44
            run(other, {}, place=None, listed=lms.download())
            lms.marks[after_download] = 1.11
            typed = dict(lms.marks)
            lms.upload(other / "out")
            assert lms.marks == typed

    @has_files
    @rule(data=st.data())
    def grade_the_same_files_in_another_order(self, data):
        shuffled = data.draw(st.permutations(sorted(self.model.files)))
        other = self.folder / f"other-{next(self.numbers)}"
        (other / "out").mkdir(parents=True)
        (other / "out" / "term.toml").write_text(tomlkit.dumps(self.model.policy) + POLICY)
        for start in range(min(3, len(shuffled))):
            archive = zipped({file.path: file.data for file in shuffled[start::3]})
            done = run(other, {"part.zip": archive}, place="part.zip", listed=CLASS)
        assert marks_in(done) == Model(self.model.policy, self.model.files).marks()


class Week(RuleBasedStateMachine):
    """One assignment, in which downloads, grading runs, uploads and edits in the LMS interleave freely."""

    def __init__(self, system):
        super().__init__()
        self.directory = tempfile.TemporaryDirectory()
        self.folder = Path(self.directory.name)
        self.out = self.folder / "out"
        self.out.mkdir()
        (self.out / "term.toml").write_text(f'time_zone = "{model_lms.ZONE}"')
        self.is_moodle = system == "Moodle"
        canvas = model_lms.Canvas({name: (name, "") for name in LEARNERS}, {"00": 5})
        self.lms = model_lms.Moodle(LEARNERS) if self.is_moodle else canvas
        self.numbers = itertools.count(1)
        self.earned = dict.fromkeys(LEARNERS, 3)
        self.remarks = dict.fromkeys(LEARNERS, "")
        self.typed_marks = {}
        self.typed_comments = {}
        self.new_files = {self.lms.submit(name): notebook(FIRST, "WRONG_ANSWER") for name in LEARNERS}
        self.download_and_grade()

    def teardown(self):
        self.directory.cleanup()

    def grade(self, files, *flags, listed=""):
        changes = "\n".join(["learner,lesson,comment", *(f"{name},,{text}" for name, text in self.remarks.items())])
        place = f"download-{next(self.numbers)}" if files else None
        files = {f"{place}/{name}": data for name, data in files.items()}
        return run(self.folder, files, *flags, place=place, listed=listed, changes=changes)

    @rule()
    def download_and_grade(self):
        self.downloaded = {name: self.lms.mark(name) for name in LEARNERS}
        done = self.grade(self.new_files, "--repeat", listed=self.lms.download())
        self.new_files = {}
        self.graded = dict(self.earned)
        self.unchosen = {row.learner for row in done.results.unchosen}
        assert self.unchosen == self.typed_marks.keys(), done.printed

    @rule(name=st.sampled_from(LEARNERS))
    def resubmit(self, name):
        self.new_files[self.lms.submit(name)] = notebook(FIRST, "", next(self.numbers))
        self.earned[name] = 5

    @rule(name=st.sampled_from(LEARNERS), text=st.sampled_from(["", "Use `n < 5`", "-1 for style"]))
    def comment_here(self, name, text):
        self.remarks[name] = text
        self.grade({})

    @rule(name=st.sampled_from(LEARNERS))
    def edit_the_mark_there(self, name):
        self.typed_marks[name] = round(1 + next(self.numbers) / 100, 2)
        self.lms.edit(name, mark=self.typed_marks[name])

    @precondition(lambda self: self.is_moodle)
    @rule(name=st.sampled_from(LEARNERS), appends=st.booleans())
    def comment_there(self, name, appends):
        self.typed_comments[name] = f"Typed remark {next(self.numbers)}."
        self.lms.edit(name, comment=f"{self.lms.grades[name].comment * appends} {self.typed_comments[name]}")

    @precondition(lambda self: self.typed_marks)
    @rule()
    def accept_and_upload(self):
        self.download_and_grade()
        self.grade({}, "--accept", "--repeat", listed=self.lms.download())
        self.typed_marks = {}
        self.lms.upload(self.out)
        assert {name: self.lms.mark(name) for name in LEARNERS} == self.earned
        self.download_and_grade()

    @rule()
    def upload(self):
        for name in LEARNERS:
            # Canvas has no guard, so there a new mark replaces one that was typed after the download.
            if not self.is_moodle and name not in self.unchosen and self.downloaded[name] != self.graded[name]:
                self.typed_marks.pop(name, None)
        self.lms.upload(self.out)
        assert {name: self.lms.mark(name) for name in self.typed_marks} == self.typed_marks
        assert all(text in self.lms.grades[name].comment for name, text in self.typed_comments.items())

    @rule(resubmitter=st.sampled_from(LEARNERS))
    def edit_all_marks_between_download_and_upload(self, resubmitter):
        self.resubmit(resubmitter)
        self.download_and_grade()
        for name in LEARNERS:
            self.edit_the_mark_there(name)
        self.upload()

    @rule()
    def complete_a_pass(self):
        self.download_and_grade()
        self.upload()
        assert {name: self.lms.mark(name) for name in LEARNERS} == self.earned | self.typed_marks
        for name in set(LEARNERS) - {*self.typed_marks, *self.typed_comments} if self.is_moodle else ():
            start = f"{self.remarks[name].replace('`', '')} 00.1 {self.earned[name] - 3}/2".split()
            assert model_lms.displayed(self.lms.grades[name].comment).split()[: len(start)] == start


class Imports:
    """Two assignments and the term total in Canvas, with lists that are fresh, old or absent.

    The instructor imports a file at most once, skips some exports, and types marks at any time.
    """

    COLUMNS = ("00", "01", "term")

    def __init__(self, folder, seed):
        self.folder = folder
        self.out = folder / "out"
        self.random = random.Random(seed)
        self.lms = model_lms.Canvas({name: (name, "") for name in LEARNERS}, {"00": 5, "01": 10, "term": 100})
        self.numbers = itertools.count(1)
        self.added = {}
        self.marks = {}
        self.changed = set()  # The grader's mark has changed since it was last imported.
        self.typed = set()
        self.shown = set()  # A list has shown the typed mark.
        self.imported = {}
        for lesson, name in NOTEBOOKS.items():
            files = {f"{lesson}/{self.lms.submit(one)}": notebook(name, "WRONG_ANSWER") for one in LEARNERS}
            self.grade(files=files, place=lesson, listed=self.lms.download())

    def version(self, column):
        path = self.out / f"canvas_{column}.csv"
        return (path.stat().st_ino, path.stat().st_mtime_ns) if path.exists() else None

    def offered(self):
        tables = [self.lms.read(self.out / f"canvas_{column}.csv") for column in self.COLUMNS]
        return {key: mark for table in tables for key, mark in table.items()}

    def grade(self, *flags, files=None, place=None, listed=""):
        lines = [f"{name},{lesson},{points}" for (name, lesson), points in self.added.items()]
        changes = "\n".join(["learner,lesson,points", *lines])
        done = run(self.folder, files or {}, *flags, place=place, listed=listed, changes=changes)
        marks = {}
        for one in done.results.learners:
            marks |= {(one.name, paper.lesson.name): paper.points for paper in one.papers if paper.is_final}
            if one.percent is not None and done.results.has_totals:
                marks[one.name, "term"] = one.percent
        self.changed |= {key for key, mark in marks.items() if self.marks.get(key) != mark}
        self.marks = marks
        assert self.offered().items() <= marks.items()
        return done

    def change_a_mark(self):
        key = self.random.choice(LEARNERS), self.random.choice(["00", "01"])
        self.added[key] = self.random.choice([0, 1, 2])
        self.grade(*self.random.choice([(), ("--class", str(self.folder / "class.csv"))]))

    def repeat_a_command(self):
        self.grade("--class", str(self.folder / "class.csv"))
        before = set(map(self.version, self.COLUMNS))
        self.grade("--class", str(self.folder / "class.csv"))
        assert set(map(self.version, self.COLUMNS)) - {None} <= before

    def type_a_mark(self):
        key = self.random.choice(LEARNERS), self.random.choice(self.COLUMNS)
        self.lms.marks[key] = round(1 + next(self.numbers) / 100, 2)
        self.typed.add(key)

    def import_some_files(self, share=0.7, is_accepted=False):
        for column in self.COLUMNS:
            if self.imported.get(column) != self.version(column) and self.random.random() < share:
                self.imported[column] = self.version(column)
                rows = self.lms.read(self.out / f"canvas_{column}.csv")
                lost = self.typed & rows.keys()
                assert lost <= self.changed - self.shown
                lowered = {key for key, mark in rows.items() if mark < self.lms.marks.get(key, 0)} - lost
                assert is_accepted or column == "term" or not lowered
                self.typed -= lost
                self.changed -= rows.keys()
                self.lms.marks |= rows

    def pass_a_fresh_list(self):
        self.shown = set(self.typed)
        done = self.grade("--repeat", listed=self.lms.download())
        held = {row.learner for row in done.results.unchosen}
        unchosen = {(row.learner, row.assignment) for row in done.results.differences if row.is_unchosen}
        missing = {key for key, mark in self.marks.items() if (self.lms.marks | self.offered()).get(key) != mark}
        assert unchosen <= missing <= unchosen | {(name, "term") for name in held}

    def accept_and_complete(self):
        self.pass_a_fresh_list()
        self.typed = set()
        self.shown = set()
        self.grade("--accept", "--repeat", listed=self.lms.download())
        self.import_some_files(share=1, is_accepted=True)
        assert self.lms.marks == self.marks


@pytest.mark.parametrize("seeds", [range(5), pytest.param(range(5, 60), marks=pytest.mark.long)], ids=["few", "many"])
def test_a_mark_typed_between_two_imports_survives_and_a_fresh_list_brings_every_missing_mark(seeds, tmp_path):
    for seed in seeds:
        term = Imports(tmp_path / f"seed-{seed}", seed)
        steps = [term.change_a_mark, term.type_a_mark, term.import_some_files, term.repeat_a_command]
        steps += [term.pass_a_fresh_list, term.accept_and_complete]
        for step in term.random.choices(steps, weights=[8, 5, 7, 1, 1.5, 0.5], k=24):
            step()
        term.accept_and_complete()


class Corrections(RuleBasedStateMachine):
    """One assignment, whose tests the instructor corrects before and after marking answers.

    A mark takes points away only if the instructor gave or kept it while the answer earned them, and it waits for
    no other regrade. Each answer has a flaw of its own, which the present tests pass, fail or cannot judge.
    """

    WORTH = (("00.1", 2), ("00.2", 3))
    ANSWERS = tuple(itertools.product(["ann", "bob"], dict(WORTH)))

    def __init__(self):
        super().__init__()
        self.directory = tempfile.TemporaryDirectory()
        self.folder = Path(self.directory.name)
        self.numbers = itertools.count(1)
        self.outcomes = dict(
            zip(self.ANSWERS, [Outcome.FAIL, Outcome.UNKNOWN, Outcome.FAIL, Outcome.PASS], strict=True)
        )
        self.marks = {}
        self.seen = {}  # What each answer earned when its mark was given or kept.
        self.course = "first"
        (self.folder / "out").mkdir()
        (self.folder / "out" / "term.toml").write_text(f"late_percent = 20\n{POLICY}")
        self.grade({File(name, "00", "", hours).name: self.notebook(name) for name, hours in (("ann", 0), ("bob", 1))})

    def teardown(self):
        self.directory.cleanup()

    def notebook(self, name):
        whole = json.loads(notebook(FIRST))
        answers = [cell for cell in whole["cells"] if "exercise" in cell["metadata"]["tags"]]
        for cell, (exercise, _) in zip(answers, self.WORTH, strict=True):
            cell["source"] = "".join(cell["source"]) + f"\nFLAW = '{name} {exercise}'\n"
        return json.dumps(whole).encode()

    def earned(self, answer):
        return dict(self.WORTH)[answer[1]] if self.outcomes[answer] is Outcome.PASS else 0

    @property
    def unseen(self):
        return [one for one, mark in self.marks.items() if self.earned(one) > max(mark, self.seen[one])]

    def judgment(self, exercise, code):
        own = (self.outcomes[name, exercise] for name in PARTNER if f"{name} {exercise}" in str(code.parts))
        return Judgment(Verdict(exercise, next(own, Outcome.PASS), "a summary"))  # The reference has no flaw.

    def grade(self, files, *flags, changes=""):
        with mock.patch.multiple(downloads, _judgment=self.judgment, COURSE=self.course):
            done = run(self.folder, files, *flags, place="" if files else None, changes=changes)
        if "--reconfirm" in flags:
            self.seen |= {one: self.earned(one) for one in self.unseen}
        for learner in done.results.learners:
            own = [one for one in self.ANSWERS if one[0] == learner.name]
            [paper] = learner.papers
            if any(self.outcomes[one] is Outcome.UNKNOWN and one not in self.marks for one in own):
                assert not paper.is_final
                continue
            asked = [question.reason.values["exercise"] for question in paper.questions]
            assert asked == [one[1] for one in own if one in self.unseen], done.printed
            points = sum(self.marks.get(one, self.earned(one)) for one in own) * (0.8 if learner.name == "bob" else 1)
            assert paper.points == pytest.approx(points, abs=0.006)
            is_lost = "no longer has what you saved" in str(paper.open)
            assert bool(done.column()[learner.name]) == (not asked and not is_lost)

    @contextlib.contextmanager
    def review(self):
        with mock.patch.object(downloads, "COURSE", self.course):
            yield Review(self.folder / "out")

    @rule(answer=st.sampled_from(ANSWERS), share=st.sampled_from([0.5, 0, 1, None]), in_review=st.booleans())
    def mark(self, answer, share, in_review):
        """A mark in the review reaches the ledger only with the next run, which may be a regrade."""
        before = self.marks.pop(answer, None)
        if share is not None:
            self.marks[answer] = round(dict(self.WORTH)[answer[1]] * share + (share < 1) * next(self.numbers) / 100, 2)
        if before == self.marks.get(answer):
            return
        self.seen[answer] = self.earned(answer)
        if in_review:
            with self.review() as review:
                review.decide(answer[0], {f"mark-{answer[1]} v1": str(self.marks.get(answer, ""))})
        else:
            lines = [f"{name},{exercise},v1,{mark}" for (name, exercise), mark in self.marks.items()]
            self.grade({}, changes="\n".join(["learner,lesson,version,mark", *lines]))

    @rule(answer=st.sampled_from(ANSWERS))
    def correct_a_test(self, answer):
        self.outcomes[answer] = Outcome.FAIL if self.outcomes[answer] is Outcome.PASS else Outcome.PASS
        self.course = f"version {next(self.numbers)}"
        self.grade({}, "--regrade", "--learner", answer[0])  # Otherwise a marked answer without a verdict stays.

    @rule(answer=st.sampled_from(ANSWERS), in_review=st.booleans())
    def mark_and_then_correct_the_test(self, answer, in_review):
        self.mark(answer, 0.5, in_review)
        self.correct_a_test(answer)

    @rule()
    def regrade_after_an_update(self):
        self.course = f"version {next(self.numbers)}"
        self.grade({}, "--regrade")

    @rule()
    def keep_all(self):
        self.grade({}, "--reconfirm", "all")

    @rule(name=st.sampled_from(["ann", "bob"]))
    def keep_in_the_review(self, name):
        with self.review() as review:
            for answer in [one for one in self.unseen if one[0] == name]:
                review.decide(name, {"choice": "keep-0"})
                self.seen[answer] = self.earned(answer)
        self.grade({})


@pytest.mark.usefixtures("small_course")
@pytest.mark.parametrize("terms", [8, pytest.param(80, marks=pytest.mark.long)])
def test_a_regrade_never_turns_a_mark_into_a_penalty_without_a_question(terms):
    play(Corrections, terms, steps=14)


@pytest.mark.parametrize(
    ("terms", "steps"), [(8, 12), pytest.param(60, 20, marks=[pytest.mark.long, pytest.mark.timeout(3600)])]
)
def test_generated_terms_agree_with_the_model(terms, steps):
    play(Term, terms, steps)


@pytest.mark.parametrize("system", ["Moodle", "Canvas"])
def test_nothing_that_was_typed_in_the_lms_is_replaced_without_a_question(system):
    play(lambda: Week(system), terms=4, steps=14)


def play(machine, terms, steps):
    chosen = settings(
        max_examples=terms,
        stateful_step_count=steps,
        derandomize=True,
        deadline=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(machine, settings=chosen)
