"""Learners get an instructor's file only if a released text links to it or names it, or the instructor has named it."""

from __future__ import annotations

import dataclasses
import json
import random

import pytest

from labsupport.documents import edition_files, links, pages, shipped
from labsupport.errors import LearnerError
from labsupport.instructor.edition import edition, missing, selection
from labsupport.instructor.edition.shelf import Shelf
from labsupport.lessons import catalogue
from tests.publish.editing import append, text_cell
from tests.publish.test_edits import SOLVED, course  # noqa: F401
from tests.support import given

MARKED = b"### BEGIN SOLUTION"


def write(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)


def code_cell(cell_id, source, *tags):
    return text_cell(cell_id, source, *tags) | {"cell_type": "code", "outputs": [], "execution_count": None}


def notebook(*cells):
    return json.dumps({"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 5}).encode()


def added(root, **options):
    """Return the instructor's files that go out."""
    return selection.Selection(root, **options).final().keys() - shipped.listed() - set(edition_files.TOP_FILES)


def report(root):
    chosen = selection.Selection(root)
    return list(selection.report(chosen.shelf, chosen.final()))


@pytest.fixture(scope="module")
def whole_course(tmp_path_factory):
    return given.copy_course(tmp_path_factory.mktemp("selection") / "course", "tests/")


def test_an_untouched_course_has_all_of_its_files_and_nothing_to_report(whole_course):
    files = selection.Selection(whole_course).final()
    assert files.keys() == {*shipped.listed(), *edition_files.TOP_FILES}
    assert report(whole_course) == []
    pages_as_given = {name: edition_files.for_learners(name, data) for name, data in files.items()}
    assert list(missing.warnings(selection.shelf_of(whole_course), pages_as_given)) == []


def test_no_name_in_the_courses_own_text_brings_a_file(whole_course):
    """An instructor who rehearses the lessons has files with the very names that their code and their pages use."""
    names = {"raft.py", "worker.py", "greeter_pb2.py", "settings.py", "weather.proto", "grades.csv", "term.toml"}
    names |= {"class.csv", "report.html", "shop.sqlite", "test_ring.py", "Untitled.ipynb", "redis.py", "notes.md"}
    folders = {name.rpartition("/")[0] for name in shipped.listed()}
    planted = {f"{folder}/{name}" for folder in folders for name in names} - shipped.listed()
    planted |= {"lessons/lab_checks/l51_shipping/shipping.py"}  # An example in the manual names this check.
    try:
        write(whole_course, dict.fromkeys(planted, b"SECRET = 1"))
        assert added(whole_course) == set()
        assert len(report(whole_course)) < 25
    finally:
        for name in planted:
            (whole_course / name).unlink()


FOLDERS = ("lessons", "lessons/data", "lessons/images", "lessons/tour", "docs", "docs/exam", "labsupport/x")
FOLDERS += (".devcontainer", "lessons/lab_checks/l50_x", "solutions")
STEMS = ("marks", "Final exam", "clé (1)", "a&b", "key", "week_1", "Ada_7_assignsubmission_file")
SUFFIXES = (".md", ".csv", ".py", ".ipynb", ".png", ".zip", ".html", ".docx", "")


def reference_to(name, generator):
    """Return a cell of the lesson that refers to a file, in one of the ways in which people do."""
    path = name.removeprefix("lessons/") if name.startswith("lessons/") else f"../{name}"
    quoted = path.replace("&", "&amp;")
    cell_id = f"ours-{generator.randrange(10**9)}"
    links = [f"[a](<{path}>)", f"![]({path.replace(' ', '%20')})", f"[a]: <{path}>", f'<a href="{quoted}">a</a>']
    if generator.random() < 0.6:
        return text_cell(cell_id, generator.choice(links))
    return code_cell(cell_id, f"data = open({path!r}).read()")


@pytest.mark.parametrize("seed", range(12))
def test_a_file_of_any_name_and_content_goes_out_only_if_it_is_linked_or_named(course, seed):  # noqa: F811
    generator = random.Random(seed)
    names = {
        "/".join([generator.choice(FOLDERS), generator.choice(STEMS) + generator.choice(SUFFIXES)]) for _ in range(60)
    }
    names = sorted(names)
    packed = [name for name in names if not name.startswith("solutions/")]
    wanted = generator.sample([name for name in packed if name.removeprefix("lessons/") not in solved_twins(names)], 9)
    linked, listed, included = wanted[:3], wanted[3:6], wanted[6:]
    for name in names:
        # A file that stays out brings nothing, whatever it links to.
        contents = [b"", b"1"]
        if name not in wanted:
            contents += [generator.randbytes(50), MARKED, f"[a](../{generator.choice(packed)})".encode()]
        is_solved = name.startswith("solutions/") and name.endswith(".ipynb")
        write(course, {name: notebook(text_cell("a", "Draft")) if is_solved else generator.choice(contents)})
    for name in linked:
        append(course / SOLVED, reference_to(name, generator))
    for name in generator.sample(sorted(set(packed) - set(wanted)), 5):
        withheld = reference_to(name, generator)
        if generator.random() < 0.5:
            withheld["metadata"]["tags"] = ["instructor-only"]
        else:
            withheld["source"] = f"### BEGIN SOLUTION\n{withheld['source']}\n### END SOLUTION"
        append(course / SOLVED, withheld)
    (course / selection.LIST).write_text("\r\n".join(["# For all outputs", *listed, ""]), "utf-8-sig")

    assert added(course, included=included) == set(wanted)
    assert added(course) == {*linked, *listed}
    assert added(course, withheld=["lessons/00_start_here.ipynb"]) == set(listed)


def solved_twins(names):
    """Return the notebooks in lessons/ that ``release`` would replace with their namesakes in solutions/."""
    return {name.removeprefix("solutions/") for name in names if name.startswith("solutions/")}


@pytest.mark.parametrize(
    "source, needed, not_needed",
    [
        ("import tools as key", ["tools.py"], ["key.py"]),
        ("from kit import (\n    data,\n)", ["kit/__init__.py", "kit/data.py"], ["kit/key.py"]),
        ('Path("data") / "a.csv"', ["data/a.csv"], ["data/key.csv"]),
        ('Path("data") / "2026" / "a.csv"', ["data/2026/a.csv"], ["data/2025/a.csv"]),
        ('protoc.main(["protoc", "-Iidl", "ledger.proto"])', ["idl/ledger.proto"], ["idl/key.proto"]),
        ("!python client.py --port 1", ["client.py"], ["python"]),
        ('run([sys.executable, "client.py"])', ["client.py"], ["other/client.py"]),
        ("# open('key.txt')\nprint('see key.txt too')", [], ["key.txt"]),
        ("glob('data/*.csv'), f'data/run-{n}.csv', os.listdir('data')", [], ["data/run-1.csv"]),
        ("plt.savefig('plot.png')\nImage('plot.png')", [], ["plot.png"]),
        ("%%writefile ours.py\nimport ours", [], ["ours.py"]),
        ("### BEGIN SOLUTION\nopen('out.json', 'w')\n### END SOLUTION\nopen('out.json')", [], ["out.json"]),
        ("import raft, ledger_pb2", [], ["raft.py", "ledger_pb2.py"]),
        ("open('../solutions/key.txt'), open('../marks.csv')", [], ["../solutions/key.txt", "../marks.csv"]),
    ],
)
def test_code_brings_the_inputs_that_it_names_in_full(course, source, needed, not_needed):  # noqa: F811
    write(course / "lessons", dict.fromkeys([*needed, *not_needed], b""))
    append(course / SOLVED, code_cell("ours", source))
    assert added(course) == {f"lessons/{name}" for name in needed}


def test_references_are_followed_from_file_to_file(course):  # noqa: F811
    chain = {
        "docs/syllabus.md": b"![](../lessons/images/a.svg) [](../lessons/kit/__init__.py) and `../docs/key.pdf`",
        "lessons/images/a.svg": b'<image href="b.png"/>',
        "lessons/images/b.png": b"",
        "lessons/kit/__init__.py": b"from . import data",
        "lessons/kit/data.py": b"open('a.proto')\nopen('log.txt', 'a')",
        "lessons/idl/a.proto": b'import "b.proto";',
        "lessons/idl/b.proto": b"",
    }
    write(course, chain | {"docs/key.pdf": b"", "lessons/log.txt": b"", "README.md": b"<a href='docs/syllabus.md'>"})
    assert added(course) == chain.keys()


def test_a_forks_module_goes_out_if_the_package_imports_it(course):  # noqa: F811
    ours = {"labsupport/services/web.py": b"open('pages.json')", "labsupport/services/pages.json": b""}
    write(course, ours | {"labsupport/services/scratch.py": b"", "labsupport/services/grades.csv": b""})
    write(course, {"labsupport/services/nats.py": b"from labsupport.services import web\nopen('grades.csv')"})
    write(course, {"labsupport/lessons/l04_nats/lesson.py": b"Path(__file__).with_name('cases.json')"})
    write(course, {"labsupport/lessons/l04_nats/cases.json": b""})
    assert added(course) == {*ours, "labsupport/lessons/l04_nats/cases.json"}


@pytest.mark.parametrize(
    "text, names",
    [
        ("![a](our%20cluster.png) ![b](<our ring.png>)", ["our cluster.png", "our ring.png"]),
        ('![a](./our%20cluster.png "Ours (new)") and [b](b.csv#top)', ["our cluster.png", "b.csv"]),
        ("""<img src="our cluster.png" alt="key.png"> <img src='a%20b.png'>""", ["our cluster.png", "a b.png"]),
        ("(see ![a](shot%20(1).png), or key.png) ![](a.png =100x)", ["shot (1).png", "a.png"]),
        ("[a](key.txt%20sample.txt) [b](<key.txt sample.txt>)", ["key.txt sample.txt"] * 2),
        ('[a][1]\r\n\r\n[1]: ../a.pdf "Title"\r\n<A HREF=b.pdf>b</A> [`c`](c.py)', ["../a.pdf", "b.pdf", "c.py"]),
        ("key.txt, <key.txt> and (key.txt) are not links", []),
        ("<!-- [a](key.txt) -->\n`[a](key.txt)`\n```\n[a](key.txt)\n```\n[a](a.txt)", ["a.txt"]),
    ],
)
def test_a_link_names_exactly_its_target(text, names):
    assert links.linked(text) == names


def test_the_report_names_what_learners_may_miss_and_sums_up_the_rest(course):  # noqa: F811
    write(course, dict.fromkeys(["lessons/a.csv", "lessons/run-1.csv", "lessons/plot.png", "docs/slides/1.pdf"], b""))
    write(course, {f"lessons/inbox/{number}/work.py": b"" for number in range(300)})
    append(course / SOLVED, code_cell("ours", "open('a.csv'), glob('run-*.csv'), plt.savefig('plot.png')"))
    append(course / SOLVED, text_cell("more", "[Slides](../docs/slides/)"))
    assert [line.partition(", ")[0] for line in report(course)] == [
        "included your lessons/a.csv",
        "left out lessons/plot.png",
        "left out docs/slides/1.pdf",
        "left out lessons/run-1.csv",
        "left out lessons/inbox/",
        "if learners should get a file that was left out",
    ]


@pytest.mark.parametrize("marked", [MARKED, b"=== BEGIN MARK SCHEME ===", "# BEGIN HIDDEN TESTS".encode("utf-16")])
def test_a_linked_file_with_a_marker_goes_out_only_if_it_is_named(course, marked):  # noqa: F811
    write(course, {"lessons/how.txt": marked, "README.md": b"[How](lessons/how.txt)"})
    with pytest.raises(LearnerError, match=r"how\.txt, which marks a solution"):
        added(course)
    assert added(course, included=["lessons/how.txt"]) == {"lessons/how.txt"}


def test_a_symbolic_link_is_never_followed(course):  # noqa: F811
    write(course, {"marks/a.csv": b"", "README.md": b"[a](lessons/a.csv) [b](lessons/marks/a.csv)"})
    (course / "lessons/a.csv").symlink_to(course / "marks/a.csv")
    (course / "lessons/marks").symlink_to(course / "marks")
    assert added(course) == set()
    assert "left out these symbolic links: lessons/a.csv, lessons/marks" in report(course)


@pytest.mark.parametrize("line", ["lessons/data", "lessons/data/*.csv", "lessons/gone.csv", SOLVED, "../a.csv"])
def test_the_list_names_only_files(course, line):  # noqa: F811
    write(course, {"lessons/data/a.csv": b"", selection.LIST: line.encode()})
    with pytest.raises(LearnerError, match="not one of your files"):
        added(course)


COMPOSED = "docs/caf\u00e9.pdf"
DECOMPOSED = "docs/cafe\u0301.pdf"


def listed_in(folder, data, *names):
    write(folder, dict.fromkeys(names, b"") | {selection.LIST: data})
    return selection.listed(Shelf(folder))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
@pytest.mark.parametrize("name", [COMPOSED, DECOMPOSED])
@pytest.mark.parametrize("line", [COMPOSED, DECOMPOSED, f'"{COMPOSED}"', ".\\docs\\caf\u00e9.pdf"])
def test_the_list_may_come_from_any_computer(tmp_path, encoding, name, line):
    data = f"# Ours\r\n{line}\r\ndocs\\learning.md\r\n".encode(encoding)
    assert listed_in(tmp_path, data, name, "docs/cafe.pdf") == {name}


def test_a_list_in_a_code_page_is_refused_only_for_a_name_that_cannot_be_read(tmp_path):
    assert listed_in(tmp_path, "# Caf\u00e9\ndocs/a.pdf".encode("cp1252"), "docs/a.pdf") == {"docs/a.pdf"}
    with pytest.raises(LearnerError, match="is not in UTF-8"):
        listed_in(tmp_path, COMPOSED.encode("cp1252"), COMPOSED)


def test_of_two_names_that_look_alike_the_list_takes_only_an_exact_one(tmp_path):
    shelf = Shelf(tmp_path)
    shelf.paths = {COMPOSED: [], DECOMPOSED: []}  # Some file systems cannot hold both.
    for name in shelf.paths:
        write(tmp_path, {selection.LIST: name.encode()})
        assert selection.listed(shelf) == {name}
    write(tmp_path, {selection.LIST: f'"{COMPOSED}"'.encode()})
    with pytest.raises(LearnerError, match="fits 2 of your files"):
        selection.listed(shelf)


@pytest.mark.parametrize("ending", ["\n", "\r\n", "\r", " \n"])
@pytest.mark.parametrize("closing", ["<!-- for all -->", "<!-- for all -->\nBegin", ""])
def test_a_passage_for_instructors_stays_out_with_its_links(course, ending, closing):  # noqa: F811
    page = f"Welcome\n<!-- not for learners -->\nSECRET [a](docs/key.pdf)\n{closing}".replace("\n", ending)
    write(course, {"README.md": page.encode(), "docs/key.pdf": b""})
    files = edition.given_out()
    assert files["README.md"].split() == [b"Welcome", *[b"Begin"] * ("Begin" in closing)]
    assert "docs/key.pdf" not in files


def test_a_quoted_marker_starts_no_passage():
    page = b"Write `<!-- not for learners -->` first."
    assert pages.public("a.md", page) == page


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16"])
def test_a_page_that_cannot_be_decoded_is_refused_only_if_it_would_go_out(course, encoding):  # noqa: F811
    write(course, {"docs/syllabus.md": "Übung".encode(encoding)})
    assert added(course) == set()
    with pytest.raises(LearnerError, match=r"docs/syllabus\.md cannot be read"):
        added(course, included=["docs/syllabus.md"])


def test_a_workshop_lacks_what_only_its_missing_pages_link_to(course):  # noqa: F811
    write(course, {"docs/teaching.md": b"[a](plan.pdf)", "docs/learning.md": b"![](../lessons/images/our%20map.png)"})
    write(course, {"docs/plan.pdf": b"", "lessons/images/our map.png": b""})
    assert {"docs/plan.pdf", "lessons/images/our map.png"} < edition.given_out().keys()
    workshop = edition.given_out(withheld=list(map(edition.file_of, catalogue.lessons())))
    assert "lessons/images/our map.png" in workshop and "docs/plan.pdf" not in workshop


def test_a_picture_that_only_the_instructor_generates_goes_out(course):  # noqa: F811
    write(course, {"lessons/plot.png": b"", "lessons/key.pdf": b""})
    append(course / SOLVED, code_cell("draw", "plt.savefig('plot.png')", "instructor-only"))
    append(course / SOLVED, text_cell("show", "![](plot.png)\n<!-- not for learners -->\n[Key](key.pdf)"))
    assert added(course) == {"lessons/plot.png"}


def test_a_forks_lesson_goes_out_with_its_checks_once_it_is_released(course, monkeypatch):  # noqa: F811
    first = catalogue.lessons()[0]
    exercise = dataclasses.replace(first.exercises[0], checked_by="labsupport.lessons.l49_new.checks.ring:Ring")
    lesson = dataclasses.replace(first, notebook="49_new", exercises=(exercise,))
    monkeypatch.setattr(catalogue, "lessons", lambda: (first, lesson))
    monkeypatch.setattr(catalogue, "is_built_in", lambda number: True)
    files = ("__init__.py", "lesson.py", "editions.json", "checks/__init__.py", "checks/ring.py")
    package = {f"labsupport/lessons/l49_new/{name}" for name in files}
    restored = "labsupport/lessons/l00_start_here/editions.json"
    write(course, dict.fromkeys([*package, restored, "labsupport/lessons/l49_new/checks/answer.py"], b""))
    write(course, {"solutions/49_new.ipynb": notebook(), "README.md": b"[New](lessons/49_new.ipynb)"})
    assert added(course) == {*package, restored, "lessons/49_new.ipynb"}
    assert added(course, withheld=["lessons/49_new.ipynb", "lessons/00_start_here.ipynb"]) == {restored}
