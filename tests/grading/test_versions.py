"""A mark belongs to an answer, and a comment stays until the instructor deletes it."""

import itertools
import re
import shutil

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import instructor
from labsupport.instructor.grading.intake.changes_table import ChangesTable
from labsupport.instructor.grading.policy.rules import Policy
from labsupport.instructor.grading.review import groups, items
from labsupport.lessons import catalogue
from labsupport.submissions.reasons import Kind, kind_of
from tests.grading import downloads, resubmitting
from tests.grading.resubmitting import CODE, FULL, POLICY, THIN, Version
from tests.grading.review.serving import Review, fields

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
        assert all(name in form for name in typed if name.startswith(("mark-", "submitted-"))), sorted(form)
        review.post("mark", form | typed)
        return self.grade()[learner]


@pytest.fixture
def term(course, tmp_path, small_course):
    return Term(tmp_path, course)


def beside_blanks(paper):
    """Return the reasons in the queue, except those about the written questions that a version leaves blank."""
    return [reason for reason in paper.open if kind_of(reason) is not Kind.BLANK]


@pytest.mark.parametrize("first", ["", THIN], ids=["blank", "thin"])
def test_a_mark_for_a_late_written_answer_has_its_penalty(term, first):
    term.grade(Version("ann", 9, prose=first), lines="ann,60.2,,1" if first else "")
    [reason] = beside_blanks(term.grade(Version("ann", 12, prose=FULL))["ann"])
    assert "mark the answer to 60.2 in v2" in reason and f"from {3 if first else 2} to 4" in reason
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
    assert (paper.points, beside_blanks(paper)) == (2, [])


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
        assert (paper.points, beside_blanks(paper), paper.comments) == (4, [], ["60.1: Copied", "61.1: Off by one"])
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
        return [line.partition(":")[0] for line in term.done.results.warnings if "because the latest version" in line]

    first = [Version("better", 9, "wrong"), Version("same", 9), Version("worse", 9), Version("unread", 9, prose=THIN)]
    term.grade(*first, lines="unread,60.2,,1")
    term.grade(
        Version("better", 10), Version("same", 10), Version("worse", 10, "wrong"), Version("unread", 10, prose=FULL)
    )
    assert warned() == ["worse"]
    term.decide({"mark-60.2 v2": "0"}, "unread")
    assert warned() == ["unread", "worse"]


def test_a_penalty_is_not_shown_until_its_time_is_known(term):
    names = ("ann_47_100_60_quorums.ipynb", "ann_LATE_47_200_60_quorums.ipynb")
    for name, version in zip(names, [Version("ann", 9, "wrong"), Version("ann", 12)], strict=True):
        downloads.run(term.folder, {name: version.data(term.course)}, modules=term.modules)
    assert "late, time not entered" in term.review().page("mark", learner="ann", assignment="hw")
    term.decide({"submitted-60 v2": "2020-01-12 09:00"})
    assert "late, −20%</td>" in term.review().page("mark", learner="ann", assignment="hw")


def test_no_version_is_said_to_count_while_a_mark_is_undecided_and_another_answer_is_unread(term):
    worksheet = term.folder / "worksheet.csv"
    header = (
        "Identifier,Full name,Email address,Status,Grade,Maximum Grade,Grade can be changed,"
        "Last modified (submission),Last modified (grade),Feedback comments"
    )
    # Moodle does not call the second version late, so the mark is undecided until the deadline is settled.
    for version in (Version("ann", 9, prose=THIN), Version("ann", 11, prose=FULL)):
        row = f'Participant 11,ann,ann@example.org,Submitted for grading,,10,Yes,"{version.day} January 2020, 9:00",-,'
        worksheet.write_text(f"{header}\n{row}\n")
        files = {"ann_11_assignsubmission_file/60_quorums.ipynb": version.data(term.course)}
        downloads.run(term.folder, files, "--class", str(worksheet), modules=term.modules)
    page = term.review().page("mark", learner="ann", assignment="hw")
    assert "<small>undecided</small>" in page and "<b>Leads so far</b>" in page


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
    assert (paper.comments, beside_blanks(paper)) == (["60.1: On your version of 9 January: Off by one"], [])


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


def test_leaving_a_new_answer_at_its_points_spares_the_earlier_mark_and_its_comment(term):
    term.grade(Version("ann", 9), lines="ann,60.1,,0,,Copied")
    term.grade(Version("ann", 10, "right too"))
    assert term.decide({"choice": "drop-0"}).points == 2
    assert term.review().form("ann", "hw")["mark-60.1"] == "0"
    paper = term.decide({"mark-60.1 v2": "1"})
    assert (paper.points, paper.comments) == (1, ["60.1: On your version of 9 January: Copied"])


def test_an_upload_with_two_lessons_has_one_time(term):
    def upload(prefix, day, code, lessons):
        versions = [Version("ann", day, code, lesson=lesson) for lesson in lessons]
        files = {f"{prefix}_47_{day}{one.lesson}_{one.lesson}_quorums.ipynb": one.data(term.course) for one in versions}
        downloads.run(term.folder, files, modules=term.modules)
        shutil.rmtree(term.folder / "in")

    upload("ann", 9, "wrong", ["60"])
    upload("ann_LATE", 12, "right", ["60", "61"])
    page = term.review().page("mark", learner="ann", assignment="hw")
    assert [name for name in fields(page) if name.startswith("submitted")] == ["submitted-60 v2", "submitted-60 v1"]
    paper = term.decide({"submitted-60 v2": "2020-01-12 09:00"})
    assert (paper.points, beside_blanks(paper), [part.late_percent for part in paper.parts]) == (3.2, [], [20, 20])
    assert not paper.parts[0].others[0].late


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
    term.decide({"mark-60.2 v1": "1", "comment-60.1 v1": "Nearly"})
    main = term.review().page("mark", learner="ann", assignment="hw").partition("<main")[2].partition("</main>")[0]
    text = re.sub("<[^>]*>", "", main)
    assert "Nearly" in text and "v1" not in text and "ersion" not in text


def test_the_table_gets_the_column_version_only_when_a_line_needs_it(tmp_path):
    path = tmp_path / instructor.CHANGES
    path.write_text("learner,lesson,points,late,comment\n")
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1"): {"mark": "1"}}))
    assert "version" not in path.read_text()
    path.write_bytes(ChangesTable(path, Policy()).edited({("ann", "00.1 v2"): {"mark": "2"}}))
    assert path.read_text().splitlines()[-1] == "ann,00.1,,,,2,v2"
    assert ChangesTable(path, Policy()).lines == {("ann", "00.1"): {"mark": "1"}, ("ann", "00.1 v2"): {"mark": "2"}}


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("ann,00.1,final,,,a note", "'final' is not a version"),
        ("ann,00,v1,1,,", "a version applies to one exercise"),
        ("ann,00.1,v1,1,,", "only to a mark or a comment"),
        ("ann,00.1,v1,,,a note\nann,00.1,1,,,another", "already a line for ann and 00.1 v1"),
    ],
)
def test_a_version_that_cannot_be_meant_is_refused(tmp_path, lines, error):
    (tmp_path / instructor.CHANGES).write_text(f"learner,lesson,version,points,mark,comment\n{lines}\n")
    with pytest.raises(LearnerError, match=error):
        instructor.read_changes(tmp_path)
