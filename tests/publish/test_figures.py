"""The lessons' figures are legible in office programs, and still follow a browser's dark theme."""

import re

from tests.support.given import ROOT

FIGURES = {path.name: path.read_text("utf-8") for path in (ROOT / "lessons" / "images").glob("*.svg")}


def test_dark_colors_have_selectors_that_only_a_browser_matches():
    # LibreOffice applies the rules inside @media whatever the condition, but it does not know :is().
    dark = {name: re.findall(r"@media[^{]*\{((?:[^{}]*\{[^{}]*\})*)", text) for name, text in FIGURES.items()}
    assert any(dark.values())
    for name, rules in dark.items():
        for selector in re.findall(r"([^{}]+)\{", "".join(rules)):
            assert re.fullmatch(r":is\(.*\)", selector.strip()), name


def test_an_arrow_names_its_color_first():
    # LibreOffice gives priority to an element's first class.
    assert [name for name, text in FIGURES.items() if re.search(r'class="way [^"]*(blue|red)', text)] == []
