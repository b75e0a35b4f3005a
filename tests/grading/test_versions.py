"""A mark belongs to an answer, and a comment stays until the instructor deletes it."""

import itertools
import json
import random
import shutil
import tarfile

import pytest

from labsupport.errors import LearnerError
from labsupport.grading.intake import instructor
from labsupport.grading.intake.changes_table import ChangesTable
from labsupport.grading.policy.rules import Policy
from labsupport.grading.review import groups, items
from labsupport.lessons import catalogue
from tests.grading import downloads, resubmitting
from tests.grading.resubmitting import CODE, FULL, LESSONS, POLICY, THIN, Version
from tests.grading.review.serving import Review, fields
from tests.releases import stored

HEADER = "learner,lesson,version,mark,points,comment\n"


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


class Term:
    """A results folder for the assignment hw, which has both lessons."""

    def __init__(self, folder, course):
        self.folder = folder
        self.course = course
        self.out = folder / "out"
        self.modules = tuple(one for one in catalogue.lesson_modules() if "_quorums" in one and ".l6" in one)
        if not self.out.exists():
            self.out.mkdir(parents=True)
            (self.out / "term.toml").write_text(POLICY)

    def grade(self, *versions, flags=(), lines=None):
        files = {one.name: one.data(self.course) for one in versions}
        changes = "" if lines is None else HEADER + lines
        place = "" if files else None
        self.done = downloads.run(self.folder, files, *flags, place=place, changes=changes, modules=self.modules)
        shutil.rmtree(self.folder / "in", ignore_errors=True)
        return {one.name: one.papers[0] for one in self.done.results.learners}

    def review(self):
        return Review(self.out, self.modules)

    def decide(self, typed, learner="ann"):
        review = self.review()
        form = review.form(learner, "hw")
        assert all(name in form for name in typed if name.startswith("mark-")), sorted(form)
        review.post("mark", form | typed)
        return self.grade()[learner]


@pytest.fixture
def term(course, tmp_path, small_course):
    return Term(tmp_path, course)


@pytest.mark.parametrize("first", ["", THIN], ids=["blank", "thin"])
def test_a_mark_for_a_late_written_answer_has_its_penalty(term, first):
    term.grade(Version("ann", 9, prose=first), lines="ann,60.2,,1" if first else "")
    [reason] = term.grade(Version("ann", 12, prose=FULL))["ann"].open
    assert "version v2 might earn more points, but its answer to 60.2 has no mark" in reason
    page = term.review().page("mark", learner="ann", assignment="hw")
    assert FULL in page and first in page and "2020-01-12 09:00 · late, −20%" in page
    paper = term.decide({"mark-60.2 v2": "3"})
    assert (paper.points, paper.late, paper.open) == (4, True, [])
    assert [row[-1] for row in term.done.rows("submissions.csv")] == ["version", "v1", "v2"]


@pytest.mark.parametrize(("mark", "day", "is_open"), [(2, 11, True), (2, 12, False), (3, 10, False)])
def test_an_unread_answer_is_queued_only_if_it_could_earn_more_after_its_penalty(term, mark, day, is_open):
    term.grade(Version("ann", 9, prose=THIN), Version("ann", day, prose=FULL))
    paper = term.grade(lines=f"ann,60.2,v1,{mark}\nann,hw,,,0,No decision on the assignment marks it")["ann"]
    assert (paper.points, bool(paper.open)) == (2 + mark, is_open)


def test_a_mark_covers_the_same_answer_in_each_version_with_that_versions_penalty(term):
    term.grade(Version("ann", 9, "wrong", FULL), lines="ann,60.2,,3,,Good")
    paper = term.grade(Version("ann", 11, "right", FULL))["ann"]
    assert (paper.points, paper.open, paper.comments) == (4.5, [], ["60.2: Good"])
    assert [name for name in term.review().form("ann", "hw") if "mark-60.2" in name] == ["mark-60.2"]
    assert term.grade(Version("ann", 10, "right", FULL, has_scratch=True))["ann"].open


