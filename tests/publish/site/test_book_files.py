"""The built book is complete, its links work, and its files contain no solution and no path of the build machine."""

import json
import re
import sys
import zipfile
from urllib.parse import urljoin, urlsplit

import nbformat
import pytest
from bs4 import BeautifulSoup

from labsupport.documents import conversion
from labsupport.environment import ROOT
from labsupport.instructor.api_reference import pages as api_reference
from labsupport.instructor.site import recordings, redaction
from labsupport.instructor.site.book import broken_rafts, download, landing, lesson_page, manual, wording
from labsupport.instructor.site.book.scripts import SharedScripts
from labsupport.lessons import catalogue
from labsupport.lessons.l10_raft.raft import Raft
from labsupport.processes import garbage
from tests.publish.site import links
from tests.support import given

MAX_PAGE_BYTES = 1_000_000
LESSON_PAGES = ["lessons/00_start_here.html", "lessons/10_raft.html"]
LESSON_PAGES += [f"lessons/{lesson.notebook}.html" for lesson in catalogue.TOUR]


@pytest.fixture(scope="module")
def files(site):
    """Return the text of each of the book's text files, by its path in the site."""
    paths = {str(path.relative_to(site.folder)): path for path in site.folder.rglob("*") if path.is_file()}
    return {
        name: path.read_text("utf-8")
        for name, path in paths.items()
        if not name.startswith("lab/") and path.suffix not in (".gif", ".png", ".zip")
    }


@pytest.fixture(scope="module")
def pages(files):
    with garbage.rarely_collected():
        return {name: BeautifulSoup(text, "html.parser") for name, text in files.items() if name.endswith(".html")}


def test_the_book_has_the_lessons_the_glossary_and_the_manual(site, pages):
    stored = [str(path.relative_to(ROOT).with_suffix(".html")) for path in (ROOT / "docs").rglob("*.md")]
    assert set(pages) == {
        "index.html",
        "search.html",
        "lessons/CONCEPTS.html",
        "lessons/SOURCE_DOCUMENT.html",
        "lessons/TOOLS.html",
        "lessons/examples/README.html",
        "lessons/primer.html",
        *LESSON_PAGES,
        *(f"docs/{name.removesuffix('.md')}.html" for name in api_reference.for_website()),
        "docs/teaching/outlines.html",
        *stored,
    }
    assert "WARNING" not in site.build.stderr
    assert "ERROR" not in site.build.stderr


def test_the_sidebar_lists_the_manual_in_order_and_the_outlines_lead_to_the_lessons(pages):
    urls = [link["href"] for link in pages["index.html"].select('.sidebar-tree .toctree-l1 > a[href^="docs/"]')]
    assert urls == [f"docs/{name}.html" for name in manual.ORDER]
    assert pages["docs/teaching/outlines.html"].select('article a[href="../../lessons/10_raft.html"]')


def test_the_sidebar_lists_the_subpages_in_the_order_of_their_index(pages):
    titles = [link.get_text() for link in pages["docs/api.html"].select(".sidebar-tree .current-page .toctree-l2 a")]
    assert titles[:3] == ["Exercises and predictions", "Nodes and messages", "Faults"]
    assert titles[-1] == "The library of lesson 21"


def test_every_page_is_small_with_its_scripts_styles_and_images(site, pages):
    for name, page in pages.items():
        path = site.folder / name
        urls = {element.get("src") or element["href"] for element in page.select("[src], link[rel=stylesheet]")}
        resources = [path.parent / urlsplit(url).path for url in urls if not url.startswith("data:")]
        assert sum(file.stat().st_size for file in [path, *resources]) < MAX_PAGE_BYTES, name


def test_a_second_build_would_run_nothing(site):
    assert recordings.is_recorded(catalogue.lesson("00"), site.cache)
    assert recordings.is_recorded(catalogue.lesson("10"), site.cache)


def test_every_link_within_the_book_has_a_target(site):
    found = links.check(site.folder)
    assert found and [link for link, has_target in found.items() if not has_target] == []


