"""No file in solutions/ reaches learners by a guess, as an output of the solution, or as a leftover copy."""

import base64

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.edition import questions
from labsupport.instructor.edition.question_files import Names
from labsupport.questions import beside, question
from labsupport.questions.patterns import Patterns
from tests.questions.authoring import NAME, hidden, save, solution, text

ESSAY = text(solution("Ours"), "points-1")


def release(root, cells, files, named=(), again=()):
    """Write `files` and release a notebook. Return the text of each file that learners get."""
    save(root / "solutions" / NAME, cells)
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(content)
    with questions.written(questions.outdated(root, Names(named, again))):
        given = {name: path.read_text() for name, path in beside.listed(root / "lessons").items()}
    stored = question.released(root / "lessons/lab_checks/l60_quiz").questions[0].files
    assert {name: base64.b64decode(data).decode() for name, data in stored.items()}.items() <= given.items()
    return given


@pytest.mark.parametrize(
    ("source", "public", "private"),
    [
        ("import helper as solved", ["helper.py"], "solved.py"),
        ("from kit import (\n    data,\n)", ["kit/__init__.py", "kit/data.py"], "kit/solved.py"),
        ("open('data/a.csv'), glob('data/*.csv')", ["data/a.csv"], "data/exam.csv"),
        ("# open('key.txt')", [], "key.txt"),
        ("plt.savefig('plot.png')", [], "plot.png"),
        ("json.dump(q, open('q.json', 'w'))", [], "q.json"),
    ],
)
def test_only_an_input_that_is_named_in_full_goes_out(tmp_path, source, public, private):
    assert list(release(tmp_path, [source, ESSAY], {f"solutions/{name}": "" for name in (*public, private)})) == public


def test_a_copy_follows_its_source_and_is_withdrawn_once_only_hidden_tests_use_it(tmp_path):
    for value in "12":
        given = release(tmp_path, ["open('data/b.txt')", ESSAY], {"solutions/data/b.txt": value})
        assert given == {"data/b.txt": value}
    load = "def load(name): return open(f'data/{name}.txt').read()"
    assert release(tmp_path, [load, solution("q = '2'"), hidden("assert q == load('b')")], {}) == {}


def test_the_instructors_version_for_learners_is_neither_replaced_nor_removed(tmp_path):
    files = {"solutions/node.py": "solved = 1", "lessons/node.py": "starter = 1"}
    assert release(tmp_path, ["import node", ESSAY], files, named=["lessons/node.py"]) == {"node.py": "starter = 1"}
    assert release(tmp_path, [ESSAY], {}) == {"node.py": "starter = 1"}


def test_a_marked_file_of_any_kind_is_refused(tmp_path):
    with pytest.raises(LearnerError, match="marks a solution"):
        release(tmp_path, ["open('lock.lua')", ESSAY], {"solutions/lock.lua": "-- BEGIN SOLUTION"})


@pytest.mark.parametrize("source", ["open('run-1.csv')", "open(f'run-{1}.csv')", "pass"])
def test_the_only_copy_of_a_file_is_never_removed(tmp_path, source):
    release(tmp_path, ["open('run-1.csv')", ESSAY], {"solutions/run-1.csv": "7"})
    (tmp_path / "solutions/run-1.csv").replace(tmp_path / "lessons/run-1.csv")
    for _ in range(2):
        assert release(tmp_path, [source, ESSAY], {}) == {"run-1.csv": "7"}


def test_the_copy_of_a_renamed_file_is_withdrawn_with_a_notice(tmp_path, capsys):
    release(tmp_path, ["open('data.csv')", ESSAY], {"solutions/data.csv": "7"})
    (tmp_path / "solutions/data.csv").rename(tmp_path / "solutions/exam.csv")
    assert release(tmp_path, [ESSAY], {}) == {}
    assert f"removed {tmp_path / 'lessons/data.csv'}" in capsys.readouterr().out


def handed(root):
    return set(question.released(root / "lessons/lab_checks/l60_quiz").handed)


def hidden_files(root):
    keys = question.released(root / "lessons/lab_checks/l60_quiz").questions[0].hidden_files
    return set(beside.with_keys(keys, root / "solutions"))