def test_a_changed_mark_stays_with_its_answer_if_the_version_that_counts_has_its_own_line(term):
    term.grade(Version("ann", 9, prose=THIN), lines="ann,60.2,,1")
    term.grade(Version("ann", 12, prose=FULL))
    assert term.grade(lines="ann,60.2,,1\nann,60.2,v2,3")["ann"].points == 4
    paper = term.grade(lines="ann,60.2,,2.5\nann,60.2,v2,3")["ann"]
    assert (paper.points, paper.late, paper.open) == (4.5, False, [])


@pytest.mark.parametrize("line", ["ann,60.1,,1", "ann,60.1,v1,1"])
def test_credit_for_one_answer_settles_no_other_that_could_not_be_judged(term, monkeypatch, line):
    monkeypatch.setitem(CODE, "unjudged", "def majority(n):\n    return NO_VERDICT")
    term.grade(Version("ann", 9, "wrong"), Version("ann", 10, "unjudged"))
    assert "(v2), another version, might earn more points" in term.grade(lines=line)["ann"].open[0]
    paper = term.decide({"mark-60.1 v2": "2"})
    assert (paper.points, paper.open) == (2, [])


def test_a_label_is_never_used_again(term):
    late = Version("ann", 11, prose=FULL)
    term.grade(Version("ann", 9), late, lines="ann,60.2,v2,3")
    term.grade(flags=["--remove", late.name])
    paper = term.grade(Version("ann", 10, prose=THIN))["ann"]
    assert [row[-1] for row in term.done.rows("submissions.csv")[1:]] == ["v1", "v3"]
    assert paper.points == 2 and paper.open


@pytest.mark.parametrize("label", ["", "v1"])
def test_a_mark_and_a_comment_stay_with_their_answer_if_their_version_is_removed(term, label):
    versions = [Version("ann", day, prose=THIN) for day in (7, 8, 9)]
    lines = f"ann,60.1,{label},1,,Copied\nann,60.2,{label},3\nann,61.1,{label},,,Off by one"
    term.grade(versions[0], Version("ann", 7, "wrong", lesson="61"), lines=lines)
    term.grade(Version("ann", 8, "wrong", lesson="61"))
    term.grade(flags=["--remove", Version("ann", 7, lesson="61").name])
    for old, new in itertools.pairwise(versions):
        term.grade(new)
        paper = term.grade(flags=["--remove", old.name])["ann"]
        assert (paper.points, paper.open, paper.comments) == (4, [], ["60.1: Copied", "61.1: Off by one"])
    assert term.decide({f"mark-60.2 {label}".strip(): "2.5"}).points == 3.5
    term.grade(Version("ann", 10, prose=FULL))
    paper = term.grade(flags=["--remove", versions[-1].name])["ann"]
    assert paper.points == 1 and paper.open


@pytest.mark.parametrize(("label", "removed"), [("v1", 0), ("", 1)])
def test_the_mark_of_a_removed_version_does_not_replace_another_versions_own(term, label, removed):
    versions = [Version("ann", day, prose=THIN) for day in (8, 9)]
    marks = [1, 3] if removed == 0 else [3, 1]
    for version in versions:
        term.grade(version)
    term.grade(lines=f"ann,60.2,{label},{marks[0]}\nann,60.2,v2,{marks[1]}")
    paper = term.grade(flags=["--remove", versions[removed].name])["ann"]
    assert (paper.points, paper.open) == (5, [])


def test_an_unread_optional_answer_is_queued_if_it_could_make_up_for_another_lesson(term):
    (term.out / "term.toml").write_text(f'{POLICY}optional = ["60.2"]')
    term.grade(Version("ann", 9, prose=THIN), lines="ann,60.2,,1")
    assert not term.grade(Version("ann", 11, prose="Too late."))["ann"].open
    assert term.grade(Version("ann", 10, prose=FULL))["ann"].open
    assert term.decide({"mark-60.2 v3": "3"}).points == 5


