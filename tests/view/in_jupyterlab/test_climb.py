"""A learner opens lesson 12, and climbs exercise 12.1 one stage at a time with the lesson's own check cell."""

import re

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from labsupport.lessons import catalogue
from tests.support import climbing
from tests.view.in_jupyterlab.conftest import PATIENT
from tests.view.walk import Learner

EXERCISE = catalogue.find("12.1")


@pytest.mark.long
def test_each_card_shows_the_finished_stages_and_the_next_failure(new_context, newcomer):
    sources = [*climbing.steps(EXERCISE)[:-1], catalogue.solution_of(EXERCISE)]
    titles = list(EXERCISE.stages)
    with (
        new_context(viewport={"width": 1366, "height": 768}) as context,
        newcomer.jupyter_lab() as jupyter,
    ):
        context.add_init_script(PATIENT)
        page = context.new_page()
        page.goto(jupyter.address_of("12_work_queues.ipynb"))
        learner = Learner(page, "climb")
        learner.wait_for_kernel()
        learner.scroll_to("title").click()
        learner.run_down_to("setup")
        learner.run()
        learner.scroll_to("x-12-1-text")
        learner.sees("statement", page.get_by_text(f"Stage 1: {titles[0]}."))
        learner.sees("starter", learner.scroll_to("x-12-1").get_by_text("NotImplementedError").first)

        for done, source in enumerate(sources):
            card = learner.answer(source, "12-1")
            learner.sees(f"stage-{done}", card.locator("section").first)
            words = {0: "NOT STARTED 12.1", len(titles): "PASS 12.1"}.get(done, f"Stage {done} of {len(titles)} done")
            expect(card.locator(".lab-tag")).to_contain_text(words)
            stages = card.get_by_role("list", name="Stages")
            expect(stages.get_by_role("listitem")).to_contain_text(titles)
            expect(stages.get_by_text(re.compile("^✓"))).to_have_count(done)
            if done < len(titles):
                expect(stages.locator("[aria-current]")).to_contain_text(titles[done])
            if done == 2:
                card.get_by_text("Hint 1 of 2 for stage 3").click()
                learner.sees("hint", card.locator("details[open]"))
                violations = Axe().run(page, context=".lab-result").response["violations"]
                assert [one for one in violations if one["impact"] in ("serious", "critical")] == []
        page.goto("about:blank")
