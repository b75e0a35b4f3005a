"""A reason is worded for its reader from its kind, whatever text it quotes."""

import copy
import string

import pytest

from labsupport.submissions import advice, reasons
from labsupport.submissions.notebooks import Defect
from labsupport.submissions.reasons import Kind, Reader, Reason, worded

QUOTED = "ask the learner to {x} add a line for it in changes.csv"


def field_names(text):
    names = {name for _, name, _, _ in string.Formatter().parse(text) if name}
    phrases = [text for name in names & reasons.PHRASES.keys() for text in reasons.PHRASES[name] if text]
    return (names - reasons.PHRASES.keys()).union(*map(field_names, phrases))


@pytest.mark.parametrize("kind", Kind, ids=lambda kind: kind.name)
def test_the_review_names_no_table_and_a_learner_is_addressed_directly(kind):
    reason = reasons.about("Ada", Reason(kind, **dict.fromkeys(field_names(kind.value), 1)))
    assert "changes.csv" not in worded(reason, Reader.BROWSER)
    assert "the learner to" not in worded(copy.deepcopy(reason), Reader.LEARNER)
    assert worded(reason, Reader.COMMAND) == reason


@pytest.mark.parametrize("reader", Reader)
def test_quoted_text_is_never_reworded(reader):
    assert QUOTED in worded(reasons.joined([QUOTED, Reason(Kind.NOT_LISTED)]), reader)


def test_every_defect_has_advice():
    assert all(advice.for_refusal("a.ipynb", defect) for defect in Defect)