def test_only_a_resubmission_that_is_decided_to_earn_less_is_warned_about(term):
    def warned():
        return [line.partition(":")[0] for line in term.done.results.warnings if "several notebooks" in line]

    first = [Version("better", 9, "wrong"), Version("same", 9), Version("worse", 9), Version("unread", 9, prose=THIN)]
    term.grade(*first, lines="unread,60.2,,1")
    term.grade(
        Version("better", 10), Version("same", 10), Version("worse", 10, "wrong"), Version("unread", 10, prose=FULL)
    )
    assert warned() == ["worse"]
    term.decide({"mark-60.2 v2": "0"}, "unread")
    assert warned() == ["unread", "worse"]


def test_a_penalty_without_a_time_is_shown_as_the_least_one(term):
    names = ("ann_47_100_60_quorums.ipynb", "ann_LATE_47_200_60_quorums.ipynb")
    for name, version in zip(names, [Version("ann", 9, "wrong"), Version("ann", 12)], strict=True):
        downloads.run(term.folder, {name: version.data(term.course)}, modules=term.modules)
    assert "late, −10% or more" in term.review().page("mark", learner="ann", assignment="hw")
    term.decide({"submitted": "2020-01-12 09:00"})
    assert "late, −20%</td>" in term.review().page("mark", learner="ann", assignment="hw")


def test_no_version_is_said_to_count_while_a_mark_waits_and_another_answer_is_unread(term):
    worksheet = term.folder / "worksheet.csv"
    header = (
        "Identifier,Full name,Email address,Status,Grade,Maximum Grade,Grade can be changed,"
        "Last modified (submission),Last modified (grade),Feedback comments"
    )
    # Moodle does not call the second version late, so the mark waits until the deadline is settled.
    for version in (Version("ann", 9, prose=THIN), Version("ann", 11, prose=FULL)):
        row = f'Participant 11,ann,ann@example.org,Submitted for grading,,10,Yes,"{version.day} January 2020, 9:00",-,'
        worksheet.write_text(f"{header}\n{row}\n")
        files = {"ann_11_assignsubmission_file/60_quorums.ipynb": version.data(term.course)}
        downloads.run(term.folder, files, "--class", str(worksheet), modules=term.modules)
    page = term.review().page("mark", learner="ann", assignment="hw")
    assert "<small>waiting</small>" in page and "<b>Leads so far</b>" in page


def test_the_lines_of_a_submitter_who_turns_out_to_be_another_learner_are_listed_with_their_answers(term):
    term.grade(Version("ann", 8, prose="Mine."), Version("laptop", 9, prose=THIN), lines="laptop,60.2,,1")
    term.grade(Version("laptop", 10, prose=FULL), lines="laptop,60.2,,1\nann,60.2,,2")
    term.decide({"mark-60.2 v2": "3"}, "laptop")
    review = term.review()
    review.decide("laptop", {"author-0": "ann"}, "hw")
    with review.desk.current():
        item = items.Item(review.desk, "ann", "hw")
        listed = {(*key, item.labels_of(key)) for key, line in item.lines.items() if "mark" in line}
    assert listed == {("ann", "60.2", "v1"), ("laptop", "60.2", "v2"), ("laptop", "60.2 v2", "v3")}
    assert item.paper.points == 5


def test_a_line_for_a_version_that_does_not_exist_yet_marks_nothing(term):
    term.grade(Version("ann", 9), lines="ann,60.2,v2,3,,Too early")
    assert term.done.status == 1 and "had no v2 when that was written" in term.done.printed
    paper = term.grade(Version("ann", 10, prose=THIN))["ann"]
    assert (paper.points, paper.comments, bool(paper.open)) == (2, [], True)
    assert term.review().form("ann", "hw")["mark-60.2 v2"] == ""
    assert term.decide({"mark-60.2 v2": "3"}).points == 5 and term.done.status == 0


