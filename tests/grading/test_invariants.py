"""Play generated terms beside `model_marks`, against models of Canvas and Moodle. These invariants hold throughout:

1. Marks equal the model's function of files, decisions and policy. Extra runs, restarts and exports change nothing.
2. A save changes only the values typed, for the subjects named. Undo restores them.
3. A time for one version changes no other version's points.
4. A new version never lowers a mark, and an identical file changes nothing.
5. Every value in a field is in its version's total, and no comment disappears.
6. Improved work never gains added points, or stays under a mark, without a question. Nor does a blank written
   answer earn 0 without one.
7. After a download, an export and an import, the LMS has every decided mark except the unchosen rows. A second round
   is empty.
8. With a current gradebook, no mark falls and no typed mark changes without a choice on that row.
9. The file's rows are exactly those that the page named. A skipped import loses nothing.

A failure's captured output lists the steps of its term.
"""

import copy
import csv
import itertools
import random
import shutil

import pytest

from labsupport.lessons import catalogue
from labsupport.submissions.reasons import Kind
from tests.grading import downloads, model_lms, resubmitting
from tests.grading.instructors import ASSIGNMENT, InReview, InTable, as_extension
from tests.grading.model_marks import LAST_DAY, Record, answers
from tests.grading.resubmitting import CODE, FULL, LESSONS, POLICY, THIN, Version

NAMES = ("ann", "bob", "cyd")
MAXIMUM = 10
MAX_VERSIONS = 5
SEEDS_IN_CI = 1


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("course")
    resubmitting.release(folder)
    previous = catalogue.extra_checks()
    catalogue.add_instructors_folder(folder)
    yield folder
    catalogue._use(previous)
    downloads._lessons.cache_clear()
    downloads._load_lessons.cache_clear()


def rows_of(path):
    return list(csv.DictReader(path.read_text("utf-8-sig").splitlines())) if path.exists() else []


class Canvas(model_lms.Canvas):
    """Flags a late file, and gives no time."""

    has_times = False

    def __init__(self):
        super().__init__({name: (name, "") for name in NAMES}, {"00": MAXIMUM})

    def hand_in(self, name, day, lesson):
        path = self.submit(name).replace("work", f"{lesson}_quorums")
        return path.replace("_", "_LATE_", 1) if day > LAST_DAY else path

    def download(self):
        return super().download().replace("Lesson 00", ASSIGNMENT)

    def table(self, out):
        rows = [row for row in rows_of(out / f"canvas_{ASSIGNMENT}.csv") if row["Student"] in NAMES]
        return {row["Student"]: float(list(row.values())[-1]) for row in rows}

    def upload(self, out):
        for name, mark in self.table(out).items():
            self.edit(name, mark)


class Moodle(model_lms.Moodle):
    """Gives the time of each learner's latest upload in its worksheet."""

    has_times = True

    def __init__(self):
        super().__init__(NAMES, MAXIMUM)

    def hand_in(self, name, day, lesson):
        if day > self._now.day:
            self._now = self._now.replace(day=day, hour=0)
        return self.submit(name).replace("work", f"{lesson}_quorums")

    def mark(self, name):
        mark = super().mark(name)
        return None if mark is None else round(mark, 2)

    def table(self, out):
        rows = rows_of(out / f"moodle_{ASSIGNMENT}.csv")
        return {NAMES[int(row["Identifier"].split()[1]) - 1]: round(float(row["Grade"]), 2) for row in rows}

    def upload(self, out):
        if (out / f"moodle_{ASSIGNMENT}.csv").exists():
            shutil.copy(out / f"moodle_{ASSIGNMENT}.csv", out.parent / "moodle_00.csv")
            super().upload(out.parent)