def test_a_pattern_or_a_package_brings_only_named_files(tmp_path, capsys):
    public = {"kit/__init__.py", "kit/util.py", "run-1.csv"}
    private = {"kit/oracle.py", "kit/solved.py", "run-hidden.csv"}
    files = {f"lessons/{name}": "" for name in (*public, *private, "run-marks.csv")}
    tests = hidden("from kit import oracle\nassert q == open('run-hidden.csv').read()")
    cells = ["from kit import util\nopen(f'run-{1}.csv')", solution("q = ''"), tests]
    release(tmp_path, cells, files, named=["lessons/run-1.csv"])
    assert handed(tmp_path) == public and hidden_files(tmp_path) == private
    assert "which their code may read: run-marks.csv\n" in capsys.readouterr().out


def test_a_pattern_brings_a_named_file_that_an_earlier_release_has_copied(tmp_path):
    release(tmp_path, ["open('logs/1.log')", ESSAY], {"solutions/logs/1.log": "1", "solutions/logs/2.log": "2"})
    for _ in range(2):
        assert release(tmp_path, ["os.listdir('logs')", ESSAY], {}, named=["lessons/logs/1.log"]) == {"logs/1.log": "1"}
        assert handed(tmp_path) == {"logs/1.log"}


def test_hidden_tests_get_their_own_folder_and_see_the_learners_folder_as_learners_do(tmp_path):
    names = ["lessons/logs/1.log", "lessons/logs/marks.csv", "solutions/logs/notes.txt", "solutions/more/2.log"]
    tests = "assert count('logs') == 1\n" + hidden("assert count('more') == 1")
    cells = ["import os", solution("def count(folder): return len(os.listdir(folder))"), tests]
    release(tmp_path, cells, dict.fromkeys(names, ""), named=names[:1])
    assert handed(tmp_path) == {"logs/1.log"} and hidden_files(tmp_path) == {"more/2.log"}


TREE = ("top.csv", "data/a1.csv", "data/b1.csv", "data/hw/a.log", "data/exam/a.log")


@pytest.mark.parametrize(
    ("source", "reached"),
    [
        ("glob('*.csv')", ["top.csv"]),
        ("os.listdir('./data/')", ["data/a1.csv", "data/b1.csv"]),
        ("Path('data').glob('a*')", ["data/a1.csv"]),
        ("os.path.join('data', 'hw', name)", ["data/hw/a.log"]),
        ("(Path('data') / 'hw').iterdir()", ["data/hw/a.log"]),
        ("D = Path('data')\n(D / 'hw').iterdir()", ["data/a1.csv", "data/b1.csv", "data/hw/a.log"]),
        ("open(f'{HERE}/data/a{n:d}.csv'), 'data/b%d.csv' % n", ["data/a1.csv", "data/b1.csv"]),
        ("glob('data/**/*.log')", ["data/hw/a.log", "data/exam/a.log"]),
        ("os.walk('data')", TREE[1:]),
        ("Path().rglob('*.log')", TREE[3:]),
        ("Path('data').rglob('*.log')", TREE[3:]),
        ("D = Path('data/hw')\nD.rglob('*.log')", ["data/hw/a.log"]),
        ("glob('data/hw' + os.sep + '*.log')", ["data/hw/a.log"]),
        ("open('data/a' + str(n) + '.csv')", ["data/a1.csv"]),
        ("""open(f"data/{row['id']}.csv")""", ["data/a1.csv", "data/b1.csv"]),
        ("""print("Ann's", os.listdir("data/hw"), f"{os.listdir('data/exam')}")""", TREE[3:]),
        ("!wc -l data/hw/*", ["data/hw/a.log"]),
        ("print(f'{n}', f'{a}.{b}', f'{n}a', '[a-z]*', '*' * 9, 'the data', '', '/')", []),
    ],
)
def test_a_pattern_or_a_folders_name_reaches_only_what_it_matches(source, reached):
    assert list(filter(Patterns(source).reach, TREE)) == list(reached)


@pytest.mark.parametrize(
    ("found", "name", "string"),
    [
        ("[name for name in os.listdir() if name.endswith('csv')]", "a.csv", "*.csv"),
        ("[file for one in Path('logs').iterdir() for file in one.iterdir()]", "logs/a/1.log", "logs/*/*.log"),
        ("kit.TABLE", "kit/table.csv", "kit/table.csv"),
    ],
)
def test_the_advice_brings_a_listed_file_for_which_the_code_has_no_string(tmp_path, found, name, string):
    package = "import pathlib\nTABLE = list(pathlib.Path(__file__).parent.glob('t*'))"
    files = {f"lessons/{name}": "", "lessons/kit/__init__.py": package}
    cells = ["import os, kit\nfrom pathlib import Path", solution(f"found = {found}"), "assert len(found) == 1"]
    with pytest.raises(LearnerError, match=r"a given cell needs a string .* even if the file is listed"):
        release(tmp_path, cells, files, named=[f"lessons/{name}"])
    release(tmp_path, [f"FILES = {string!r}", *cells], {}, named=[f"lessons/{name}"])
    assert name in handed(tmp_path)


