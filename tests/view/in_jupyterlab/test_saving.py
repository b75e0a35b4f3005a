"""Whatever replaces a notebook's text, the page or a file still has it. Coming back starts one kernel."""

import json
import os
import random
import re
import time

import nbformat
import pytest
import requests
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output
from playwright.sync_api import expect

from tests.support.waiting import until
from tests.view.in_jupyterlab.computer import Computer, address_of
from tests.view.in_jupyterlab.test_walk import NO_TIMED_SAVES, add_notebook_7
from tests.view.walk import AT_REST, PANEL, WINDOW, Learner

DOT = ".lm-TabBar-tab.jp-mod-dirty"
KERNELS = "window.jupyterapp.serviceManager.kernels"
COUNT_KERNELS = f"{KERNELS}.refreshRunning().then(() => [...{KERNELS}.running()].length)"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    computer = Computer(tmp_path_factory.mktemp("saving"), NO_TIMED_SAVES)
    with computer.serve("labsupport", "lab") as address:
        yield computer.course, address


@pytest.fixture
def page(new_context):
    with new_context(viewport=WINDOW) as context:
        yield context.new_page()


@pytest.fixture
def desk(server, page, request):
    course, address = server
    desk = Desk(page, course, course / "lessons" / f"mine_{abs(hash(request.node.name)) % 10_000}.ipynb")
    page.goto(address_of(desk.file.name, address) + "&reset")
    desk.wait_for_kernel()
    yield desk
    page.evaluate("window.jupyterapp.serviceManager.sessions.shutdownAll()")


class Desk(Learner):
    """A learner at a new notebook, whose cell `answer` is far below its title."""

    def __init__(self, page, course, file):
        super().__init__(page, file.stem)
        self.course = course
        self.file = file
        texts = [new_markdown_cell("The lesson goes on.\n\n" * 8, id=f"text-{number}") for number in range(12)]
        cells = [new_markdown_cell("# Title", id="title"), *texts[:8], new_code_cell("pass", id="answer"), *texts[8:]]
        kernel = {"name": "python3", "display_name": "Python 3"}
        nbformat.write(new_notebook(cells=cells, metadata={"kernelspec": kernel}), file)
        self.original = file.read_bytes()

    def type(self, line):
        self.scroll_to("answer").locator(".cm-line").first.click()
        self.page.keyboard.press("ControlOrMeta+End")
        self.page.keyboard.type(f"\n{line}")

    def wait_until_saved(self, text):
        until(lambda: text in self.file.read_text(), f"{text} on disk")
        expect(self.page.locator(DOT)).to_have_count(0)

    def change_file(self, change):
        notebook = nbformat.read(self.file, 4)
        change(notebook.cells)
        nbformat.write(notebook, self.file)

    def come_back(self):
        self.page.evaluate("dispatchEvent(new Event('focus'))")

    def choose(self, button):
        self.page.get_by_role("button", name="Choose a version").click()
        self.page.get_by_role("button", name=button).click()

    def text(self):
        return self.page.evaluate(f"[...{PANEL}.model.cells].map(cell => cell.sharedModel.getSource()).join()")

    def wait_until_page_matches_file(self):
        def matches():
            return self.text() == ",".join(cell.source for cell in nbformat.read(self.file, 4).cells)

        until(matches, "the page and the file to agree", errors=(ValueError,))
        expect(self.page.locator(DOT)).to_have_count(0)

    def server_log(self):
        return (self.course.parent / "server.log").read_text()

    def copies(self):
        return "".join(path.read_text() for path in self.course.glob(f"backups/*/lessons/{self.file.stem}/*.ipynb"))


def test_the_routes_need_the_token_and_serve_only_stored_versions(server):
    course, address = server
    url, token = re.match(r"(http://[^/]+/).*token=(\w+)", address).groups()

    def send(method, path, token=token, **options):
        return requests.request(method, url + path, params={"token": token}, timeout=120, **options)

    versions = "course-versions/routes.ipynb"
    listing = "course-version-list/routes.ipynb"
    notebook = new_notebook(cells=[new_code_cell("private = 1")])
    version = "course-backups/" + send("POST", versions, json=notebook).json()["path"]
    assert "private = 1" in send("GET", version).text
    for method, path in (("POST", listing), ("POST", versions), ("GET", version)):
        assert send(method, path, token=None, json=notebook).status_code == 403
    for path in (versions, listing):
        assert send("POST", path, json={"cells": [1]}).status_code == 400
    assert (
        "no longer kept"
        in send("GET", version.replace("version-1", "version-2")).json()["content"]["cells"][0]["source"]
    )
    assert send("GET", version.rpartition("/")[0]).json()["type"] == "directory"
    lesson = course / "lessons" / "00_start_here.ipynb"
    for path in (".gitignore", "..%2F..%2Flessons%2F00_start_here.ipynb", str(lesson)):
        assert send("GET", f"course-backups/saved-text/{path}").status_code == 404


