"""The example programs in a submitted course folder are never taken for a learner's missing answers."""

from labsupport.submissions import linking, projects
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.contents import ParsedNotebook
from tests.support.given import ROOT


def test_only_a_learners_own_file_makes_a_missing_answer_undecided():
    examples = {str(path.relative_to(ROOT)): path.read_text() for path in (ROOT / "lessons/examples").rglob("*.py")}
    names = sorted(set().union(*map(projects.defined, examples.values())))  # An instructor may ask for any of these.
    answers = (Assembled("60.1", code="q = 1"), *(Assembled("60.2", missing="none", takes=(name,)) for name in names))
    work = linking.Work(None, "lessons/60_quiz.ipynb", ParsedNotebook("60_quiz.ipynb", "", "60", (), answers))

    def undecided(files):
        return [one.takes[0] for one in linking._accounted(work, [work], files, ()) if one.review]

    assert undecided(examples) == []
    assert undecided({f"{path[:-3]}_mine.py": text for path, text in examples.items()}) == names