def test_a_missing_package_gets_advice_about_packages(tmp_path):
    with pytest.raises(LearnerError, match="install the package that provides absent_library"):
        release(tmp_path, ["import absent_library", solution("q = absent_library.Q"), "assert q == 3"], {})


def test_a_file_that_only_the_solution_names_goes_out_once_the_text_mentions_it(tmp_path):
    cells = [solution("import model\nq = model.Q"), "assert q == 3"]
    with pytest.raises(LearnerError, match="If they lack a file"):
        release(tmp_path, cells, {"lessons/model.py": "Q = 3"})
    release(tmp_path, [text("Use `model.py`."), *cells], {})
    assert handed(tmp_path) == {"model.py"}


def test_an_edited_copy_goes_out_only_if_it_is_named(tmp_path):
    release(tmp_path, ["import starter", ESSAY], {"solutions/starter.py": "q = None"})
    with pytest.raises(LearnerError, match="has a namesake"):
        release(tmp_path, ["import starter", ESSAY], {"lessons/starter.py": "q = 3"})
    named = ["lessons/starter.py"]
    assert release(tmp_path, ["import starter", ESSAY], {}, named, again=named) == {"starter.py": "q = 3"}


def test_an_initial_version_that_a_rehearsal_has_overwritten_must_be_named_again(tmp_path):
    cells = ["open('state.txt', 'a')", ESSAY]
    named = ["lessons/state.txt"]
    for _ in range(2):
        assert release(tmp_path, cells, {"lessons/state.txt": "1"}, named) and handed(tmp_path) == {"state.txt"}
    with pytest.raises(LearnerError, match="has changed since the last release"):
        release(tmp_path, cells, {"lessons/state.txt": "2"}, named)
    release(tmp_path, cells, {}, named, again=named)
    assert release(tmp_path, cells, {}, named) == {"state.txt": "2"}


@pytest.mark.parametrize("mention", ["import node", text("Complete [the node](node.py).")], ids=["import", "link"])
@pytest.mark.parametrize("typed", ["solved = 1", "solved = 2"])
def test_a_starter_that_a_rehearsal_has_solved_must_be_named_again(tmp_path, mention, typed):
    named = ["lessons/node.py"]
    release(tmp_path, [mention, ESSAY], {"solutions/node.py": "solved = 1", "lessons/node.py": ""}, named)
    with pytest.raises(LearnerError, match="has changed since the last release"):
        release(tmp_path, [mention, ESSAY], {"lessons/node.py": typed}, named)


def test_data_that_another_notebook_of_the_instructors_generates_goes_out(tmp_path):
    save(tmp_path / "solutions/make_data.ipynb", ["table.to_csv('trace.csv')"])
    assert release(tmp_path, ["open('trace.csv')", ESSAY], {"solutions/trace.csv": "1"}) == {"trace.csv": "1"}


def test_an_answer_that_another_notebook_writes_stays_out(tmp_path):
    save(tmp_path / "solutions/61_ring.ipynb", ["%%writefile ring.py\n" + solution("SIZE = 3"), ESSAY])
    release(tmp_path, ["import ring", ESSAY], {"lessons/ring.py": "SIZE = 3"})
    assert handed(tmp_path) == set()


def test_a_page_brings_its_pictures_and_loses_its_passage_for_instructors(tmp_path):
    page = "![](a.png) [](notes.md)\n<!-- not for learners -->\nSECRET ![](key.png)"
    save(tmp_path / "solutions" / NAME, [text("[Notes](notes.md)"), "open('notes.md')", ESSAY])
    for name, content in {"notes.md": page, "a.png": "", "key.png": ""}.items():
        (tmp_path / "solutions" / name).write_text(content)
    with questions.written(questions.outdated(tmp_path)):
        [essay] = question.released(tmp_path / "lessons/lab_checks/l60_quiz").questions
    assert handed(tmp_path) == {"notes.md", "a.png"}
    assert b"SECRET" not in base64.b64decode(essay.files["notes.md"])
