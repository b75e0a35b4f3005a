"""Define the last part of each printed problem, which asks why. An instructor marks it, so notebooks do not have it."""

from __future__ import annotations

import dataclasses


@dataclasses.dataclass(frozen=True)
class Reason:
    """What a learner has to explain, and what earns its two points.

    Attributes:
        part: The name of the part whose answer needs a reason.
        rule: The general rule, which earns the first point.
        application: The use of that rule in this instance, which earns the second.
        request: The sentence that asks for the rule.
    """

    part: str
    rule: str
    application: str
    request: str = "State the general rule, and apply it to this case."


REASONS = {
    "lamport-clocks": Reason(
        "concurrent",
        "Two events are concurrent if no chain of local steps and messages leads from either to the other. "
        "Comparing Lamport timestamps is not enough.",
        "Rules out the other events by the chains that connect them to the given event.",
    ),
    "quorums": Reason(
        "stale",
        "A read is stale only if none of its R replicas has the acknowledged version or a later one.",
        "Counts the replicas with older versions, and compares their number with R.",
    ),
    "linearizability": Reason(
        "order",
        "The order must respect real time, and each read must return the latest write before it.",
        "Matches each read with its write in the order, or names the operations that contradict each other.",
    ),
    "raft-logs": Reason(
        "electable",
        "A candidate needs a majority. A server refuses its vote if its own last entry has a higher term, or the "
        "same term and a higher index.",
        "Compares the last entries to show which servers can collect three votes, and why any others cannot.",
    ),
    "schedules": Reason(
        "schedule",
        "An election is safe if each node votes once per term and a leader needs a majority of distinct voters, "
        "because two majorities overlap.",
        "Names the flaw in these rules, and shows how the schedule uses it.",
    ),
    "paxos": Reason(
        "possible",
        "A proposer takes the value with the highest ballot among a majority's promises. It may use its own only "
        "if none of them has accepted a value.",
        "Gives a majority for each listed value, and says why no majority allows another.",
    ),
    "transactions": Reason(
        "cycle",
        "Each edge fixes the order of two transactions, so an equivalent serial order exists only without a cycle.",
        "Justifies each edge of the cycle by its operations, or gives an order that every edge respects.",
        request="What does it imply for serializability, and why?",
    ),
    "vector-clocks": Reason(
        "vector",
        "A receive takes the maximum of each entry, so an entry counts that node's events in the causal past.",
        "Names the events that each entry counts, or shows the merges that lead to the vector.",
    ),
    "cuts": Reason(
        "inconsistent",
        "A cut is consistent if it contains the sending of every message whose receipt it contains.",
        "Says on which side of the cut each crossing message is sent and received.",
    ),
}