def test_a_dead_link_is_detected(tmp_path):
    live = ["#here", "a.html#here", "a.html?path=a.ipynb&cell=here"]
    dead = ["#gone", "b.html", "/a.html", "a.html?path=b.ipynb", "a.html?path=a.ipynb&cell=gone"]
    (tmp_path / "lab/files").mkdir(parents=True)
    (tmp_path / "lab/files/a.ipynb").write_text('{"cells": [{"id": "here"}]}')
    (tmp_path / "a.html").write_text("".join(f'<a id="here" href="{url}">' for url in live + dead))
    assert links.check(tmp_path) == {f"a.html: {url}": url in live for url in live + dead}


def test_links_to_headings_survive_in_every_convention(pages):
    assert pages[LESSON_PAGES[0]].select('details a[href="#lost-messages-and-liveness"]')
    assert pages["docs/learning.html"].select('a[href="install.html#updating"]')
    assert pages["lessons/CONCEPTS.html"].select('td a[href="10_raft.html"]')


@pytest.mark.parametrize("name", LESSON_PAGES)
def test_a_lesson_links_to_its_notebook_in_the_browser_edition(pages, name):
    notebook = name.removeprefix("lessons/").replace(".html", ".ipynb")
    urls = [urljoin(name, link["href"]) for link in pages[name].select(".book-banner a")]
    assert urls == [f"lab/lab/index.html?path={notebook}", "docs/install.html"]


@pytest.mark.parametrize(("number", "target"), [("00", "../lab/lab/index.html?path=00_"), ("06", "/docs/install.md")])
def test_a_check_links_to_the_browser_edition_only_if_it_runs_there(tmp_path, number, target):
    lesson = catalogue.lesson(number)
    notebook = nbformat.read(given.path(f"lessons/{lesson.notebook}.ipynb"), 4)
    cells = lesson_page.adapt(lesson, notebook, SharedScripts(tmp_path / "static"), browser_edition=True).cells
    first_check = [cell.source for cell in cells].index(lesson.exercises[0].call)
    assert f'href="{target}' in cells[first_check + 1].source


@pytest.mark.long
def test_a_book_without_the_browser_edition_does_not_link_to_it(site, tmp_path):
    lesson = catalogue.lesson("00")
    recorded = [(lesson, recordings.record(lesson, site.cache))]
    scripts = SharedScripts(tmp_path / "static")
    page = nbformat.writes(lesson_page.adapt(*recorded[0], scripts, browser_edition=False))
    assert "on your own machine" in page
    assert "lab/index.html" not in page + landing.page(recorded, [], scripts, browser_edition=False, unpacked="a")


def test_no_page_refers_to_a_resource_on_another_host(files, pages):
    resources = [element for page in pages.values() for element in page.select("[src], link[href]")]
    assert resources
    assert [element for element in resources if urlsplit(element.get("src") or element["href"]).netloc] == []
    assert [name for name, text in files.items() if re.search(r"""(url\(|@import )["']?(https?:)?//""", text)] == []


@pytest.mark.parametrize("number", ["00", "10"])
def test_no_file_contains_a_line_of_a_solution(files, pages, number):
    solved = catalogue.solved_notebook(catalogue.lesson(number)).read_text("utf-8")
    secret = redaction.solution_lines(nbformat.reads(solved, 4), nbformat.reads(conversion.learners_text(solved), 4))
    assert len(secret) >= 4
    # Syntax highlighting splits a line into elements, so search the text of the pages as well as the raw files.
    texts = [*files.values(), *(page.get_text() for page in pages.values())]
    assert [line for line in secret if any(line in text for text in texts)] == []
    assert [name for name in files if name.endswith((".ipynb", ".md")) or "_sources" in name] == []


def test_no_page_of_the_tour_contains_a_line_of_its_solution(site, pages):
    leaks = {}
    for lesson in catalogue.TOUR:
        solved = nbformat.read(catalogue.solved_notebook(lesson), 4)
        secret = redaction.solution_lines(solved, nbformat.read(given.path(f"lessons/{lesson.notebook}.ipynb"), 4))
        in_browser = nbformat.read(site.folder / f"lab/files/{lesson.notebook}.ipynb", 4)
        text = pages[f"lessons/{lesson.notebook}.html"].get_text() + "".join(cell.source for cell in in_browser.cells)
        leaks |= {line: line in text for line in secret}
    assert leaks and not any(leaks.values())


