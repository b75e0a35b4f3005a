"""A term that an earlier release graded by other rules opens with the same marks, comments and undecided learners.

The stored terms use the course of `resubmitting`. In decided_term.tar.xz, which 2.0.0 wrote:

    Ann   has a deduction that caps her second version        Fay    has a mark that waits, because it has fallen
    Bob   has added points that lapsed with a resubmission    José   has a line that was saved in Windows-1252
    Cyd   has a mark that was typed in Canvas, and kept       Hal    has a decision that no run has seen
    Dee   has a mark that waits, because Canvas has another   Ivy    has an unmarked answer
    Eve   has two late versions, each with its own time       Joe    has submitted nothing

In deducted_term.tar.xz, which 3.0.0 wrote, Canvas deducts for late work in hw, and the grader does so in project.
The last export was never imported. Each folder in expected/ has what 3.0.0 itself gave after one further step.

          hw                                              project
    Ann   is on time                                      is in a group with Bob
    Bob   has a mark that Canvas has lowered              is in a group with Ann
    Cyd   has a better attempt, which is late             is in a late group with Dee and Eve
    Dee   is excused                                      submitted for that group
    Eve   has a late mark that Canvas lacks               is in that group
    Fay   has an unmarked answer                          has submitted nothing
    José  has a mark and a comment for a wrong answer     is on time
    Hal   has a mark that was typed in Canvas             is late by an unknown time
    Ivy   has submitted nothing                           is excused
"""

import csv
import json
import shutil
import tarfile
import zipfile

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.results import Status
from labsupport.instructor.grading.review import desk, items
from labsupport.lessons import catalogue
from labsupport.submissions import reader
from tests.grading import crashes, downloads, resubmitting
from tests.grading.resubmitting import FULL, THIN, Version
from tests.grading.review.serving import Review
from tests.releases import stored

POINTS = {
    "Ames, Ann": 3,
    "Cole, Cyd": 3.5,
    "Dunn, Dee": 4,
    "Eng, Eve": 3.6,
    "Fox, Fay": 2,
    "García, José": 2.5,
    "Holt, Hal": 3,
    "Jung, Joe": 0,
}
UNDECIDED = {"Bell, Bob", "Ito, Ivy"}
COMMENTS = {
    "Ames, Ann": ["60.1: Copied from the forum."],
    "Bell, Bob": ["For the bug report."],
    "García, José": ["Bien hecho, José."],
    "Holt, Hal": ["60.1: Off by one."],
    "Ito, Ivy": ["60.1: Neat."],
}
GRADEBOOK = "gradebook-9022.csv"
# These are the deducted term's gradebooks without and with its last export.
NOT_IMPORTED = "gradebook-9018.csv"
IMPORTED = "gradebook-9019.csv"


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