def test_a_checkout_names_a_copy_that_opens_and_the_reader_types_on_in_the_same_place(desk):
    page = desk.page
    desk.type("print('an hour of ' + 'work')")
    page.keyboard.press("ControlOrMeta+Enter")
    desk.wait_until_saved("an hour of work")
    desk.type("# still typing")
    desk.wait_until_saved("still typing")
    top = desk.cell("answer").bounding_box()["y"]

    desk.file.write_bytes(desk.original.replace(b"# Title", b"# Corrected\\n\\nA longer\\n\\nintroduction."))
    desk.come_back()
    notice = page.get_by_text("Your previous text is in")
    desk.sees("reloaded", notice)
    copy = nbformat.read(desk.course / re.search(r"backups/\S+", notice.inner_text())[0], 4)
    assert [cell.outputs for cell in copy.cells if "still typing" in cell.source] == [[]]
    assert desk.cell("answer").bounding_box()["y"] == pytest.approx(top, abs=3)
    expect(page.locator(DOT)).to_have_count(0)
    page.keyboard.type("  # again")
    desk.wait_until_saved("pass  # again")
    assert "Corrected" in desk.file.read_text() and "an hour of work" not in desk.file.read_text()

    page.get_by_role("button", name="Open the previous text").click()
    desk.wait(f"{PANEL}.context.path.startsWith('backups:') && {PANEL}.context.isReady")
    desk.sees("copy", desk.scroll_to("answer").get_by_text("still typing"))
    workspaces = desk.course.parent / "workspaces"
    layout = '"current":"notebook:backups:'
    until(lambda: any(layout in file.read_text().replace(" ", "") for file in workspaces.iterdir()), "the layout")
    page.reload()
    desk.wait(f"{PANEL}?.context?.path.startsWith('backups:') && {PANEL}.context.isReady")
    page.evaluate(f"{PANEL}.sessionContext.ready")
    desk.sees("copy-again", desk.scroll_to("answer").get_by_text("still typing"))
    expect(page.locator(".jp-Dialog")).to_have_count(0)
    assert page.evaluate(COUNT_KERNELS) == 1
    assert not re.search(r"404 .*course-backups/saved-text/lessons/mine", desk.server_log())


@pytest.mark.long
def test_text_typed_during_an_undecided_conflict_is_kept(desk):
    desk.type("# before")
    desk.wait_until_saved("before")
    desk.change_file(lambda cells: cells[0].update(source="# Changed elsewhere"))
    desk.type("# during the conflict")
    expect(desk.page.get_by_text("your latest edits are not saved")).to_be_visible()
    desk.type("# and later")
    until(lambda: "and later" in desk.copies(), "a copy of the unsaved text")
    assert "Changed elsewhere" in desk.file.read_text() and "during" not in desk.file.read_text()


@pytest.mark.long
def test_the_file_menu_opens_an_answer_that_the_learner_has_deleted_before_a_rename(desk):
    page = desk.page
    desk.type("# a deleted answer")
    desk.wait_until_saved("a deleted answer")
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.type("# something else")
    desk.wait_until_saved("something else")
    page.evaluate(f"{PANEL}.context.rename('renamed.ipynb')")
    page.get_by_role("menuitem", name="File").click()
    desk.sees("menu", page.get_by_text("Open an Earlier Version"))
    page.get_by_text("Open an Earlier Version").click()
    versions = page.locator(".jp-Dialog select")
    latest = max(desk.course.glob("backups/*/lessons/renamed/*.ipynb"), key=lambda path: path.stat().st_mtime_ns)
    assert "something else" in latest.read_text() and latest.name not in versions.inner_text()
    versions.select_option(versions.get_by_text("# a deleted answer").inner_text())
    desk.sees("versions", versions)
    page.get_by_role("button", name="Open", exact=True).click()
    desk.wait(f"{PANEL}.context.path.startsWith('backups:') && {PANEL}.context.isReady")
    assert "a deleted answer" in desk.text()


def set_answer(page, text):
    page.evaluate(f"text => {PANEL}.model.cells.get(9).sharedModel.setSource(text)", text)