@pytest.mark.parametrize("how", ["table", "review"])
def test_a_corrected_comment_stays_with_its_version(term, how):
    term.grade(Version("ann", 9, "wrong"), lines="ann,60.1,,,,Of by one")
    term.grade(Version("ann", 11))
    if how == "table":
        paper = term.grade(lines="ann,60.1,,,,Off by one")["ann"]
    else:
        paper = term.decide({"comment-60.1": "Off by one"})
    assert (paper.comments, paper.open) == (["60.1: On your version of 9 January: Off by one"], [])


@pytest.mark.parametrize("line", ["ann,hw,,,,{}", "ann,hw,,,0,{}"], ids=["comment", "confirmation"])
def test_a_kept_comment_settles_no_new_work_even_if_it_is_corrected(term, line):
    term.grade(Version("ann", 9, "wrong"), lines=line.format("See me"))
    damaged = Version("ann", 11)
    files = {damaged.name: damaged.data(term.course)[:-200]}
    assert downloads.run(term.folder, files, modules=term.modules).results.open
    paper = term.grade(lines=line.format("Please see me"))["ann"]
    assert paper.open and paper.comments == ["Please see me"]
    paper = term.decide({"comment": "Do see me"})
    assert paper.open and paper.comments == ["Do see me"]
    assert not term.decide({"confirmed": "on"}).open


def test_dropping_a_mark_spares_its_comment(term):
    term.grade(Version("ann", 9), lines="ann,60.1,,0,,Copied")
    term.grade(Version("ann", 10, "right too"))
    assert term.decide({"earlier-0": "drop"}).points == 2
    paper = term.decide({"mark-60.1": "1"})
    assert (paper.points, paper.comments) == (1, ["60.1: Copied"])


def test_a_group_has_the_answers_that_could_win_and_a_comment_marks_none(term):
    versions = [Version(name, 9, prose=THIN) for name in ("ann", "bob", "cyd")]
    term.grade(*versions, lines="ann,60.2,,1\nbob,60.2,,3\ncyd,60.2,,,,Why?")
    term.grade(Version("ann", 11, prose=FULL), Version("bob", 11, prose=FULL))
    review = term.review()
    with review.desk.current():
        [group] = groups.of_exercise(review.desk, "hw", "60.2")
    assert [one.name for one in group.answers] == ["ann v1", "ann v2", "bob v1", "cyd"]
    assert group.decided == 2 and [one.name for one in group.answers if one.is_pending] == ["ann v2", "cyd"]
    page = review.page("exercise", assignment="hw", exercise="60.2", learner="ann v2")
    review.post("exercise", fields(page) | {"mark": "3"})
    assert {name: paper.points for name, paper in term.grade().items()} == {"ann": 4.5, "bob": 5, "cyd": 2}


def test_the_page_of_a_learner_with_one_version_names_no_version(term):
    term.grade(Version("ann", 9, "wrong", THIN), Version("ann", 9, lesson="61"))
    term.decide({"mark-60.2": "1", "comment-60.1": "Nearly"})
    main = term.review().page("mark", learner="ann", assignment="hw").partition("<main")[2].partition("</main>")[0]
    assert "v1" not in main and "ersion" not in main
    assert "v1" not in (term.out / "changes.csv").read_text()


@pytest.fixture
def released_term(course, tmp_path, small_course):
    """Open the folder that 1.9.0 wrote for this course, with resubmissions of each kind and decisions on them."""
    with tarfile.open(stored.FOLDER / "e7fed467" / "resubmitted_term.tar.xz") as archive:
        for member in archive:
            if content := archive.extractfile(member):
                (tmp_path / member.name).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / member.name).write_bytes(content.read())
    policy = (tmp_path / "results").rename(tmp_path / "out") / "term.toml"
    policy.write_text(policy.read_text().replace('extra = "../course"', ""))  # The fixture has added the course.
    return Term(tmp_path, course)


