"""An answer to exercise 08.4 passes however it reads, and gets a remark only if DynamoDB could return stale data."""

import json

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.lessons.l08_stores.checks.payment import may_be_stale
from labsupport.observe.wiretap import WireEvent
from tests.checks.own_exercises import once_known
from tests.lessons.copied import cell
from tests.support.judging import Judge, is_right

# This wraps the reference solution, which needs no read, in a search for the transfer's record.
READS_FIRST = """
transact = move

def move(client, transfer, source, target, amount):
    key = {{"id": {{"S": transfer}}}}
    return bool({read}) or transact(client, transfer, source, target, amount)
"""
GET = 'client.get_item(TableName="transfers", Key=key{}).get("Item")'


@pytest.fixture(scope="module")
def judge():
    with Judge(catalogue.find("08.4")) as judge:
        yield judge


@pytest.mark.xdist_group("advice-dynamodb")
@pytest.mark.parametrize(
    ("read", "has_remark"),
    [(GET.format(""), True), (GET.format(", ConsistentRead=True"), False), ("None", False)],
    ids=["default read", "consistent read", "no read"],
)
def test_only_a_read_that_may_be_stale_gets_a_remark(judge, tmp_path, read, has_remark):
    exercise = catalogue.find("08.4")
    path = tmp_path / "answer.py"
    path.write_text(cell("08", "x-08-4") + READS_FIRST.format(read=read), "utf-8")
    verdict = once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))
    assert is_right(verdict, None), verdict.summary
    assert ("GetItem request without `ConsistentRead=True`" in verdict.summary) == has_remark, verdict.summary


@pytest.mark.parametrize(
    ("name", "body", "expected"),
    [
        ("GetItem", {"ConsistentRead": False}, True),
        ("Scan", {}, True),
        ("Query", {"ConsistentRead": True}, False),
        ("BatchGetItem", {"RequestItems": {"accounts": {"ConsistentRead": True}, "transfers": {}}}, True),
        ("BatchGetItem", {"RequestItems": {"accounts": {"ConsistentRead": True}}}, False),
        ("TransactGetItems", {}, False),
    ],
)
def test_each_kind_of_read_is_judged_by_its_own_option(name, body, expected):
    request = WireEvent("caller", "command", True, name, (), (json.dumps(body).encode(),))
    assert may_be_stale(request) == expected