@pytest.mark.long
def test_two_tabs_conflict_only_over_different_text_and_a_dialog_in_one_lets_the_other_save(desk, server):
    page = desk.page
    other = page.context.new_page()
    other.goto(address_of(desk.file.name, server[1]).replace("/lab/tree/", "/lab/workspaces/other/tree/"))
    Learner(other, "other-tab").wait_for_kernel()
    # On a message, both tabs get its text and different results, and save at the same moment.
    listen = f"""count => {{
        window.channel = new BroadcastChannel('edits');
        channel.onmessage = ({{ data }}) => {{
            const cell = {PANEL}.model.cells.get(9);
            cell.sharedModel.setSource(data.replace('COUNT', count));
            cell.executionCount = count += 2;
            {PANEL}.context.save().then(() => (window.done = data));
        }};
    }}"""
    for count, tab in enumerate((page, other)):
        tab.evaluate(listen, count)
    for text in (f"# equal {number}" for number in range(5)):
        page.evaluate("text => new BroadcastChannel('edits').postMessage(text)", text)
        for tab in (page, other):
            Learner(tab, "tabs").wait(f"window.done === '{text}' || document.querySelector('.jp-Dialog')")
            assert tab.locator(".jp-Dialog").count() == tab.get_by_text("Another tab or program").count() == 0
        assert text in desk.file.read_text()

    def hash_after_save(tab):
        return tab.evaluate(f"{PANEL}.context.save().then(() => {PANEL}.context.contentsModel.hash)")

    until(lambda: hash_after_save(page) == hash_after_save(other), "both tabs to have the same file")
    page.evaluate("new BroadcastChannel('edits').postMessage('# different COUNT')")
    [loser] = until(lambda: [tab for tab in (page, other) if tab.locator(".jp-Dialog").count()], "a conflict")
    set_answer(other if loser is page else page, "# saved beside the dialog")
    until(lambda: "beside the dialog" in desk.file.read_text(), "the other tab's save")
    loser.get_by_role("button", name="Overwrite").click()
    until(lambda: "# different" in desk.file.read_text(), "the chosen text")
    assert "beside the dialog" in desk.copies()


def test_without_locks_the_page_saves_over_its_present_or_last_saved_text_but_not_over_another_picture(desk):
    def set_autosave(is_on):
        desk.page.evaluate("window.jupyterapp.commands.execute('docmanager:toggle-autosave')")
        desk.wait(f"window.jupyterapp.commands.isToggled('docmanager:toggle-autosave') === {json.dumps(is_on)}")

    def change_both(change, text):
        set_autosave(False)  # The page must not notice the other program's change before its own edit.
        desk.page.evaluate(f"{PANEL}.context.save()")
        desk.change_file(change)
        set_answer(desk.page, text)
        set_autosave(True)
        desk.come_back()

    desk.page.evaluate("delete Navigator.prototype.locks")  # A page that is served over plain HTTP has none.
    desk.type("# saved")
    desk.wait_until_saved("# saved")
    for text in ("# equal", "# typed on"):
        change_both(lambda cells: cells[9].update(source="# equal", execution_count=777), text)
        until(lambda: '"execution_count": 777' not in desk.file.read_text(), "the page's save")
        desk.wait_until_saved(text)
    warning = desk.page.get_by_text("Another tab or program")
    expect(warning).to_have_count(0)

    change_both(lambda cells: cells[0].update(attachments={"new.png": {"image/png": "AAAA"}}), "# beside a picture")
    until(lambda: warning.count() or "beside a picture" in desk.file.read_text(), "the page to decide")
    assert "new.png" in desk.file.read_text()


@pytest.mark.long
def test_a_reload_waits_for_a_running_cell_and_keeps_its_output_and_a_tag_is_saved(desk):
    page = desk.page
    desk.type("import os, time\nwhile not os.path.exists('go'): time.sleep(0.05)\nprint('the ' + 'end')")
    desk.wait_until_saved("time.sleep(0.05)")
    page.keyboard.press("ControlOrMeta+Enter")
    desk.wait(f"{PANEL}.sessionContext.session.kernel.status === 'busy'")
    page.evaluate(f"{PANEL}.context.save()")
    desk.change_file(lambda cells: cells[0].update(source="# Corrected"))
    page.evaluate(f"{PANEL}.context.save()")
    assert "Corrected" not in desk.text()
    (desk.file.parent / "go").touch()
    desk.wait_until_saved("the end")
    assert "Corrected" in desk.text() and "Corrected" in desk.file.read_text()
    desk.sees("finished", desk.cell("answer").get_by_text("the end"))

    page.evaluate(f"{PANEL}.model.cells.get(0).setMetadata('tags', ['instructor-only'])")
    desk.wait_until_saved("instructor-only")