class StoredTerm:
    """An unpacked results folder with the assignment hw."""

    def __init__(self, archive_path, folder, course):
        self.folder = folder
        self.course = course
        self.modules = tuple(one for one in catalogue.lesson_modules() if "_quorums" in one and ".l6" in one)
        with tarfile.open(stored.FOLDER / archive_path) as archive:
            for member in archive:
                if content := archive.extractfile(member):
                    (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
                    (folder / member.name).write_bytes(content.read())
        self.out = (folder / "results").rename(folder / "out")
        policy = self.out / "term.toml"
        policy.write_text(policy.read_text().replace('extra = "../course"', ""))  # The fixture has added the course.

    def grade(self, files=None, flags=(), listed=""):
        place = "" if files else None
        self.done = downloads.run(self.folder, files or {}, *flags, place=place, listed=listed, modules=self.modules)
        shutil.rmtree(self.folder / "in", ignore_errors=True)
        return {one.name: one.papers[0] for one in self.done.results.learners}

    def submit(self, *versions):
        return self.grade({one.name: one.data(self.course) for one in versions})

    def review(self):
        return Review(self.out, self.modules)

    def reviewed(self):
        opened = self.review().desk
        with opened.current():
            return dict(opened.papers["hw"])

    def decide(self, learner, typed):
        review = self.review()
        form = review.form(learner, "hw")
        assert all(name in form for name in typed if name.startswith("mark-")), sorted(form)
        review.post("mark", form | typed)
        return self.grade()[learner]

    def files(self):
        return {path: path.read_bytes() for path in self.out.rglob("*") if path.is_file()}


@pytest.fixture
def released_term(course, tmp_path, small_course):
    """Unpack the folder that 1.9.0 wrote, with resubmissions of each kind and decisions on them."""
    return StoredTerm("e7fed467/resubmitted_term.tar.xz", tmp_path, course)


@pytest.fixture
def unpack(course, tmp_path, small_course, monkeypatch):
    """Return a function that unpacks a term, whose files a review has to read again because the grader has changed."""

    def unpacked(archive_path):
        term = StoredTerm(archive_path, tmp_path, course)
        monkeypatch.setattr(desk, "Pool", downloads.InProcessPool)
        monkeypatch.setattr(reader, "PRISTINE", downloads._lessons(term.modules))
        return term

    return unpacked


@pytest.fixture
def decided_term(unpack):
    """Unpack the folder that 2.0.0 wrote."""
    return unpack("c79442e1/decided_term.tar.xz")


@pytest.fixture
def deducted_term(unpack):
    """Unpack the folder that 3.0.0 wrote."""
    return unpack("0fe0a0b3/deducted_term.tar.xz")


def test_a_released_term_opens_with_the_same_marks_and_gets_its_comments_back(released_term):
    term = released_term
    exported = json.loads((term.out / "grades.json").read_text())["learners"]
    points = {one["learner"]: one["lessons"][0]["points"] for one in exported}
    before = set((term.out / "changes.csv").read_text("utf-8-sig").splitlines()[1:])
    papers = term.grade()
    assert term.done.points == points and "No mark has changed." in term.done.printed
    [kept] = [line for line in term.done.results.warnings if "by other rules" in line]
    assert "ann, hw" in kept and "cyd, hw" in kept
    assert papers["bob"].comments == ["Come to office hours.", "60.1: On your version of 9 January: Off by one."]
    table = (term.out / "changes.csv").read_bytes()
    # Eve's comment had settled a doubt, which now takes a confirmation.
    assert before - set(table.decode().splitlines()) == {"eve,hw,,,Your second file is damaged."}
    assert papers["eve"].change.confirmed and papers["eve"].comments == ["Your second file is damaged."]
    term.grade()
    assert term.done.points == points and "No mark has changed." in term.done.printed
    assert (term.out / "changes.csv").read_bytes() == table


def test_a_released_term_takes_a_mark_for_its_unread_answer_and_new_work(released_term):
    term = released_term
    term.grade()
    assert "written · ? of 3" in term.review().page("mark", learner="ann", assignment="hw")
    assert term.decide("ann", {"mark-60.2 v2": "3", "mark": ""}).points == 6
    papers = term.submit(Version("cyd", 16, "wrong too"), Version("fay", 10, "right", FULL))
    assert (term.done.points["fay"], papers["fay"].comments) == (4.5, ["60.2: Good."])
    assert "cyd" in term.done.points


def test_a_released_terms_comments_settle_only_the_work_that_they_were_written_for(released_term):
    term = released_term
    damaged = [Version(name, 11) for name in ("eve", "hal")]
    term.grade({one.name: one.data(term.course)[:-300] for one in damaged})
    assert term.done.results.open.keys() == {"eve", "hal"}


def assert_as_in_the_release(papers):
    assert {name: paper.points for name, paper in papers.items() if not paper.open} == POINTS
    assert {name for name, paper in papers.items() if paper.open} == UNDECIDED
    assert {name: paper.comments for name, paper in papers.items() if paper.comments} == COMMENTS


@pytest.mark.parametrize("first", [StoredTerm.grade, StoredTerm.reviewed])
def test_a_decided_term_keeps_its_marks_comments_and_undecided_learners(decided_term, first):
    original = (decided_term.out / "changes.csv").read_bytes()
    assert_as_in_the_release(first(decided_term))
    table = (decided_term.out / "changes.csv").read_bytes()
    for again in (StoredTerm.grade, StoredTerm.reviewed):
        assert_as_in_the_release(again(decided_term))
    assert (decided_term.out / "changes.csv").read_bytes() == table != original
    assert not (decided_term.out / "canvas.csv").exists() and list(decided_term.out.glob("backups/*/canvas.csv"))


@pytest.mark.parametrize("first", [StoredTerm.grade, StoredTerm.reviewed])
def test_a_decided_term_survives_an_interruption_at_each_write(decided_term, first):
    with crashes.captured(decided_term.out, lambda number: True) as states:
        first(decided_term)
    assert len(states) > 5
    for state in states:
        crashes.restore(state, decided_term.out)
        papers = first(decided_term)
        assert_as_in_the_release(papers)
        assert papers["Cole, Cyd"].change.final == 3.5


def test_the_waiting_marks_of_a_decided_term_need_a_choice(decided_term):
    gradebook = (decided_term.folder / GRADEBOOK).read_text("cp1252")
    decided_term.grade(flags=["--repeat"], listed=gradebook)
    unchosen = {row.person: row.status for row in decided_term.done.results.differences if row.is_unchosen}
    assert unchosen == {"Dunn, Dee": Status.TYPED, "Fox, Fay": Status.LOWER}
    assert decided_term.done.canvas("canvas_hw.csv") == {"107": "2.50", "108": "3.00"}
    decided_term.review().export(gradebook, {"Dunn, Dee": "keep", "Fox, Fay": "replace"})
    assert decided_term.done.canvas("canvas_hw.csv") == {"106": "2.00", "107": "2.50", "108": "3.00"}
    assert decided_term.grade()["Dunn, Dee"].points == 4.5


def test_a_lapsed_award_is_asked_about_once(decided_term):
    [question] = decided_term.grade()["Bell, Bob"].questions
    assert (question.keep.label, question.drop.label) == ("Keep them: 5 of 5", "Remove them: 4 of 5")
    paper = decided_term.decide("Bell, Bob", {"choice": "drop-0"})
    assert (paper.points, paper.open) == (4, [])


def test_better_work_that_arrives_with_the_first_run_is_not_added_to_a_kept_mark(decided_term):
    better = Version("colecyd", 9, "right", THIN).data(decided_term.course)
    paper = decided_term.grade({"colecyd_103_9100_60_quorums.ipynb": better})["Cole, Cyd"]
    assert paper.questions


def test_a_mark_for_a_lesson_that_was_not_submitted_is_bound_to_no_other_lessons_work(decided_term):
    ledger_path = decided_term.out / "record/ledger.json"
    ledger = json.loads(ledger_path.read_bytes())
    # This is what 2.0.0 stores for such a mark, in an assignment with both lessons.
    ledger["decisions"][json.dumps(["Holt, Hal", "61.2", "the mark 3"])] = ledger["rows"]["Holt, Hal"]["hw"]["work"]
    ledger_path.write_text(json.dumps(ledger))
    policy = decided_term.out / "term.toml"
    policy.write_text(policy.read_text().replace('["60"]', '["60", "61"]'))
    with (decided_term.out / "changes.csv").open("a", encoding="utf-8") as table:
        table.write('"Holt, Hal",61.2,,,,3\n')
    assert decided_term.grade()["Holt, Hal"].points == POINTS["Holt, Hal"] + 3


def test_a_table_in_a_code_page_is_converted_once_with_a_backup(decided_term):
    path = decided_term.out / "changes.csv"
    saved = path.read_text("utf-8-sig").encode("cp1252")
    path.write_bytes(saved)
    for _ in range(2):
        assert_as_in_the_release(decided_term.grade())
    assert "\ufeff" in path.read_text("utf-8") and "García, José" in path.read_text("utf-8")
    assert [one.read_bytes() for one in decided_term.out.glob("backups/*/changes.csv")] == [saved]


def test_a_table_that_no_code_page_spells_as_the_record_does_is_refused_before_any_change(decided_term):
    path = decided_term.out / "changes.csv"
    path.write_bytes(path.read_text("utf-8-sig").encode("mac_roman"))
    before = decided_term.files()
    with pytest.raises(LearnerError, match=r"(?s)changes\.csv is not in UTF-8.*CSV UTF-8"):
        decided_term.grade()
    assert decided_term.files() == before


SENT_FOR_HOMEWORK = ("amesann_101_9002", "garciajose_107_9005")


def tables_in(folder):
    """Return the marks, comments, versions and exported rows in a folder's tables."""
    tables = {}
    for path in [folder / "grades.csv", folder / "submissions.csv", *folder.glob("canvas*.csv")]:
        with path.open(encoding="utf-8-sig", newline="") as file:
            tables[path.name] = list(csv.DictReader(file))
    for row in tables["grades.csv"]:
        row["review"] = bool(row["review"])  # A later release may reword the reason.
        row.pop("note on term percent", None)
    return tables


def assert_as_after(step, term, sent=()):
    """Assert that a term has the tables, the feedback and the queue that its own release gave after a step.

    That release packed the pages of delivered marks again. `sent` has the start of their names.
    """
    expected = term.folder / "expected" / step
    assert tables_in(term.out) == tables_in(expected)
    feedback = {}
    for path in term.out.glob("feedback_*.zip"):
        with zipfile.ZipFile(path) as archive:
            feedback[path.name] = sorted(archive.namelist())
    opened = term.review().desk
    with opened.current():
        queue = [[item.owner.name, item.assignment.name] for item in items.queue(opened)]
    listed = json.loads((expected / "listed.json").read_bytes())
    unsent = {file: [one for one in names if not one.startswith(sent)] for file, names in listed["feedback"].items()}
    assert (queue, feedback) == (listed["queue"], {file: names for file, names in unsent.items() if names})


@pytest.mark.parametrize("first", [StoredTerm.grade, StoredTerm.reviewed])
def test_a_deducted_term_keeps_its_marks_comments_queue_and_last_export(deducted_term, first):
    decisions = (deducted_term.out / "changes.csv").read_bytes()
    first(deducted_term)
    assert_as_after("graded_again", deducted_term)
    deducted_term.grade()
    assert "No mark has changed." in deducted_term.done.printed
    assert_as_after("graded_again", deducted_term)
    assert (deducted_term.out / "changes.csv").read_bytes() == decisions


@pytest.mark.parametrize(
    ("step", "gradebook", "flags", "sent"),
    [
        ("not_imported", NOT_IMPORTED, [], SENT_FOR_HOMEWORK),
        ("repeated", NOT_IMPORTED, ["--repeat"], ()),
        ("imported", IMPORTED, [], ("amesann", "garciajose", "dunndee")),
    ],
)
def test_a_deducted_term_exports_the_rows_that_its_release_would(deducted_term, step, gradebook, flags, sent):
    deducted_term.grade(flags=flags, listed=(deducted_term.folder / gradebook).read_text("utf-8"))
    assert_as_after(step, deducted_term, sent)
    # Canvas's penalty for Bob is not mistaken for a typed mark.
    unchosen = {row.person for row in deducted_term.done.results.differences if row.is_unchosen}
    assert unchosen == {"Cole, Cyd", "Holt, Hal"}


def test_the_review_of_a_deducted_term_exports_the_rows_that_its_release_would(deducted_term):
    gradebook = (deducted_term.folder / NOT_IMPORTED).read_text("utf-8")
    deducted_term.review().export(gradebook, {"Cole, Cyd": "replace", "Holt, Hal": "keep"})
    assert_as_after("chosen", deducted_term, SENT_FOR_HOMEWORK)