def test_the_search_index_has_the_lessons_but_not_their_solutions(files):
    index = json.loads(files["searchindex.js"].removeprefix("Search.setIndex(").removesuffix(")"))
    assert "current_number" in catalogue.solution_of(catalogue.find("00.2"))
    assert "failed_attempt" in index["terms"]  # The index holds the stems of words.
    assert [term for term in index["terms"] if term.startswith("current_numb")] == []


@pytest.mark.parametrize("name", LESSON_PAGES)
def test_exercises_and_checks_have_no_outputs(pages, name):
    assert pages[name].select(".tag_exercise")
    assert pages[name].select(".tag_check")
    assert pages[name].select(".tag_exercise .cell_output, .tag_check .cell_output") == []
    assert redaction.WITHHELD not in pages[name].get_text()


def test_no_file_contains_a_path_of_the_build_machine(site, files):
    paths = "|".join(re.escape(f"{path}/") for path in (ROOT, sys.prefix, site.folder, site.cache))
    private = re.compile(rf"(?<![\w.])({paths})|\blab-[0-9a-f]{{8}}-\d")
    assert [name for name, text in files.items() if private.search(text)] == []


@pytest.mark.parametrize("number", sorted(wording.REWORDED))
def test_every_reworded_passage_is_still_in_its_lesson(number):
    """If this fails, a lesson's text has changed. Update its entry in book/wording.py."""
    [lesson] = [one for one in (*catalogue.TOUR, *catalogue.lessons()) if one.number == number]
    cells = filter(conversion.is_for_learners, nbformat.read(catalogue.solved_notebook(lesson), 4).cells)
    prose = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
    assert [passage for passage in wording.REWORDED[number] if prose.count(passage) != 1] == []


def test_a_visitor_can_download_the_sites_lessons_without_solutions(site, pages):
    assert pages["index.html"].select(f'a[href="{download.ARCHIVE}"]')
    assert pages["docs/install.html"].select(f'a[href="../{download.ARCHIVE}"]')
    with zipfile.ZipFile(site.folder / download.ARCHIVE) as archive:
        [folder] = {name.partition("/")[0] for name in archive.namelist()}
        names = {name.removeprefix(f"{folder}/") for name in archive.namelist()}
    assert re.fullmatch(rf"{download.FOLDER}-\w{{8}}", folder)
    assert all(f"cd {folder}" in pages[name].get_text() for name in ("index.html", "docs/install.html"))
    assert {"labsupport/__main__.py", "lessons/10_raft.ipynb"} <= names
    assert [name for name in names if name.startswith(("solutions/", "tests/", "lessons/17_"))] == []


def test_the_download_links_to_a_configured_repository(monkeypatch):
    monkeypatch.setenv("GITHUB_SERVER_URL", "https://example.invalid")
    monkeypatch.setenv("GITHUB_REPOSITORY", "school/course")
    assert "(https://example.invalid/school/course)" in download.instructions("", "a")
    monkeypatch.delenv("GITHUB_REPOSITORY")
    assert "clone" not in download.instructions("", "a")


@pytest.mark.parametrize("bug", broken_rafts.BUGS, ids=lambda bug: bug.kind.__name__)
def test_a_run_of_the_landing_page_fails_because_of_its_bug_and_shows_no_answer(bug):
    assert broken_rafts.play(Raft, bug.script).violation is None
    run = broken_rafts.view(bug).run
    assert "n1 applied" in run.sentence
    assert {function.file for function in run.functions} <= {"raft.py", "figure_8.py", "broken_rafts.py"}
    assert not {"on_request_vote", "handle_append_entries"} & {function.name for function in run.functions}
    assert "on_read" not in {function.name for function in run.functions}, "these runs have only writes"


def test_the_page_on_exercises_offers_its_example_checks(files, pages):
    for name in ("example-checks/dedupe.py", "example-checks/l51_shipping/lesson.py"):
        assert pages["docs/writing-an-exercise.html"].select(f'a[href="{name}"]')
        assert files[f"docs/{name}"] == (ROOT / "docs" / name).read_text("utf-8")


def test_the_page_on_teaching_offers_its_term_files(files, pages):
    for name in ("terms/10-weeks.toml", "terms/14-weeks.toml"):
        assert pages["docs/teaching.html"].select(f'a[href="{name}"]')
        assert files[f"docs/{name}"] == (ROOT / "docs" / name).read_text("utf-8")