@pytest.mark.long
def test_a_reload_shows_exactly_the_file_and_does_not_trust_its_outputs(desk):
    desk.type("6 * 7")
    desk.page.keyboard.press("ControlOrMeta+Enter")
    desk.wait_until_saved('"42"')
    desk.page.evaluate(f"{PANEL}.context.save()")

    def rearrange(cells):
        cells[9].outputs = [new_output("display_data", {"text/html": "<b>foreign</b><script>window.ran = 1</script>"})]
        cells[1].metadata.tags = ["new"]
        cells[2] = new_code_cell("was_text = True", id=cells[2].id)
        cells[:] = [cells[-1], new_code_cell("added = 1", id="added"), *cells[1:5], cells[0], *cells[6:-1]]

    desk.change_file(rearrange)
    desk.come_back()
    desk.wait_until_page_matches_file()
    desk.sees("rearranged", desk.cell("answer").get_by_text("foreign"))
    shown = nbformat.from_dict(json.loads(desk.page.evaluate(f"{PANEL}.model.toString()")))
    for cell in shown.cells:
        cell.metadata.pop("trusted", None)
    assert shown.cells == nbformat.read(desk.file, 4).cells
    assert desk.active_id() == "answer" and not desk.page.evaluate("window.ran")


@pytest.mark.long
def test_without_a_place_for_copies_the_page_still_saves_but_asks_before_it_reloads(desk):
    blocked = desk.course / "backups" / "saved-text" / "lessons" / desk.file.stem
    blocked.parent.mkdir(parents=True, exist_ok=True)
    blocked.write_text("a file in the way")
    desk.type("# the only copy")
    desk.wait_until_saved("the only copy")
    desk.file.write_bytes(desk.original)
    desk.come_back()
    desk.sees("no-copy", desk.page.get_by_text("Another tab or program"))
    expect(desk.page.get_by_text("Both texts are kept")).to_have_count(0)
    desk.choose("Overwrite")
    desk.wait_until_saved("the only copy")


@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.long)])
def test_every_answer_survives_a_random_mix_of_edits_reloads_reverts_and_outside_changes(desk, seed):
    def write_outside(answer):
        notebook = nbformat.reads(desk.original.decode(), 4)
        notebook.cells[9].source = answer
        # After Overwrite, JupyterLab has no hash, and ignores a change within half a second of its own save.
        modified = max(time.time(), desk.file.stat().st_mtime + 1)
        nbformat.write(notebook, desk.file)
        os.utime(desk.file, (modified, modified))

    def replace(answer):
        desk.scroll_to("answer").locator(".cm-line").first.click()
        page.keyboard.press("ControlOrMeta+a")
        page.keyboard.insert_text(answer)

    def follow(answer):
        write_outside(answer)
        desk.come_back()

    def reload_from_menu(answer):
        write_outside(answer)
        page.evaluate("void window.jupyterapp.commands.execute('docmanager:reload')")

    def conflict(answer, button):
        # The page must not notice the other program's change before its own edit.
        page.evaluate("window.jupyterapp.commands.execute('docmanager:toggle-autosave')")
        desk.wait("!window.jupyterapp.commands.isToggled('docmanager:toggle-autosave')")
        answers.append(f"{answer} by the other program")
        write_outside(answers[-1])
        answers.append(f"{answer} on the page")
        replace(answers[-1])
        expect(page.locator(DOT)).to_have_count(1)
        page.evaluate("window.jupyterapp.commands.execute('docmanager:toggle-autosave')")
        desk.wait("window.jupyterapp.commands.isToggled('docmanager:toggle-autosave')")
        page.keyboard.press("ControlOrMeta+s")
        page.get_by_role("button", name=button).click()

    page = desk.page
    generator = random.Random(seed)
    steps = 2 * [replace, follow, reload_from_menu]
    steps += 2 * [lambda answer: conflict(answer, "Revert"), lambda answer: conflict(answer, "Overwrite")]
    generator.shuffle(steps)
    answers = []
    for step in steps:
        answers.append(f"# answer {generator.getrandbits(64):x}")
        step(answers[-1])
        desk.wait_until_page_matches_file()
        until(lambda: all(answer in desk.text() + desk.copies() for answer in answers), f"a copy of all of {answers}")
        page.evaluate("window.jupyterapp.commands.execute('apputils:dismiss-notification')")


