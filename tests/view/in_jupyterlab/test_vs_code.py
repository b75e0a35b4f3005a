"""Every view is legible in VS Code, and its scripts run there.

Chromium stands in for VS Code here. The page has the body class and the colors of VS Code's page for outputs, and
runs an output's scripts as VS Code does. tests/workbench/test_beside_experiment.py replays its requests.
"""

from __future__ import annotations

import dataclasses

import pytest
from playwright.sync_api import expect

from labsupport import Node, Panel, World, practice
from labsupport.incidents.cards import Page
from labsupport.lessons.l14_order_system.fault_injection import INVARIANTS, FaultReport, OrderOutcome
from labsupport.services.lifecycle import display
from labsupport.view import open_views
from labsupport.view.cards import ProductionCard, Table, VerdictCard
from labsupport.view.panels.live import Live
from tests.view.runs import Servers
from tests.view.test_stripped import FAILED, VIEWS, bundle

# These are the colors of the page, its text, code, the background of code, and links.
THEMES = {
    "dark": ("#121314", "#bbbebf", "#8c8c8c", "#262626", "#48a0c7"),
    "light": ("#ffffff", "#3b3b3b", "#3b3b3b", "#0000001f", "#005fb8"),
}
# The Jupyter extension loads these light colors of ipywidgets under any theme. Without it, they are undefined.
JUPYTER_COLORS = """:root { --jp-ui-font-color1: rgba(0, 0, 0, .8); --jp-layout-color0: white;
    --jp-layout-color1: white; --jp-layout-color2: #eee; --jp-border-color1: #9e9e9e }"""
MIN_CONTRAST = 4.5  # WCAG 2.2, criterion 1.4.3, requires this ratio for text.

SHOW = """([name, html]) => {
    const output = Object.assign(document.createElement("div"), { innerHTML: html, title: name });
    document.body.append(output);
    for (const script of [...output.querySelectorAll("script:not([type])")]) {
        const copy = Object.assign(document.createElement("script"), { text: script.innerText });
        output.append(copy);
        copy.remove();
    }
}"""
FAINT_TEXTS = """minimum => {
    const pen = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
    function luminance(layers) {
        for (const color of layers) {
            pen.fillStyle = color;
            pen.fillRect(0, 0, 1, 1);
        }
        const linear = part => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
        const [red, green, blue] = [...pen.getImageData(0, 0, 1, 1).data].map(part => linear(part / 255));
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
    }
    function* faint(element, behind) {
        const style = getComputedStyle(element);
        const layers = [...behind, style.backgroundColor];
        const text = [...element.childNodes].map(node => (node instanceof Text ? node.data : "")).join("").trim();
        if (text && element.checkVisibility()) {
            const isDrawn = element instanceof SVGElement;
            const ground = isDrawn && style.stroke !== "none" ? [...layers, style.stroke] : layers;
            const both = [ground, [...ground, isDrawn ? style.fill : style.color]].map(luminance);
            if ((Math.max(...both) + 0.05) / (Math.min(...both) + 0.05) < minimum) yield text.slice(0, 30);
        }
        for (const child of (element.shadowRoot ?? element).children) yield* faint(child, layers);
    }
    const page = [getComputedStyle(document.documentElement).backgroundColor];
    const found = [...document.body.children].map(output => [output.title, [...faint(output, page)]]);
    return Object.fromEntries(found.filter(([, texts]) => texts.length));
}"""


def with_run(kind, trace, **options):
    return kind(dataclasses.replace(FAILED, trace=trace.as_json(50)), **options)


def outputs_of(trace):
    """Return the HTML of every kind of view, and of the widgets of those that have one."""
    lost = OrderOutcome("order-1", "kill the relay", 1.0, [2.0], "lost", INVARIANTS[0])
    views = {name: make(trace) for name, make in VIEWS.items()} | {
        "code": Table("Calls", ["call"], [["`ping()`"]]),
        "an incident": Page("ALERT", ["Run `outage.hint()`."]),
        "a practice problem": practice("lamport-clocks", seed=1),
        "injected faults": FaultReport([lost], 1.0),
        "a simulation's panel": Panel(World(Node, nodes=3), readings=[lambda: {"waiting": 3}]),
        "a system's panel": Panel([print, input]),
        "a stopped panel": Panel(Servers()),
    }
    outputs = {name: bundle(view)["text/html"] for name, view in views.items()}
    outputs |= {f"{name}, running": views[name].still() for name in ("a live chart", "an assignment")}
    outputs["a server"] = display.as_html("Redis", ["running"], {"Management": "#"})
    outputs["a link"] = views["code"].page().replace("Calls", '<a href="#">Reread</a>')
    for name, view in views.items():
        if isinstance(view, Live):  # VS Code gives a widget a white background.
            live = f'<style>{view.widget._css}</style><div class="lab-live">{view.widget.page}</div>'
            outputs[f"{name}, as a widget"] = f'<div style="background:white">{live}</div>'
    open_views.close_all()
    return outputs


