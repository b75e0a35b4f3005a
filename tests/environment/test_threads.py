"""The lanes of a check can ask for their packages at the same time."""

import ast
import time
from concurrent.futures import ThreadPoolExecutor

from labsupport.environment import packages


def test_only_one_thread_at_a_time_parses_requirements(monkeypatch):
    parse, parsing, counts = ast.parse, [], []

    def parse_slowly(*arguments, **options):
        parsing.append(True)
        counts.append(len(parsing))
        time.sleep(0.002)
        parsing.pop()
        return parse(*arguments, **options)

    monkeypatch.setattr(ast, "parse", parse_slowly)
    with ThreadPoolExecutor(4) as threads:
        assert len(set(threads.map(packages.has, ["kafka"] * 4))) == 1
    assert set(counts) == {1}