@pytest.mark.long
def test_the_next_day_starts_one_kernel_shows_no_dot_and_changes_no_file(page, tmp_path):
    computer = Computer(tmp_path, NO_TIMED_SAVES)
    lessons = computer.course / "lessons"
    paths = [path.relative_to(lessons).as_posix() for path in sorted(lessons.glob("tour/[123]_*.ipynb"))]
    (lessons / "notes.txt").write_text("my notes")
    learner = Learner(page, "next-day")
    with computer.serve("labsupport", "lab") as address:
        page.goto(address)
        learner.wait_for_kernel()
        for path in ("notes.txt", paths[2], paths[1]):
            page.evaluate("path => void window.jupyterapp.commands.execute('docmanager:open', {path})", path)
            learner.wait(f"{PANEL}.context.path === '{path}'")
        learner.wait_for_kernel()
        learner.scroll_to("setup").locator(".cm-line").first.click()
        learner.run()
        learner.scroll_to("predict").get_by_text("Run this cell to make a prediction").first.click()
        learner.run()
        expect(page.get_by_role("radio").first).to_be_attached()
        until(lambda: "widget-view" in (lessons / paths[1]).read_text(), "the prediction on disk")
        expect(page.locator(DOT)).to_have_count(0)
        layout = f'"current":"notebook:{paths[1]}"'
        workspaces = tmp_path / "workspaces"
        until(lambda: any(layout in file.read_text().replace(" ", "") for file in workspaces.iterdir()), "the layout")
        page.goto("about:blank")
    before = [(lessons / path).read_bytes() for path in paths]
    with computer.serve("labsupport", "lab") as address:
        page.goto(address_of(paths[0], address))
        learner.wait(f"{PANEL}?.context?.path === '{paths[0]}'")
        learner.wait_for_kernel()
        learner.sees("restored", page.get_by_role("tab", name="notes.txt"))
        assert page.evaluate(COUNT_KERNELS) == 1
        assert (lessons / paths[0]).read_bytes() == before[0]
        page.evaluate("window.jupyterapp.commands.execute('docmanager:save-all')")
        assert (lessons / paths[1]).read_bytes() == before[1]  # The hidden tab's saved views are still there.
        page.get_by_role("tab", name="2_remote").click()
        learner.wait_for_kernel()
        learner.sees("old-prediction", learner.scroll_to("predict").get_by_text("no longer"))
        assert page.evaluate(COUNT_KERNELS) == 2
        assert page.locator(DOT).count() == 0
        page.goto("about:blank")
    assert [(lessons / path).read_bytes() for path in paths[1:]] == before[1:]


@pytest.mark.long
def test_an_address_the_map_and_a_link_lead_to_an_exercise_in_notebook_7(page, tmp_path):
    def arrives_at(tab, exercise):
        heading = tab.get_by_role("heading", name=f"Exercise {exercise}")
        Learner(tab, f"notebook7-{exercise}").sees("arrival", heading)
        heading.evaluate(AT_REST)

    computer = Computer(tmp_path, {})
    add_notebook_7(computer)
    file = computer.course / "lessons" / "00_start_here.ipynb"
    other = file.with_name("01_why_distributed.ipynb")
    links = f"[same]({file.name}#cell-id=x-00-2) [other]({other.name}#cell-id=x-01-1)"
    filler = "The lesson goes on.\n\n" * 40
    kernel = {"name": "python3", "display_name": "Python 3"}
    # These notebooks are short, because Notebook 7 renders distant cells only while the browser is idle.
    for path in (file, other):
        texts = [filler, f"## Exercise {path.name[:2]}.1\n\n{links}", filler, f"## Exercise {path.name[:2]}.2", filler]
        nbformat.write(new_notebook(cells=list(map(new_markdown_cell, texts)), metadata={"kernelspec": kernel}), path)
    with computer.serve("notebook", "lessons", "--ip=127.0.0.1", "--allow-root", "-y") as address:
        page.goto(address.replace("/tree", f"/notebooks/{file.name}") + "#cell-id=x-00-1")
        arrives_at(page, "00.1")
        page.get_by_role("link", name="same", exact=True).click()
        arrives_at(page, "00.2")
        page.get_by_role("button", name="Course map").click()
        page.get_by_role("dialog").get_by_role("link", name="00.1").click()
        arrives_at(page, "00.1")
        assert len(page.context.pages) == 1
        with page.context.expect_page() as opened:
            page.get_by_role("link", name="other", exact=True).click()
        arrives_at(opened.value, "01.1")
        opened.value.close()
        arrives_at(page, "00.1")
        page.goto("about:blank")
