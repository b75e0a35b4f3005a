"""An address, the Course map button and the links of `progress()` all bring an exercise into the window."""

from playwright.sync_api import expect

from labsupport.view.course_map import address


def test_each_way_to_an_exercise_ends_at_its_heading(lab, open_notebook):
    notebook = open_notebook("from labsupport import progress\nprogress()")
    page = notebook.page
    notebook.run_all()
    page.get_by_role("link", name="14.1").click()
    expect(page.get_by_role("heading", name="Exercise 14.1")).to_be_in_viewport()

    target = address({"notebook": "18_sharded_store.ipynb"}, {"id": "18.3"})
    page.goto(f"{lab['url']}doc/tree/{target}")
    expect(page.get_by_role("heading", name="Exercise 18.3")).to_be_in_viewport()
    expect(page.locator(".cm-lineNumbers:visible").first).to_be_visible()

    page.get_by_role("button", name="Course map").click()
    page.get_by_role("dialog").get_by_role("link", name="18.1").click()
    expect(page.get_by_role("heading", name="Exercise 18.1")).to_be_in_viewport()
    page.evaluate("() => window.jupyterapp.serviceManager.sessions.shutdownAll()")
