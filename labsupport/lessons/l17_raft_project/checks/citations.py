"""Choose the requirement that a failure breaks, from its rule and from what its servers have been through.

All milestones share their rules, so a requirement is cited by a name that lesson.py lists under `known_as`.
"""

from __future__ import annotations

from labsupport.lessons.l17_raft_project.checks.violations import Rule
from labsupport.node.verdict import Cited
from labsupport.sim.scripted import BrokenInvariant, ScriptedWorld

# The rules that have a name in the Raft paper, which the learner can look up.
PROPERTIES = {
    Rule.ELECTION_SAFETY: "Election Safety",
    Rule.ELECTION_RESTRICTION: "Election restriction",
    Rule.LOG_MATCHING: "Log Matching",
    Rule.LEADER_COMPLETENESS: "Leader Completeness",
    Rule.ONE_ORDER: "State Machine Safety",
}
# The contract has no numbers, so its rules are cited in words.
CONTRACT = {
    Rule.MESSAGE_FORMAT: "the messages between servers have the fields that the contract describes",
    Rule.RESPONSE_FORMAT: "a request gets at most one response, with `ctx.reply` and as the contract describes it",
    Rule.MESSAGE_RATE: "the servers stay below the contract's limit on messages per second",
}
REQUIREMENTS = {
    Rule.TERM_ORDER: "term order",
    Rule.STALE_REQUEST: "stale request",
    Rule.STEP_DOWN: "step down",
    Rule.ONE_VOTE: "one vote",
    Rule.ELECTION_QUORUM: "quorum",
    Rule.ELECTION_SAFETY: "one leader",
    Rule.ELECTION_RESTRICTION: "restriction",
    Rule.TRUE_LOG_END: "log end",
    Rule.LOG_MATCHING: "matching logs",
    Rule.TRUE_ACKNOWLEDGEMENT: "acknowledgement",
    Rule.SAVE_FIRST: "durable log",
    Rule.KEEP_ACKNOWLEDGED: "kept entries",
    Rule.COMMIT_QUORUM: "commit",
    Rule.COMMIT_OWN_TERM: "earlier term",
    Rule.LEADER_COMPLETENESS: "complete leader",
    Rule.MEMBERS_ONLY: "outsider",
    Rule.ONE_CHANGE: "one change",
    Rule.CHANGE_AFTER_COMMIT: "one change",
    Rule.OWN_RESULT: "own result",
    Rule.AT_MOST_ONCE: "apply",
    Rule.SESSION_ORDER: "session order",
    Rule.APPLY_COMMITTED: "apply",
    Rule.ONE_ORDER: "one order",
    Rule.FRESH_READ: "fresh read",
    Rule.TRUE_REFUSAL: "true refusal",
    Rule.COMPACTION: "compaction",
}
# A later milestone restates some requirements for its own feature. Each table maps a name to that restatement.
AFTER_RESTART = {
    "term order": "durable term",
    "one vote": "durable vote",
    "kept entries": "durable log",
    "apply": "rebuilt state",
}
AFTER_RESTART_WITH_SNAPSHOTS = dict.fromkeys(("kept entries", "log end", "apply", "one order"), "recovery")
AFTER_INSTALLATION = dict.fromkeys(("kept entries", "log end", "durable log"), "installation")
AFTER_CHANGE = dict.fromkeys(("members", "quorum", "commit"), "configuration")


def requirement_of(broken: BrokenInvariant, rule: Rule, world: ScriptedWorld, *, compacts: bool) -> Cited:
    """Return the requirement that a failure breaks, or "" for that of its test case.

    Args:
        broken: The failure. If it names a requirement, that takes the place of its rule's. A restart before
            its `since_s`, the time of the broken promise, is no explanation.
        rule: The failure's rule.
        world: The simulation that has failed.
        compacts: Whether the servers take snapshots.
    """
    name = broken.requirement or REQUIREMENTS.get(rule) or CONTRACT.get(rule, "")
    if isinstance(name, int):
        return name
    involved = broken.nodes or world.servers
    has_restarted = any(
        event.node in involved and event.at_s >= broken.since_s for event in world.trace.of_kind("restart")
    )
    received = {event.label for event in world.trace.of_kind("deliver") if event.node in involved}
    has_changes = any("members" in str(packet.fields.get("entries")) for packet in world.packets.values())
    for applies, restatements in (
        (has_restarted and compacts, AFTER_RESTART_WITH_SNAPSHOTS),
        (has_restarted, AFTER_RESTART),
        ("install_snapshot" in received, AFTER_INSTALLATION),
        (has_changes, AFTER_CHANGE),
    ):
        if applies and name in restatements:
            return restatements[name]
    return name
