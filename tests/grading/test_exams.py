"""An exam's table is read like a class list, and a ready term's paper has no effect until it has marks."""

import random
import re
import shlex

import pytest

from labsupport import cli
from labsupport.environment import ROOT
from labsupport.errors import LearnerError
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.lessons import catalogue
from labsupport.problems import faulty_programs
from tests.grading.downloads import FIRST, PARTLY, RIGHT_SECOND, SECOND
from tests.grading.review.serving import Review
from tests.problems.programs import lessons_of

pytestmark = pytest.mark.usefixtures("small_course")
EXAM = '[assignments.exam]\nmarks = "exam.csv"\npoints = 40\n'
CLASS = "First name,Last name,id,email\nAna,Müller,1001,am@x.org\nWei,Li,1002,wl@x.org\nLi,Wei,1003,lw@x.org\n"
NAMESAKES = "name,id\nSam Silva,1001\nSam Silva,1002\nLena Lopez,1003\n"
all_terms = pytest.mark.parametrize("weeks", [10, 12, 14])


@pytest.fixture
def exam(grade, tmp_path):
    """Return a function that grades a table, and returns the final marks by ID and the printed text."""

    def run(table, listed=CLASS):
        (tmp_path / "out").mkdir(exist_ok=True)
        (tmp_path / "out" / "exam.csv").write_text(table, "utf-8")
        done = grade(policy=EXAM, listed=listed)
        return {one.id: one.points for one in done.results.learners if not one.open}, done.printed

    return run


@pytest.mark.parametrize(
    "table",
    [
        'learner,mark\n"Müller, Ana",31.5\n"Li, Wei",28\n"Wei, Li",12',
        "First name,Last name,mark\nAna,Müller,31.5\nWei,Li,28\nLi,Wei,12\nAverage,,23.8",
        "Name;Vorname;Punkte\nMUELLER;Ana;31,5\nLi;Wei;28\nWei;Li;12",
        "Student number,Mark (out of 40)\n001001,31.5\n1002.0,28\n1003,12\nTotal,71.5",
        "Name,ID,Mark\nAna M. Müller-Ruiz,1001,31.5\nW. Li,1002,28\nL. Wei,1003,12",
        "Name,ID,Exam\nMuller Ana,3,31.5\nWei Li,1,28\nLi Wei,2,12",
        "Email address,Score\nAM@x.org,31.5\nwl@x.org,28\nlw@x.org,12",
    ],
)
def test_ordinary_tables_give_the_same_marks(exam, table):
    assert exam(table)[0] == {"1001": 31.5, "1002": 28, "1003": 12}


@pytest.mark.parametrize("seed", range(3))
def test_any_class_list_with_a_column_of_marks_is_a_table(exam, seed):
    rng = random.Random(seed)
    people = [(rng.choice(["Sam", "Wei", "Li"]), rng.choice(["Wei", "Li", "Żółć"]), 1000 + n) for n in range(12)]
    marks = {str(number): rng.randint(0, 40) for _, _, number in people}
    header, form = [("first name,surname,id", "{},{},{}"), ("student,id", '"{1}, {0}",{2}')][seed % 2]
    rows = [f"{form.format(*one)},{marks[str(one[2])]}" for one in rng.sample(people, len(people))]
    listed = "name,id\n" + "".join("{} {},{}\n".format(*one) for one in people)
    assert exam("\n".join([f"{header},mark", *rows]), listed)[0] == marks


def test_a_doubtful_row_gives_no_mark_until_it_is_corrected(exam):
    marks, printed = exam("name,id,mark\nSam Silva,,30\nLena Lopez,1001,20\nLena Maria Lopez,,10", NAMESAKES)
    assert marks == {}
    assert "fits several learners" in printed and "with the ID of Sam Silva" in printed
    assert "if this is Lena Lopez" in printed
    assert exam("name,id,mark\nSam Silva,1002,30\nLena Lopez,1003,20", NAMESAKES)[0] == {"1002": 30, "1003": 20}
    assert exam("name,id,mark\nLena Lopez,2003,5\nLena Lopez,1003,20", NAMESAKES)[0] == {"1003": 20}
    with pytest.raises(LearnerError, match="line 3 names no learner"):
        exam("name,id,mark\nSam Silva,1002,30\n,,20", NAMESAKES)


def test_marks_can_be_entered_in_the_review_without_a_table(grade):
    review = Review(grade(policy=EXAM, listed=CLASS).out)
    review.decide("Wei Li", {"mark": "20"}, "exam")
    assert grade().points == grade().points == {"Wei Li": 20}


def test_the_advice_for_another_maximum_in_the_lms_keeps_each_share(exam, grade):
    listed = "Student,ID,SIS Login ID,exam (7)\nPoints Possible,,,100\nann,1,ann,\n"
    assert "To convert the marks instead, pass --scale." in exam("learner,mark\nann,30", listed)[1]
    assert grade(None, "--scale", listed=listed).canvas("canvas_exam.csv") == {"1": "75.00"}


def ready_term(weeks):
    return (ROOT / "docs" / "terms" / f"{weeks}-weeks.toml").read_text("utf-8")


def tables(out):
    """Return the text of each table, without the time of its export."""
    return {path.name: re.sub(r"[\d-]{10}T\d\d:\d\d:\d\d", "", path.read_text("utf-8")) for path in out.glob("*.csv")}


def test_a_ready_terms_paper_changes_nothing_until_it_has_marks(grade):
    first_week = ready_term(10).partition("[assignments.week-02]")[0]
    weeks = first_week.replace('["00", "01"]', '["00"]') + '[assignments.week-02]\nexercises = ["01"]\nweight = 94\n'
    paper = "[assignments.exam]" + ready_term(10).partition("[assignments.exam]")[2]
    before = grade({f"ann/{FIRST}": PARTLY}, policy=weeks)
    files = tables(before.out)
    after = grade(policy=weeks + paper)
    assert (after.status, after.results.problems) == (0, before.results.problems)
    assert tables(after.out) == files
    done = grade({f"ann/{SECOND}": RIGHT_SECOND})
    assert done.column("term percent") == {"ann": "97.6"} and "exam has no marks yet" in done.printed
    (done.out / "exam.csv").write_text("learner,mark\nann,42\n")
    assert grade().column("term percent") == {"ann": "73.8"}


@all_terms
def test_a_ready_term_has_the_command_that_prints_its_paper(weeks, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "term.toml").write_text(ready_term(weeks), "utf-8")
    policy = PolicyFile(tmp_path).policy({lesson.number: lesson for lesson in catalogue.lessons()})
    words = shlex.split(re.search(r"-m labsupport (problems .*)", ready_term(weeks))[1])
    assert cli.main(words) == 0
    paper = (tmp_path / "results" / "exam" / "paper.html").read_text("utf-8")
    assert f"Total: {policy.assignments[-1].points} points" in paper
    taught = "".join(catalogue.solved_notebook(catalogue.lesson(one)).read_text("utf-8") for one in policy.lessons)
    programs = {name for name in faulty_programs.FAMILIES if lessons_of(name) <= set(policy.lessons)}
    assert set(words[-1].split(",")) == programs | set(re.findall(r'practice\(\\"([\w-]+)', taught))