def test_a_released_term_opens_with_the_same_marks_and_gets_its_comments_back(released_term):
    term = released_term
    exported = json.loads((term.out / "grades.json").read_text())["learners"]
    points = {one["learner"]: one["lessons"][0]["points"] for one in exported}
    table = (term.out / "changes.csv").read_bytes()
    for _ in range(2):
        papers = term.grade()
        assert term.done.points == points and "No mark has changed." in term.done.printed
        kept = [line.partition(":")[0] for line in term.done.results.warnings if "was already exported" in line]
        assert kept == ["ann", "cyd"]
    assert (term.out / "changes.csv").read_bytes() == table
    assert papers["bob"].comments == ["Come to office hours.", "60.1: On your version of 9 January: Off by one."]
    papers = term.grade(flags=["--regrade"])
    assert [name for name, paper in papers.items() if paper.open] == ["ann"]
    assert term.done.points == {name: mark for name, mark in points.items() if name != "ann"} | {"cyd": 3}
    assert term.grade()["ann"].open


def test_a_released_term_takes_a_mark_for_its_unread_answer_and_new_work(released_term):
    term = released_term
    term.grade()
    page = term.review().page("mark", learner="ann", assignment="hw")
    assert "with 1 unmarked" in page and "written · ? of 3" in page
    assert term.decide({"mark-60.2 v2": "3"}).points == 6
    papers = term.grade(Version("cyd", 16, "wrong too"), Version("fay", 10, "right", FULL))
    assert (term.done.points["cyd"], term.done.points["fay"], papers["fay"].comments) == (3, 4.5, ["60.2: Good."])


def test_a_released_terms_comments_settle_only_the_work_that_they_were_written_for(released_term):
    term = released_term
    damaged = [Version(name, 11) for name in ("eve", "hal")]
    files = {one.name: one.data(term.course)[:-300] for one in damaged}
    assert downloads.run(term.folder, files, modules=term.modules).results.open.keys() == {"eve", "hal"}


