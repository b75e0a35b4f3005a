"""Latencies are plotted on a shared axis and summarized in text."""

from __future__ import annotations

import base64
import re

import pytest

from labsupport import Latencies, LearnerError


def test_the_table_shows_the_count_median_p99_and_maximum():
    latencies = Latencies({"all": range(1, 101), "<one>": [2500.0]})
    assert latencies.table().rows == [
        ("all", "100", "50 ms", "99 ms", "100 ms"),
        ("<one>", "1", "2,500 ms", "2,500 ms", "2,500 ms"),
    ]
    assert "p99" in latencies.text()


def test_the_page_has_an_image_with_alt_text_and_a_table():
    page = Latencies({"a": [0.0, 0.2], "<b>": [3, 4, 500]}).page()
    picture = base64.b64decode(re.search(r'src="data:image/png;base64,([^"]+)"', page)[1])
    assert picture.startswith(b"\x89PNG") and len(picture) > 3000
    assert 'alt="A latency histogram for each row of the table"' in page
    assert "<b>" not in page.replace("<b></b>", "") and "<table>" in page


def test_identical_latencies_can_be_plotted():
    assert "<img" in Latencies({"a": [1.0, 1.0]}).html()


@pytest.mark.parametrize("series", [{}, {"a": []}, {"a": [-1.0]}])
def test_empty_or_negative_latencies_are_rejected(series):
    with pytest.raises(LearnerError, match="no latencies to plot"):
        Latencies(series)
