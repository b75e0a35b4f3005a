"""An instructor and a learner who have only Docker play a short term, with the manual's commands and no network.

podman.py says what this needs, and how to reuse an image.
"""

import contextlib
import csv
import re
import shutil
import subprocess
import zipfile

import nbformat
import pytest
from playwright.sync_api import expect, sync_playwright

from labsupport.environment import container
from labsupport.instructor.edition import edition
from labsupport.lessons import catalogue
from labsupport.workspace.commands import DOCKER_UPDATE_ZIP
from tests.grading.review.serving import request
from tests.packaging import podman
from tests.support import given
from tests.support.browsing import PAUSE_ENDLESS_ANIMATIONS
from tests.support.machine import chromium_program
from tests.support.manual import DOCS, code_lines
from tests.support.waiting import until
from tests.view.in_jupyterlab.conftest import CHROMIUM_OPTIONS, PATIENT, WAIT_MS
from tests.view.in_jupyterlab.jupyter_api import JupyterApi
from tests.view.walk import WINDOW, Learner
from tests.workspace.editions import sources

RUN = "docker compose run --rm lab python3 -m labsupport"
RELEASE = f"{RUN} release --for-learners ../course --lessons tour"
UP = "docker compose up lab"
TOUR_1 = edition.file_of(catalogue.TOUR[0])
NAME = "Quillon Marsh"
ANSWER = """def live_workers(heartbeats, now, timeout):
    return [q7 for q7 in heartbeats if now - heartbeats[q7] <= timeout]"""
CORRECTION = "The instructor has corrected this."
DARK = "body[data-jp-theme-name='JupyterLab Dark']"


@pytest.mark.long
@pytest.mark.timeout(3600)  # Building the image can take ten minutes.
def test_a_term_in_the_container(tmp_path):
    instructor = given.copy_course(tmp_path / "instructor", "tests/")
    learner = tmp_path / "learner" / "course"
    hand_over(tmp_path)
    with podman.engine(instructor) as docker, browser() as new_page:
        docker.run(instructor, RELEASE)
        shutil.unpack_archive(instructor / "course.zip", learner.parent)
        settings = learner / container.FOLDER / "config/jupyter_lab_config.py"
        settings.parent.mkdir(parents=True)
        settings.write_text("c.LabApp.expose_app_in_browser = True\n")
        hand_over(tmp_path)

        with docker.serving(learner, UP) as address:
            solve(new_page(address), learner)
            with contextlib.closing(JupyterApi(address)) as api:
                assert re.search(r"is \S*/bash", api.terminal().run("echo is $(readlink /proc/$$/exe)"))
            docker.run(learner, f"{RUN} pack tour")
            (instructor / "lessons/submissions").mkdir()
            shutil.copy(learner / "lessons/tour_submission.zip", instructor / f"lessons/submissions/{NAME}.zip")
            grade_and_review(docker, instructor, new_page)  # JupyterLab still has its port.

        correct_tour_1(instructor)
        docker.run(instructor, RELEASE)
        shutil.copy(instructor / "course.zip", learner)
        docker.run(learner, "docker compose --profile lab down -v")
        docker.run(learner, DOCKER_UPDATE_ZIP)
        cells = sources(learner / TOUR_1)
        assert cells["x-T-1"] == ANSWER and CORRECTION in cells["deeper"]
        with docker.serving(learner, UP) as address:
            find_earlier_work(new_page(address))

    with zipfile.ZipFile(instructor / "course.zip") as archive:
        names = archive.namelist()
        assert [name for name in names if re.search(f"lessons/(results|submissions)/|{container.FOLDER}", name)] == []
        assert [name for name in names if re.search(f"{NAME}|for q7 in".encode(), archive.read(name))] == []


def hand_over(folder):
    subprocess.run(["chown", "-R", f"{podman.UID}:{podman.UID}", folder], check=True)


@contextlib.contextmanager
def browser():
    """Yield a function that opens an address in a browser that remembers nothing."""
    expect.set_options(timeout=WAIT_MS)
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=chromium_program(), args=CHROMIUM_OPTIONS)

        def new_page(address):
            page = chromium.new_page(viewport=WINDOW)
            page.set_default_timeout(WAIT_MS)
            page.add_init_script(PAUSE_ENDLESS_ANIMATIONS + PATIENT)
            page.goto(address)
            return page

        with contextlib.closing(chromium):
            yield new_page


def solve(page, course):
    learner = Learner(page, "container")
    learner.wait_for_kernel()
    page.get_by_role("heading", level=1, name="Tour 1").click()
    learner.run_down_to("saw")
    sees_chart(learner)
    expect(learner.answer(ANSWER, "T-1")).to_contain_text("PASS T.1")
    learner.save()
    page.get_by_role("menuitem", name="Settings").click()
    page.locator(".lm-Menu").get_by_text("Theme", exact=True).click()
    page.locator(".lm-Menu").get_by_text("JupyterLab Dark", exact=True).click()
    expect(page.locator(DARK)).to_be_attached()
    until(lambda: sources(course / TOUR_1)["x-T-1"] == ANSWER, "the saved answer")
    page.close()


def grade_and_review(docker, course, new_page):
    [review] = [line for line in code_lines(DOCS / "install.md") if " review " in line]
    assert review in docker.run(course, f"{RUN} grade submissions --out results --allow-unsandboxed")
    with (course / "lessons/results/grades.csv").open(encoding="utf-8-sig") as file:
        assert [(row["learner"], row["T.1"]) for row in csv.DictReader(file)] == [(NAME, "1")]
    with docker.serving(course, review) as address:
        page = new_page(address)
        page.get_by_role("link", name="Learners").click()
        expect(page.get_by_text(NAME).first).to_be_visible()
        assert request(address.replace("/queue", "0/queue"))[0] == 403
        assert request(address, Host="other.invalid")[0] == 403
        with pytest.raises(OSError, match="refused"):
            request(address.replace("127.0.0.1", "127.0.0.2"))


def correct_tour_1(course):
    path = course / TOUR_1.replace("lessons/", "solutions/")
    notebook = nbformat.read(path, 4)
    next(cell for cell in notebook.cells if cell.id == "deeper").source += f"\n\n{CORRECTION}"
    nbformat.write(notebook, path)


def find_earlier_work(page):
    learner = Learner(page, "new-container")
    learner.wait_for_kernel()
    expect(page.locator(DARK)).to_be_attached()
    sees_chart(learner)
    learner.sees("pass", learner.scroll_to("check-T-1").get_by_text("PASS T.1"))


def sees_chart(learner):
    """Jupyter removes SVG from the outputs of a notebook that it does not trust."""
    learner.scroll_to("failure")
    chart = learner.cell("failure").locator(".jp-OutputArea-output svg:visible").first
    chart.scroll_into_view_if_needed()
    learner.sees("chart", chart)
