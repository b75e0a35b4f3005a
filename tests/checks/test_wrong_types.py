"""If a gRPC or Thrift handler's result has the wrong type, the verdict names both that result and what is needed."""

import re

import pytest

from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from tests.checks.test_climbing import verdict_with
from tests.support import judging
from tests.support.climbing import steps

judge = judging.judge

# Each model-written slip has an exercise, a text in its reference, the replacement and a pattern in the summary.
SLIPS = [
    ("02.1", "return HelloResponse(message=", "return (", "returned the str 'Hello, Ada! Hola, Ada!'.*HelloResponse"),
    ("02.1", "return HelloResponse", "yield HelloResponse", "returned .* generator.*HelloResponse"),
    ("02.1", "yield HelloResponse(message=greeting)", "yield greeting", "yielded the str .*HelloResponse"),
    ("02.1", "yield HelloResponse(message=greeting)", "yield request", "yielded .* HelloRequest.*HelloResponse"),
    ("02.1", "yield HelloResponse", "return HelloResponse", "returned .* HelloResponse, but it must yield each"),
    ("02.2", "return response", "return", "returned None.*HelloResponse"),
    ("02.2", "yield from", "yield", "yielded .* generator.*HelloResponse"),
    ("02.2", "return make_handler(", "return return_response or make_handler(", "returned .* function.*method handler"),
    ("02.3", "DepositReply(balance=balance)", "balance", "returned the int 10.*DepositReply"),
    ("02.4", "return receipt", "return receipt.price", "returned the int .*Receipt"),
    ("03.1", "return left / right", "return str(left / right)", "returned the str '3.5'.*float"),
    ("03.1", "raise self.api.CannotCalculate", "return dict", "returned .* dict.*must raise"),
]


@pytest.mark.parametrize(
    ("exercise_id", "old", "new", "pattern"),
    [pytest.param(*slip, marks=pytest.mark.xdist_group(slip[0])) for slip in SLIPS],
)
def test_the_verdict_names_the_result_and_the_needed_type(judge, exercise_id, old, new, pattern):
    exercise = catalogue.find(exercise_id)
    verdict = verdict_with(steps(exercise)[-1].replace(old, new), exercise, judge)
    assert verdict.outcome is Outcome.FAIL
    assert re.search(pattern, verdict.summary), verdict.summary
