"""Define Raft's safety and liveness properties in terms of the notes that servers and clients record."""

from __future__ import annotations

from labsupport.sim.core import Property


class OneLeaderPerTerm(Property):
    hears = ("leader",)

    def __init__(self):
        self.leaders = {}

    def heard(self, world, node, what, facts):
        other = self.leaders.setdefault(facts["term"], node)
        return f"{other} and {node} both lead in term {facts['term']}" if other != node else ""


class EqualEntries(Property):
    """Check that no two nodes apply different entries at the same log index."""

    hears = ("applied",)

    def __init__(self):
        self.applied = {}

    def heard(self, world, node, what, facts):
        mine = (facts["term"], facts["command"])
        other, first = self.applied.setdefault(facts["index"], (mine, node))
        return f"at index {facts['index']} {first} applied {other} and {node} {mine}" if other != mine else ""


class FreshReads(Property):
    """Check that a read returns no older version than any operation that completed before the read began."""

    hears = ("call", "fresh")

    def __init__(self):
        self.newest, self.floor = 0, {}

    def heard(self, world, node, what, facts):
        if what == "call":
            self.floor[node, facts["number"]] = self.newest
        elif what == "fresh":
            floor = self.floor[node, facts["number"]]
            if facts["version"] < floor:
                return f"{node} saw version {facts['version']} after version {floor} had been seen"
            self.newest = max(self.newest, facts["version"])
        return ""


class CommitsInTheEnd(Property):
    """Check liveness: after the faults stop, at least one new entry must be applied."""

    hears = ("applied",)

    def __init__(self):
        self.highest, self.when_calm = 0, None

    def heard(self, world, node, what, facts):
        self.highest = max(self.highest, facts["index"])
        return ""

    def calmed(self, world):
        self.when_calm = self.highest

    def at_end(self, world):
        if self.when_calm is not None and self.highest < self.when_calm + 1:
            return f"nothing was applied after index {self.highest}, although the faults stopped seconds ago"
        return ""


SAFETY = (OneLeaderPerTerm, EqualEntries, FreshReads)
ALL = (*SAFETY, CommitsInTheEnd)
