"""Answers can be typed in any natural form, and every kind of answer gets the right kind of feedback."""

import itertools
import random

import pytest

from labsupport import LearnerError, practice
from labsupport.problems.catalogue import FAMILIES

STEPS = ["request n2->n4", "vote n4->n2", "vote n4->n2", "request n3->n1", "vote n1->n3", "vote n1->n3"]

# All answers are to seed 1.
CORRECT = {
    "lamport-clocks timestamps": ["5 5 3", [5, 5, 3], "l=3, d=5, i=5", {"d": 5, "i": 5, "l": 3}, "5, 5 and 3."],
    "lamport-clocks concurrent": ["abckl", set("abckl"), "L; K; C; B; A", "events a, b, c, k and l"],
    "vector-clocks vector": [
        "<5,3,3>",
        (5, 3, 3),
        "[5 3 3]",
        {"n3": 3, "n1": 5, "n2": 3},
        "e = (5, 3, 3)",
        "V(e): 5 3 3",
    ],
    "quorums versions": ["v7, v8", "V8 and V7"],
    "cuts inconsistent": ["M2", 2, "only message m2"],
    "cuts cut": ["n1: none, n2: h, n3: k", {"n1": None, "n2": "h", "n3": "k"}, "defghijk", "b h l"],
    "linearizability order": ["badfecg", "B-A-D-F-E-C-G", "yes: B → A → D → F → C → G → E", "B<A<D<F<E<C<G"],
    "linearizability values": ["1, 3 or 4", {4, 3, 1}],
    "quorums stale": [None, [], set(), "None.", "there is none"],
    "quorums smallest_r": [2, 2.0, "R = 2"],
    "raft-logs electable": ["2 3 5", "n2n3n5"],
    "paxos value": [" Blue ", "'blue'", ["blue"]],
    "transactions cycle": ["T3 -> T4 -> T1 -> T3", "1 3 4", "T1 -rw-> T3 -rw-> T4", [(1, 3), (3, 4), (4, 1)]],
    "transactions anomaly": ["g2", "G2-item", "G2 (write skew)"],
    "schedules schedule": [
        STEPS,
        "\n".join(f"{number}. {step}" for number, step in enumerate(STEPS, 1)),
        "; ".join(STEPS).replace("->", " to ").replace("request", "deliver RequestVote from"),
        " ".join(STEPS).replace("vote n4->", "n4 votes for "),
        ", ".join(STEPS).replace("vote n4->n2", "vote for n2 from n4").replace("n3->n1", "to n1 from n3"),
    ],
}
MALFORMED = {
    "vector-clocks vector": ["d = (5, 3, 3)", "e ="],
    "quorums versions": ["n7, n8", "v1"],
    "lamport-clocks timestamps": ["5 5", "5 5 -3", "5 5 3.5", {3, 4, 5}, "d=5 d=5 l=3", "553", None],
    "lamport-clocks concurrent": ["a-c, k, l", "a..c", "all except d", "z"],
    "linearizability order": ["yes", True, "B A D", "BADFECGG", set("ABCDEFG"), "G<-C<-E<-F<-D<-A<-B"],
    "quorums stale": [",", "->", "replicas"],
    "raft-logs commit_index": ["2 or 3", "9" * 6000, True, "²"],
    "paxos value": ["blue or yellow", "not blue"],
    "transactions cycle": ["T1", "T1 T5", {"T1", "T3", "T4"}],
    "transactions anomaly": ["G2 or G1c"],
    "schedules schedule": ["request n2", "request n2->n9", "none", []],
}


@pytest.mark.parametrize(("status", "table"), [("correct", CORRECT), ("malformed", MALFORMED)])
def test_a_clear_answer_is_read_and_an_unclear_one_is_not_marked(status, table):
    for where, answers in table.items():
        family, name = where.split()
        [part] = [part for part in practice(family).parts if part.name == name]
        for answer in answers:
            mark = part.mark(answer)
            assert mark.status == status, (where, answer, mark)
            assert (part.form in mark.feedback) == (status == "malformed")


@pytest.mark.parametrize(
    ("family", "name", "answer", "evidence"),
    [
        ("lamport-clocks", "timestamps", "4 5 3", "e → f → g → h → d"),
        ("vector-clocks", "vector", "5 3 0", "k → e"),
        ("cuts", "cut", "h j", "m3 is sent at k (outside the cut) and received at g (inside the cut)"),
        ("linearizability", "order", "DFBAECG", "B ended before D started"),
        ("linearizability", "order", "no, not linearisable", "B, A, D, F, E, C, G is a valid order"),
        ("quorums", "smallest_r", 1, "missed by a read from n6"),
        ("raft-logs", "electable", "2 3 4 5", "n4 is refused by n2, n3, n5"),
        ("paxos", "possible", "blue", "Among n1, n2, n4"),
        ("transactions", "cycle", "T4 T3 T1", "No edge leads from T4 to T3"),
        ("schedules", "schedule", STEPS[1:], "n4 has sent no vote to n2"),
        ("schedules", "schedule", STEPS[:-1], "n3 has a count of 2"),
    ],
)
def test_a_wrong_answer_gets_its_counterexample(family, name, answer, evidence):
    marked = practice(family).answer(**{name: answer})
    assert marked.marks[name].status == "wrong"
    assert evidence in marked.text()


@pytest.mark.parametrize("seed", range(8))
def test_edges_can_be_written_one_by_one_in_any_order(seed):
    edges, cycle, _ = practice("transactions", seed).parts
    source = edges.question[-3:-1]
    targets = edges.key.split(", ")
    for form in ("{}->{}", "{} -rw-> {}", "{} → {} (ww)"):
        assert edges.mark(", ".join(form.format(source, target) for target in targets))
    assert edges.mark(", ".join(f"{target} (wr)" for target in targets))
    assert edges.mark(f"{source}, {edges.key}").status == "wrong"
    assert not edges.mark(f"{targets[0]}->{source}")
    names = cycle.key.split(", ")
    if len(names) > 2:
        pairs = list(itertools.pairwise([*names, names[0]]))
        for order in itertools.permutations(pairs):
            assert cycle.mark(", ".join(f"{a}->{b}" for a, b in order))
            assert not cycle.mark(", ".join(f"{b}->{a}" for a, b in order))


@pytest.mark.parametrize("family", FAMILIES)
def test_no_answer_raises_injects_markup_or_changes_the_problem(family):
    problem = practice(family)
    before = problem.html()
    chance = random.Random(family)
    pieces = [*"-,.:=()`0 9\n٣", "none", "all", "<img>", "->", "yes", "restart"]
    pieces += [word for part in problem.parts for word in part.key.split()]
    texts = [chance.choice(["", " "]).join(chance.choices(pieces, k=chance.randint(1, 6))) for _ in range(200)]
    for answer in [*texts, object(), print, b"a", 1e99, range(10**12), [[[]]], {1: 2}]:
        assert "<img" not in problem.answer(*[answer] * len(problem.parts)).html()
    assert problem.html() == before
    assert problem.answer(*[part.key for part in problem.parts])


@pytest.mark.parametrize(
    ("call", "advice"),
    [
        (lambda: practice("raft"), "raft-logs"),
        (lambda: practice("cuts", seed=None), "whole number"),
        (lambda: practice("paxos").answer(valeu="red"), "value="),
        (lambda: practice("paxos").answer("red", value="red"), "value="),
        (lambda: practice("lamport-clocks").answer(5, 5, 3), "quotes"),
    ],
)
def test_a_wrong_call_says_what_to_write(call, advice):
    with pytest.raises(LearnerError, match=advice):
        call()