def page_of(theme, has_jupyter_colors):
    page, text, code, behind_code, link = THEMES[theme]
    style = f"""html {{ background: {page}; --vscode-editor-background: {page} }}
        body {{ color: {text}; font: 13px system-ui }} a, a code {{ color: {link} }}
        code {{ color: {code}; background: {behind_code} }} {JUPYTER_COLORS * has_jupyter_colors}"""
    return f'<!DOCTYPE html><style>{style}</style><body class="vscode-{theme}"></body>'


@pytest.fixture(scope="module")
def outputs(trace):
    return outputs_of(trace)


@pytest.fixture
def page(new_context):
    errors = []
    with new_context(viewport={"width": 1000, "height": 768}) as context:
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error.stack))
        yield page
    assert errors == []


@pytest.mark.parametrize(("theme", "has_jupyter_colors"), [("dark", True), ("dark", False), ("light", True)])
def test_every_text_stands_out_from_its_background(page, outputs, screenshot, theme, has_jupyter_colors):
    page.set_content(page_of(theme, has_jupyter_colors))
    for name, html in outputs.items():
        if has_jupyter_colors or "widget" not in name:
            page.evaluate(SHOW, [name, html])
    page.evaluate("document.querySelectorAll('details').forEach(fold => fold.open = true)")
    page.wait_for_function("[...document.querySelectorAll('[data-run]')].every(viewer => viewer.shadowRoot)")
    screenshot(page, f"vs-code-{theme}-{has_jupyter_colors}", full_page=True)
    assert page.evaluate(FAINT_TEXTS, MIN_CONTRAST) == {}


@pytest.mark.parametrize("place", ["own output", "verdict", "production cases", "messages", "crashes"])
def test_the_run_viewer_starts_in_a_closed_fold_and_cannot_fill_the_window(page, outputs, trace, place):
    viewer = VIEWS["a rewound run"](trace)
    html = outputs | {
        "own output": viewer.page(),
        "verdict": VerdictCard(FAILED, viewer=viewer, is_run_open=False).page(),
        "production cases": VerdictCard(FAILED, production=ProductionCard(FAILED, viewer=viewer)).page(),
    }
    page.set_content(page_of("dark", has_jupyter_colors=True))
    page.evaluate(SHOW, [place, html[place]])
    page.locator("details:not([open]):has([data-run]) > summary").first.click()
    page.get_by_role("button", name="First").click()
    expect(page.locator(".lab-position")).to_contain_text("Step 1 of")
    expect(page.get_by_text("Fill window")).to_have_count(0)


@pytest.mark.parametrize("is_jupyterlab", [False, True])
def test_a_card_has_one_fold_to_step_through_the_run(page, trace, is_jupyterlab):
    card = with_run(VerdictCard, trace).page()
    viewer = VIEWS["a rewound run"](trace).page()
    if is_jupyterlab:
        page.set_content(f'<div class="jp-OutputArea"><div class="jp-OutputArea-executeResult">{card}</div>{viewer}')
    else:
        page.set_content(page_of("dark", has_jupyter_colors=True))
        page.evaluate(SHOW, ["verdict", card])
        page.evaluate(SHOW, ["viewer", viewer])
    titles = ["Step through the run"] if is_jupyterlab else ["Diagram of the run", "Step through the run"]
    expect(page.locator(".lab-steps > summary")).to_have_text(titles)
    expect(page.locator(".lab-steps").last.locator(".lab-run")).to_have_count(1)


def test_each_diagram_of_an_output_gets_its_own_player(page, trace):
    card = with_run(VerdictCard, trace, production=with_run(ProductionCard, trace))
    page.set_content(page_of("dark", has_jupyter_colors=True))
    page.evaluate(SHOW, ["verdict", card.page()])
    assert page.locator("figure[data-live]").count() == 2
    page.get_by_text("Diagram of the run").first.click()
    page.get_by_role("button", name="First").click()
    expect(page.locator(".lab-position").first).to_contain_text("Event 1 of")