class Term:
    """Takes each step both in the product and in the model.

    Attributes:
        typed: The learners whose mark in the LMS was typed there, and not kept.
        gradebooks: The earlier downloads.
    """

    def __init__(self, course, instructor, lms, seed):
        self.course = course
        self.instructor = instructor
        self.lms = lms
        self.random = random.Random(seed)
        self.numbers = itertools.count(1)
        self.records = {name: Record() for name in NAMES}
        self.day = LAST_DAY - 1
        self.typed = set()
        self.gradebooks = []
        instructor.out.mkdir()
        (instructor.out / "term.toml").write_text(POLICY.replace("UTC", model_lms.ZONE))

    def play(self):
        self.change_marked_answer("ann", "wrong")
        self.change_marked_answer("bob", "right")
        counts = {
            self.submit: 4,
            self.resubmit_same_file: 1,
            self.mark_answer: 4,
            self.comment: 2,
            self.enter_time: 1,
            self.extend: 1,
            self.award: 1,
            self.improve_after_award: 1,
            self.clear_queue: 2,
            self.type_in_lms: 2,
            self.deduct_after_import: 1,
            self.export: 2,
            self.export_old_gradebook: 1,
            self.rerun: 1,
        }
        for step in self.random.sample(list(counts), sum(counts.values()), counts=list(counts.values())):
            step(self.random.choices(NAMES, weights=[6, 2, 1])[0])
        for name in NAMES:
            self.clear_queue(name)
        self.round_trip(dict.fromkeys(NAMES, "replace"))

    # -------------------------------------------------------------------------------------------- the marks

    def check(self, *edited):
        """Compare every learner's mark with the model's, and the forms of the learners `edited`."""
        self.papers = self.instructor.papers()
        for name, record in self.records.items():
            record.note_points()
            paper = self.papers[name]
            assert paper.open or not record.must_ask, f"{name}: the queue does not ask; {record}"
            assert record.may_ask or not paper.open, f"{name}: the queue asks without a cause; {record}"
            if record.is_mark_known:
                assert paper.points == pytest.approx(record.mark), f"{name}: {record}"
            for part, lesson in zip(paper.parts, LESSONS, strict=True):
                points = {one.label: one.points for one in (part, *part.others)}
                for version in record.of_lesson(lesson):
                    if not record.lacks_time(version):
                        assert points[record.label(version)] == pytest.approx(record.version_points(version)), version
            comments = " ".join(paper.comments)
            assert comments.count("Remark") == len(record.comments), comments
            assert all(comment in comments for comment in record.comments.values()), comments
        for name in edited:
            self.instructor.check_fields(name, self.records[name])

    def _grade(self, name, versions):
        files = {self.lms.hand_in(name, self.day, one.lesson): one.data(self.course) for one in versions}
        # Moodle's times are in its worksheet, and the first run needs a class list.
        is_listed = self.lms.has_times or not self.gradebooks
        self.instructor.grade(files, gradebook=self._download() if is_listed else "")

    def submit(self, name, is_perfect=False):
        record = self.records[name]
        lessons = LESSONS if is_perfect else self.random.choice([LESSONS[:1], LESSONS[:1], LESSONS[1:], LESSONS])
        if any(len(record.of_lesson(lesson)) == MAX_VERSIONS for lesson in lessons):
            return
        self.day += self.random.random() < 0.5
        upload = []
        for lesson in lessons:
            code = "right" if is_perfect else self.random.choice(list(CODE))
            prose = FULL if is_perfect else self.random.choice(["", "", THIN, FULL])
            upload.append(Version(name, self.day, code, prose, lesson=lesson, number=next(self.numbers) % 60))
        self._upload(name, upload)

    def change_marked_answer(self, name, code):
        """Begin with a credit or a deduction, and another answer that earns as much as the marked one did."""
        first = Version(name, self.day, code)
        self._upload(name, [first])
        answer, _ = answers(first)
        self.instructor.on_answer(name, self.records[name], answer, {"mark": 1})
        self.records[name].marks[answer] = 1
        self.check(name)
        self._upload(name, [first._replace(code=f"{code} too", number=next(self.numbers))])
        self.clear_queue(name)

    def _upload(self, name, upload):
        record = self.records[name]
        print("submit", upload)
        before = self.papers[name].points if self.gradebooks else 0
        self._grade(name, upload)
        record.uploads.append(upload)
        if self.day > LAST_DAY and not self.lms.has_times:
            record.untimed.update(upload)
        self.check(name)
        assert self.papers[name].points >= before

    def resubmit_same_file(self, name):
        if versions := self.records[name].versions:
            version = self.random.choice(versions)
            self.day += 1
            print("submit again on day", self.day, version)
            before = (self.papers[name].points, bool(self.papers[name].open))
            self._grade(name, [version])
            self.check(name)
            assert (self.papers[name].points, bool(self.papers[name].open)) == before

    def rerun(self, name):
        print("run again, and restart")
        self.instructor.grade()
        self.instructor.restart()
        self.check(name)

    # -------------------------------------------------------------------------------------------- the decisions

    def _saved(self, name, before, can_undo=True):
        """Check a save, and sometimes undo it. `before` is a copy of the learner's earlier record."""
        self.check(name)
        if can_undo and self.random.random() < 0.15:
            print("undo")
            self.instructor.undo()
            self.records[name] = before
            self.check(name)

    def _any_answer(self, record):
        return self.random.choice(answers(self.random.choice(record.versions)))

    def mark_answer(self, name, answer=None):
        record = self.records[name]
        if not record.versions:
            return
        # Most marks are for code, because the queue asks for those of the written answers.
        answer = answer or min(self._any_answer(record) for _ in range(2))
        mark = self.random.choice([one for one in (None, 0, 0.5, 1, 1.5, 2) if one != record.marks.get(answer)])
        if mark and answer.is_written:
            mark += 1
        if mark == record.marks.get(answer):
            return
        print("mark", name, answer, mark)
        before = copy.deepcopy(record)
        self.instructor.on_answer(name, record, answer, {"mark": mark})
        record.left.discard(answer)
        _put(record.marks, answer, mark)
        self._saved(name, before)

    def comment(self, name):
        record = self.records[name]
        answer = self._any_answer(record) if record.versions and self.random.random() < 0.8 else None
        is_removed = answer in record.comments and self.random.random() < 0.5
        text = None if is_removed else f"Remark {next(self.numbers)}."
        print("comment", name, answer, text)
        before = copy.deepcopy(record)
        if answer:
            self.instructor.on_answer(name, record, answer, {"comment": text})
        else:
            self.instructor.on_assignment(name, "comment", text)
        _put(record.comments, answer, text)
        self._saved(name, before)

    def enter_time(self, name, upload=None):
        record = self.records[name]
        if not record.uploads:
            return
        upload = upload or self.random.choice(record.uploads)
        day = self.random.choice([one for one in (None, 10, 11, 12, 14) if one != record.days.get(upload[0])])
        print("time", name, upload, day)
        before = copy.deepcopy(record)
        self.instructor.on_upload(name, record, upload, day)
        for version in upload:
            _put(record.days, version, day)
        self._saved(name, before)

    def extend(self, name):
        record = self.records[name]
        days = self.random.choice([one for one in (0, 2, 3) if one != record.extension])
        print("extend", name, days)
        before = copy.deepcopy(record)
        self.instructor.on_assignment(name, "due", as_extension(days))
        record.extension = days
        self._saved(name, before)

    def award(self, name):
        record = self.records[name]
        column, values = self.random.choice([("points", (-1, 0.5, 2)), ("mark", (0, 2.5, 6))])
        value = None if column in record.awards and self.random.random() < 0.5 else self.random.choice(values)
        if column in record.awards and value == record.awards[column].value:
            return
        print("award", name, column, value)
        before = copy.deepcopy(record)
        self.instructor.on_assignment(name, column, value)
        record.award(column, value)
        # A line that is typed again is a new decision, so only the review can undo this one.
        self._saved(name, before, can_undo=isinstance(self.instructor, InReview))

    def improve_after_award(self, name):
        self.clear_queue(name)
        self.award(name)
        self.submit(name, is_perfect=True)
        self.clear_queue(name)

    def _reply(self, name):
        record = self.records[name]
        number, question = self.random.choice(list(enumerate(self.papers[name].questions)))
        keeps = self.random.random() < 0.5
        print("keep" if keeps else "drop", name, question.reason)
        before = copy.deepcopy(record)
        if column := {Kind.STACKED: "points", Kind.FINAL_MARK: "mark"}.get(question.reason.kind):
            self.instructor.reply(name, record, number, column, keeps)
            record.award(column, record.awards[column].value if keeps else None)
        else:
            lesson = question.scope.partition(".")[0]
            [version] = [
                one for one in record.of_lesson(lesson) if record.label(one) == question.reason.values["version"]
            ]
            answer, _ = answers(version)
            mark = record.suggested(answer)
            assert mark is not None, question.reason
            self.instructor.reply(name, record, number, answer, keeps)
            if keeps:
                record.marks[answer] = mark
            else:
                record.left.add(answer)
        self._saved(name, before, can_undo=isinstance(self.instructor, InReview))

    def clear_queue(self, name):
        """Decide until the learner's mark has left the queue."""
        while self.papers[name].open:
            record = self.records[name]
            untimed = [upload for upload in record.uploads if record.lacks_time(upload[0])]
            written = [answers(version)[1] for version in record.versions if version.prose]
            unmarked = [answer for answer in written if answer not in record.marks] + record.unread_blanks()
            if self.papers[name].questions:
                self._reply(name)
            elif untimed and (not unmarked or self.random.random() < 0.5):
                self.enter_time(name, self.random.choice(untimed))
            else:
                assert unmarked, self.papers[name].open
                self.mark_answer(name, self.random.choice(unmarked))

    # -------------------------------------------------------------------------------------------- the exports

    def _download(self):
        self.gradebooks.append(self.lms.download())
        return self.gradebooks[-1]

    def _in_lms(self):
        return {name: self.lms.mark(name) for name in NAMES}

    def _exportable(self):
        """Return the decided marks. Moodle takes none above its maximum."""
        marks = {name: record.mark for name, record in self.records.items() if not self.papers[name].open}
        return {name: mark for name, mark in marks.items() if mark <= MAXIMUM or isinstance(self.lms, Canvas)}

    def _note_exported(self, marks):
        for name, mark in marks.items():
            self.records[name].exported.add(mark)

    def type_in_lms(self, name):
        # Computed marks are multiples of 0.05, so none equals this one.
        mark = round(next(self.numbers) * 0.7 % 9 + 0.03, 2)
        print("type in the LMS", name, mark)
        self.lms.edit(name, mark=mark)
        self.typed.add(name)
        if self.random.random() < 0.7:
            self.clear_queue(name)
            self.export(name)

    def deduct_after_import(self, name):
        self.clear_queue(name)
        self.round_trip(dict.fromkeys(NAMES, "replace"))
        record = self.records[name]
        column = "mark" if "mark" in record.awards else "points"
        value = record.awards[column].value - 0.25 if column in record.awards else -0.25
        if column == "points" or value > 0:
            print("award", name, column, value)
            self.instructor.on_assignment(name, column, value)
            record.award(column, value)
            self.check(name)
        self.round_trip(dict.fromkeys(NAMES, ""))

    def export(self, _):
        options = {name: ["", "replace", "keep"] if name in self.typed else ["", "replace"] for name in NAMES}
        choices = {name: self.random.choice(options[name]) for name in NAMES}
        self.round_trip(choices, imports=self.random.random() < 0.75)

    def round_trip(self, choices, imports=True):
        before = self._in_lms()
        marks = self._exportable()
        print("export", marks, "over", before, choices, "and import" if imports else "and skip the import")
        kept = [name for name in marks if choices[name] == "keep" and marks[name] != before[name]]
        for name in kept if isinstance(self.instructor, InTable) else ():
            self.instructor.on_assignment(name, "mark", before[name])
        named = self.instructor.export(self._download(), choices, is_fresh=True)
        for name in kept:
            self.records[name].award("mark", before[name])
            marks[name] = before[name]
        self._note_exported(marks)
        self.check(*kept)
        self.typed -= {name for name, mark in marks.items() if mark == before[name]}

        def is_allowed(name):
            is_harmless = before[name] is None or (name not in self.typed and marks[name] > before[name])
            return is_harmless or choices[name] == "replace"

        expected = {name: mark for name, mark in marks.items() if mark != before[name] and is_allowed(name)}
        table = self.lms.table(self.instructor.out)
        # A row with an unchanged mark is harmless, and brings a new comment to Moodle.
        assert {name: mark for name, mark in table.items() if mark != before[name]} == expected
        if named or expected:
            assert set(table) - set(kept) == named - set(kept)
        if imports:
            self.lms.upload(self.instructor.out)
            assert self._in_lms() == before | expected
            self.typed -= set(expected)
            print("second round")
            assert not self.instructor.export(self._download(), {}, is_fresh=True)
            assert not self.lms.table(self.instructor.out).items() - self._in_lms().items()
            self.check()

    def export_old_gradebook(self, _):
        """Export against an earlier download. Only Moodle, which skips stale rows, gets the file."""
        number = self.random.randrange(len(self.gradebooks))
        print("export against gradebook", number)
        named = self.instructor.export(self.gradebooks[number], {}, is_fresh=False)
        self._note_exported(self._exportable())
        self.check()
        table = self.lms.table(self.instructor.out)
        assert not named or set(table) == named
        assert table.items() <= self._exportable().items()
        if isinstance(self.lms, Moodle):
            before = self._in_lms()
            self.lms.upload(self.instructor.out)
            assert all(self.lms.mark(name) == before[name] for name in self.typed)


def _put(values, key, value):
    values.pop(key, None)
    if value is not None:
        values[key] = value


@pytest.mark.parametrize("lms", [Canvas, Moodle])
@pytest.mark.parametrize("instructor", [InReview, InTable])
@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=pytest.mark.long if seed >= SEEDS_IN_CI else ()) for seed in range(12)]
)
def test_generated_terms_keep_the_invariants(course, small_course, tmp_path, seed, instructor, lms):
    modules = tuple(one for one in catalogue.lesson_modules() if "_quorums" in one and ".l6" in one)
    played = Term(course, instructor(tmp_path, modules), lms(), f"{seed} {instructor.__name__} {lms.__name__}")
    played.play()
