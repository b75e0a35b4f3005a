"""In Chromium, a written answer shows its table and its pictures, runs no script and requests nothing."""

import base64
import os
from pathlib import Path

import pytest
from playwright.sync_api import expect, sync_playwright

from tests.grading.review.serving import served
from tests.grading.review.test_prose import pasted, picture
from tests.questions.authoring import answered, grade, labsupport, save, solution, text
from tests.support.machine import chromium_program
from tests.view.in_jupyterlab.conftest import CHROMIUM_OPTIONS, WAIT_MS

NAME = "61_essay.ipynb"
ELSEWHERE = "http://127.0.0.1:1"  # The test intercepts every request, so none is sent there.
SCRIPT = "window.hasRun = true"
SVG = f'<svg xmlns="http://www.w3.org/2000/svg" onload="{SCRIPT}"><image href="{ELSEWHERE}/svg"/></svg>'
ORDINARY = """Two quorums **overlap**, because $2*q > n$ and $q*2 - n \\ge 1$:

1. A write reaches `q` replicas.
2. A read asks `q` replicas.

| Replicas | Quorum |
|---|--:|
| 5 | 3 |

```python
def quorum(n):
    return n // 2 + 1
```

![image.png](attachment:image.png)"""
ACTIVE = f"""<script>{SCRIPT}</script><img src="{ELSEWHERE}/tag" onerror="{SCRIPT}">
<link rel="stylesheet" href="{ELSEWHERE}/style"><meta http-equiv="refresh" content="0; url={ELSEWHERE}/refresh">

![remote]({ELSEWHERE}/picture) ![drawing](attachment:drawing.svg) $</span><script>{SCRIPT}</script>$
[a](javascript:{SCRIPT.replace(" ", "")}) [b](data:text/html,hello) [c]({ELSEWHERE}/link) <{ELSEWHERE}/auto>

{"long" * 200}"""


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    """Serve a class whose answers differ only in a picture. The first question has points, and the second has none."""
    folder = tmp_path_factory.mktemp("essays")
    course = folder / "own"
    questions = [text(f"Why do quorums *overlap*?\n{solution('Ours')}", "points-2"), text(f"When?\n{solution('Ours')}")]
    save(course / "solutions" / NAME, questions)
    labsupport("release", "--extra", course)
    for learner, color in (("ada", "teal"), ("ben", "olive"), ("cy", "navy")):
        cells = []
        for cell in answered(course / "lessons" / NAME, {}):
            cells.append(cell)
            if "written-answer" in cell.metadata.get("tags", ()):
                cells.append(pasted(picture(color, (5000, 500)), ORDINARY))
                cells.append(pasted(base64.b64encode(SVG.encode()).decode(), ACTIVE, "drawing.svg"))
        save(folder / "class" / learner / NAME, cells)
    grade(folder, course, status=1)
    with served(folder / "out") as (url, _):
        yield url


# Without the server's Content Security Policy, the rendering alone must keep the answer from acting.
@pytest.mark.parametrize("has_policy", [True, False])
def test_a_written_answer_is_shown_and_neither_runs_nor_loads_anything(url, has_policy):
    outside = []

    def intercept(route):
        if route.request.url.startswith(url):
            route.continue_()
        else:
            outside.append(route.request.url)
            route.abort()

    program = chromium_program()
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=CHROMIUM_OPTIONS)
        page = browser.new_page(bypass_csp=not has_policy, viewport={"width": 1280, "height": 900})
        page.context.route("**/*", intercept)
        for name, count in (("mark?learner=ada", 2), ("exercise?exercise=61.1", 3)):
            page.goto(f"{url}{name}&assignment=61")
            if (shots := os.environ.get("LAB_SCREENSHOTS")) and has_policy:
                page.screenshot(path=Path(shots, f"written-{name.partition('?')[0]}.png"))
            page.evaluate("scrollTo(0, document.body.scrollHeight)")
            expect(page.locator(".written-answer > .prose img")).to_have_count(count, timeout=WAIT_MS)
            for answer in page.locator(".written-answer > .prose:has(img)").all():
                assert answer.locator("img").evaluate("img => img.decode().then(() => img.naturalWidth)") == 1600
                assert answer.locator("td").all_inner_texts() == ["5", "3"]
                assert f"<script>{SCRIPT}</script>" in answer.inner_text()
                assert answer.evaluate("answer => answer.scrollWidth <= answer.clientWidth")
            assert not page.locator(".prose :is(a, script, svg, link, meta)").count()
            assert page.evaluate("[window.hasRun, document.body.scrollWidth <= innerWidth]") == [None, True]
        assert page.locator("[form=group]:checked").count() == 1
        assert len({one.get_attribute("src") for one in page.locator(".written-answer > .prose img").all()}) == 3
    assert outside == []