class Played:
    """Plays a term through the review, beside a model that shares no code with the gradebook.

    Attributes:
        marks, comments: What the instructor has typed, by answer. The assignment's comment has the key None.
    """

    def __init__(self, term, seed):
        self.term = term
        self.random = random.Random(seed)
        self.numbers = itertools.count(1)
        self.versions = []
        self.marks = {}
        self.comments = {}

    @staticmethod
    def answers(version):
        written = (version.prose, version.has_scratch)
        return (f"{version.lesson}.1", version.code), (f"{version.lesson}.2", written)

    def points(self, version, unmarked):
        code, written = self.answers(version)
        limits = [mark for (exercise, own), mark in self.marks.items() if exercise == code[0] and "right" in own]
        earned = min([2, *limits]) if "right" in version.code else 0
        total = self.marks.get(code, earned) + self.marks.get(written, unmarked if any(written[1]) else 0)
        return round(total * (1 - max(0, version.day - 10) / 10), 2)

    def submit(self):
        version = Version(
            "ann",
            day=self.random.choice([8, 9, 10, 11, 12, 15]),
            code=self.random.choice(list(CODE)),
            prose=self.random.choice(["", THIN, THIN, FULL]),
            has_scratch=self.random.random() < 0.2,
            lesson=self.random.choice(LESSONS),
        )
        if self.versions and self.random.random() < 0.3:
            version = self.random.choice(self.versions)._replace(day=version.day)
        if sum(one.lesson == version.lesson for one in self.versions) < 6:
            self.versions.append(version._replace(number=next(self.numbers)))
            paper = self.term.grade(self.versions[-1])["ann"]
            self.check_comments(paper)
            if paper.lapsed:
                self.term.decide({f"earlier-{number}": "keep" for number in range(len(paper.lapsed))})

    def choose(self, review):
        """Return an answer of the model, and the scope of the fields that the page has for its version."""
        version = self.random.choice(self.versions)
        answer = self.random.choice(self.answers(version))
        label = f"v{[one for one in self.versions if one.lesson == version.lesson].index(version) + 1}"
        with review.desk.current():
            shown = items.Item(review.desk, "ann", "hw").answers_to(answer[0])
        [scope] = [one.scope for one in shown if label in [each.label for each in one.versions]]
        return answer, scope

    def decide(self):
        review = self.term.review()
        marks = dict(self.marks)
        comments = dict(self.comments)
        answer, scope = self.choose(review)
        comment = f"Remark {next(self.numbers)}."
        typed = self.random.choice([{"mark": "1"}, {"mark": "1.5"}, {"mark": ""}, {}, {}])
        typed |= self.random.choice([{"comment": comment}, {"comment": comment}, {"comment": ""}, {}])
        for column, text in typed.items():
            values = marks if column == "mark" else comments
            values.pop(answer, None)
            if text:
                values[answer] = float(text) if column == "mark" else text
        form = {f"{column}-{scope}": text for column, text in typed.items()}
        if self.random.random() < 0.2:
            form["comment"] = comments[None] = f"On the whole {next(self.numbers)}."
        if (marks, comments) == (self.marks, self.comments):
            return
        saved = review.decide("ann", form, "hw")
        if self.random.random() < 0.2:
            review.post("undo", {"undo": saved.undo})
        else:
            self.marks = marks
            self.comments = comments
        self.check(review.desk.papers["hw"]["ann"])

    def export(self):
        self.check(self.term.grade(flags=["--accept"])["ann"])

    def check(self, paper):
        self.check_comments(paper)
        best = {}
        for lesson, unmarked in itertools.product(LESSONS, (0, 3)):
            own = [self.points(one, unmarked) for one in self.versions if one.lesson == lesson]
            best[lesson, unmarked] = max(own, default=0)
        # No answer gains points from a mark that was given for another.
        assert paper.points == pytest.approx(sum(best[lesson, 0] for lesson in LESSONS))
        is_unread = any(best[lesson, 3] > best[lesson, 0] for lesson in LESSONS)
        assert bool(set(paper.open) - {paper.held}) == is_unread, paper.open

    def check_comments(self, paper):
        """Assert that no comment has disappeared, and that only one on another answer names its version."""
        counted = []
        for part in (part for part in paper.parts if part.label):
            own = [one for one in self.versions if one.lesson in part.lesson.parts]
            counted += self.answers(own[int(part.label[1:]) - 1])
        shown = [
            text.removeprefix(text[:6] if text[0] == "6" else "")
            for line in paper.comments
            for text in line.split("; ")
        ]
        assert len(shown) == len(self.comments)
        for answer, comment in self.comments.items():
            [text] = [text for text in shown if text.endswith(comment)]
            assert (text == comment) if answer in (None, *counted) else text.startswith("On your version of ")


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed > 2 else ()) for seed in range(40)])
def test_generated_terms_keep_each_comment_and_give_each_mark_to_its_own_answer(term, seed):
    played = Played(term, seed)
    played.submit()
    for step in played.random.choices([played.submit, played.decide, played.export], weights=[3, 5, 1], k=24):
        step()
    played.export()


def test_the_table_gets_the_column_version_only_when_a_line_needs_it(tmp_path):
    path = tmp_path / instructor.CHANGES
    path.write_text(instructor.HEADER)
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1"): {"mark": "1"}}))
    assert "version" not in path.read_text()
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1 v2"): {"mark": "2"}}))
    assert path.read_text().splitlines()[-1] == "ann,00.1,,,,2,v2"
    assert ChangesTable(path, Policy()).lines == {("ann", "00.1"): {"mark": "1"}, ("ann", "00.1 v2"): {"mark": "2"}}


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("ann,00.1,final,,,a note", "'final' is not a version"),
        ("ann,00,v1,,,a note", "a version applies to one exercise"),
        ("ann,00.1,v1,1,,", "only to a mark or a comment"),
        ("ann,00.1,v1,,,a note\nann,00.1,1,,,another", "already a line for ann and 00.1 v1"),
    ],
)
def test_a_version_that_cannot_be_meant_is_refused(tmp_path, lines, error):
    (tmp_path / instructor.CHANGES).write_text(f"learner,lesson,version,points,mark,comment\n{lines}\n")
    with pytest.raises(LearnerError, match=error):
        instructor.read_changes(tmp_path)
