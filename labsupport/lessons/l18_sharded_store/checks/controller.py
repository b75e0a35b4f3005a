"""The check of milestone 18.1: the controller's configurations must be balanced, minimal, deterministic and durable."""

from __future__ import annotations

import itertools
import json
import string
from collections.abc import Sequence
from typing import Any, NoReturn

from labsupport.checks.run import Cited, situation
from labsupport.checks.trial import SEEDS
from labsupport.checks.weighted import opening
from labsupport.lessons.l18_sharded_store.checks.store_trial import StoreTrial
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS
from labsupport.lessons.l18_sharded_store.deployment import LAST_RESPONSE
from labsupport.lessons.l18_sharded_store.failures import StoreFailed, Symptom
from labsupport.lessons.l18_sharded_store.groups import SNAPSHOT_THRESHOLD
from labsupport.node.trace import Trace
from labsupport.sim.evidence import About

# A script consists of commands for the controller and of these two faults.
RESTART_ALL = ["restart all replicas"]
CRASH_LEADER = ["crash the leader"]


def fewest_moves(owners: Sequence[str | None], groups: Sequence[str]) -> int:
    """Return how many shards must change their owner, at least, to balance the shards among `groups`."""
    share, remainder = divmod(NUM_SHARDS, len(groups))
    counts = [owners.count(group) for group in groups]
    kept_within_share = sum(min(count, share) for count in counts)
    kept_above_share = min(remainder, sum(count > share for count in counts))
    return NUM_SHARDS - kept_within_share - kept_above_share


def _fail(
    sentence: str,
    *,
    misconception: str = "",
    expected: object = "",
    got: object = "",
    about: About = LAST_RESPONSE,
    requirement: Cited = "",
) -> NoReturn:
    raise StoreFailed(
        Symptom.WRONG_RESULT,
        sentence,
        misconception=misconception,
        expected=expected,
        got=got,
        about=about,
        requirement=requirement,
    )


def _response_to(command: list, trace: Trace) -> About:
    """Return the controller's first response after it received `command`."""
    events = itertools.dropwhile(lambda event: event.fields.get("command") != command, trace)
    return next(filter(LAST_RESPONSE.matches, events), None)


def _essentials(result: Any) -> Any:
    """Return the specified parts of a result, without additional keys or the text of an error."""
    if not isinstance(result, dict):
        return result
    if "error" in result:
        return "an error"
    return {name: result.get(name) for name in ("number", "groups", "shards")}


class Specification:
    """The requirements for the controller's results. It accepts any assignment that is balanced and minimal."""

    def __init__(self) -> None:
        self.configs: list[dict[str, Any]] = [{"number": 0, "groups": [], "shards": [None] * NUM_SHARDS}]
        self.results: dict[str, Any] = {}

    def observe(self, command: list, full_result: Any) -> None:
        """Record the controller's result for the next command, and raise `StoreFailed` if it is wrong."""
        result = _essentials(full_result)
        if command[0] == "query":
            self._require_stored(command, result)
            return
        request_id = command[1]
        if request_id not in self.results:
            self._require_change(command, result)
            self.results[request_id] = result
        elif result != self.results[request_id]:
            _fail(
                f"the retry of {json.dumps(command)} did not return the original result",
                misconception="applies_retry_again",
                expected=self.results[request_id],
                got=result,
            )

    def _require_stored(self, command: list, result: Any) -> None:
        number = command[1]
        expected = self.configs[number if number is not None and number < len(self.configs) else -1]
        if result != expected:
            is_old = expected is not self.configs[-1]
            has_number = isinstance(result, dict) and result["number"] == expected["number"]
            _fail(
                f"{json.dumps(command)} did not return configuration {expected['number']} as it was created",
                misconception="modifies_old_configuration" if is_old and has_number else "",
                requirement=1 if len(self.configs) == 1 else 8,
                expected=expected,
                got=result,
            )

    def _groups_after(self, command: list) -> list[str] | None:
        """Return the groups after a command, or None if the command is invalid."""
        groups = set(self.configs[-1]["groups"])
        kind, _, *arguments = command
        if kind == "join":
            return sorted(groups.union(arguments[0])) if groups.isdisjoint(arguments[0]) else None
        if kind == "leave":
            return sorted(groups.difference(arguments[0])) if set(arguments[0]) < groups else None
        shard, group = arguments
        return sorted(groups) if group in groups and 0 <= shard < NUM_SHARDS else None

    def _require_change(self, command: list, result: Any) -> None:
        text = json.dumps(command)
        groups = self._groups_after(command)
        if groups is None:
            if result != "an error":
                _fail(
                    f"{text} is invalid when the groups are {self.configs[-1]['groups']}, but it was not rejected",
                    misconception="accepts_invalid_command",
                    expected='a dictionary with the key "error"',
                    got=result,
                )
            return
        number = len(self.configs)
        owners = result["shards"] if isinstance(result, dict) else None
        has_all_shards = isinstance(owners, list) and len(owners) == NUM_SHARDS
        if not has_all_shards or (result["number"], result["groups"]) != (number, groups):
            expected = f"number {number}, groups {groups} and a list of {NUM_SHARDS} owners"
            _fail(f"{text} did not return the next configuration", expected=expected, got=result, requirement=2)
        if command[0] == "move":
            moved = list(self.configs[-1]["shards"])
            moved[command[2]] = command[3]
            if owners != moved:
                _fail(f"{text} must reassign that shard and no other", expected=moved, got=owners, requirement=5)
        else:
            self._require_rebalanced(text, result["shards"], groups)
        self.configs.append(result)

    def _require_rebalanced(self, text: str, owners: list, groups: list[str]) -> None:
        for shard, owner in enumerate(owners):
            if owner not in groups:
                _fail(
                    f"after {text}, the owner of shard {shard} is {owner!r}, which is not one of the groups",
                    misconception="shard_without_owner",
                    expected=f"one of {groups}",
                    got=owners,
                )
        counts = {group: owners.count(group) for group in groups}
        if max(counts.values()) - min(counts.values()) > 1:
            _fail(
                f"after {text}, one group has {max(counts.values())} shards and another has {min(counts.values())}",
                misconception="unbalanced",
                expected="numbers of shards that differ by at most 1",
                got=counts,
            )
        previous = self.configs[-1]["shards"]
        moves = sum(old != new for old, new in zip(previous, owners, strict=True))
        if moves > (minimum := fewest_moves(previous, groups)):
            _fail(
                f"{text} moved {moves} shards, although moving {minimum} would have balanced the groups",
                misconception="moves_too_many",
                expected=f"{minimum} changes to {previous}",
                got=owners,
            )


class ControllerCheck(StoreTrial):
    """Send scripts of commands to the controller, and compare its results with the `Specification`."""

    passed = "every configuration was balanced with the fewest moves, and survived retries, restarts and leader changes"

    @situation("the first group joins", requirement=2)
    @opening
    def first_join(self) -> None:
        self.require_correct(_with_ids([["join", ["g1"]]]))

    @situation("groups join and leave one at a time", requirement=2)
    def groups_join_and_leave(self) -> None:
        groups = self.random.sample(["g1", "g2", "g3", "g4"], 4)
        joins = [["join", [group]] for group in groups]
        leaves = [["leave", [group]] for group in self.random.sample(groups, 3)]
        self.require_correct([["query", None], *_with_ids([*joins, *leaves]), ["query", None], ["query", 99]])

    @situation("a group joins after shards were moved by hand", requirement=4)
    def join_after_manual_moves(self) -> None:
        for favorite in ("g1", "g2"):
            moves = [["move", shard, favorite] for shard in self.random.sample(range(NUM_SHARDS), 6)]
            self.require_correct(_with_ids([["join", ["g1", "g2"]], *moves, ["join", ["g3"]]]))

    @situation("there are more groups than shards", requirement=3)
    def more_groups_than_shards(self) -> None:
        groups = [f"g{number}" for number in self.random.sample(range(1, 14), 13)]
        changes: list[list] = [
            ["join", groups[:9]],
            ["join", groups[9:12]],
            ["join", groups[12:]],
            ["leave", groups[:2]],
        ]
        self.require_correct(_with_ids([*changes, ["leave", groups[2:10]]]))

    @situation("old configurations are queried", requirement=8)
    def queries_for_old_configurations(self) -> None:
        changes = [["join", ["g1"]], ["join", ["g2", "g3"]], ["move", 0, "g2"], ["move", 0, "g3"], ["leave", ["g2"]]]
        self.require_correct([*_with_ids(changes), *(["query", number] for number in range(7))])

    @situation("commands are invalid", requirement=6)
    def invalid_commands(self) -> None:
        invalid = [
            ["join", ["g3", "g1"]],
            ["leave", ["g1", "g3"]],
            ["leave", ["g1", "g2"]],
            ["move", 0, "g3"],
            ["move", NUM_SHARDS, "g1"],
            ["move", -1, "g1"],
        ]
        self.require_correct([*_with_ids([["join", ["g1", "g2"]], *invalid]), ["query", None]])

    @situation("commands are retried after later ones", requirement=7)
    def retries_after_later_commands(self) -> None:
        changes = [["join", ["g1"]], ["leave", ["g2"]], ["join", ["g2", "g3"]], ["move", 0, "g2"], ["leave", ["g3"]]]
        commands = _with_ids(changes)
        self.require_correct([*commands, *reversed(commands), ["query", None]])

    @situation("random commands", requirement=2)
    def random_commands(self) -> None:
        self.require_correct(self.random_script(40))

    @situation("the same commands run twice, with other group names in the same order", requirement=9)
    def same_commands_with_other_group_names(self) -> None:
        # Two sets of names can happen to have a similar hash order, so one comparison is not enough.
        for _ in range(4):
            self.require_same_results_after_renaming()

    def require_same_results_after_renaming(self) -> None:
        """Run a random script with two sets of group names, and compare the results."""
        names = sorted("".join(self.random.choices(string.ascii_lowercase, k=6)) for _ in range(7))
        renaming = {f"g{number}": name for number, name in enumerate(names, start=1)}
        seed = self.random.randrange(SEEDS)

        def run(script: Sequence[list]) -> None:
            renamed_results = self.results_of(_renamed(list(script), renaming), seed=seed + 1)
            results = self.results_of(script, seed=seed)
            restored = _renamed(renamed_results, {name: group for group, name in renaming.items()})
            for command, result, other in zip(script, results, restored, strict=True):
                if result != other:
                    _fail(
                        f"{json.dumps(command)} produced different configurations in two runs of the same commands",
                        misconception="nondeterministic",
                        expected=result,
                        got=other,
                        about=_response_to(command, self.world.trace),
                    )

        self.run_and_shrink(self.random_script(25), run)

    @situation("the controller restarts from a snapshot", requirement=10)
    def restart_from_snapshot(self) -> None:
        commands = _with_ids([["join", ["g1"]], ["join", ["g2"]], ["move", 0, "g2"], ["leave", ["g1"]]])
        queries = [["query", number] for number in range(5)]
        script = [*commands, RESTART_ALL, *queries, *commands, ["join", "last", ["g3"]]]
        seed = self.random.randrange(SEEDS)

        def run(steps: Sequence[list]) -> None:
            try:
                self.results_of(steps, seed=seed)
            except StoreFailed as failure:
                # The earlier cases have passed with the same kinds of command, so the restart is the cause.
                if failure.symptom is Symptom.WRONG_RESULT and self.world.trace.of_kind("restart"):
                    failure.misconception = "incomplete_snapshot"
                raise

        self.run_and_shrink(script, run)

    @situation("the leader of three replicas crashes between commands", requirement=10)
    def leader_crashes(self) -> None:
        script = self.random_script(24)
        for position in (18, 12, 6):
            script.insert(position, CRASH_LEADER)
        self.require_correct(script, replicas=3)

    @situation("random commands for many groups, with and without restarts", requirement=10)
    def random_commands_with_restarts(self) -> None:
        script = self.random_script(120, num_groups=self.random.choice([4, 9, 14]))
        # Commands under new IDs are often invalid, in a way that depends on the current groups.
        for number, (kind, _, *arguments) in enumerate(self.random.sample(script, 25)):
            if kind != "query":
                script.insert(self.random.randrange(len(script)), [kind, f"other{number}", *arguments])
        script[:0] = [["leave", "early1", ["g1"]], ["move", "early2", 0, "g1"], ["query", 1]]
        for _ in range(4):
            script.insert(self.random.randrange(len(script)), RESTART_ALL)
        script += [RESTART_ALL, *script[:8], ["query", 0]]
        seed = self.random.randrange(SEEDS)

        def run(steps: Sequence[list]) -> None:
            commands = [step for step in steps if step != RESTART_ALL]
            expected = self.results_of(commands, seed=seed)
            try:
                results = self.results_of(steps, seed=seed)
            except StoreFailed as failure:
                failure.misconception = "incomplete_snapshot" if failure.symptom is Symptom.WRONG_RESULT else ""
                raise
            for command, result, other in zip(commands, results, expected, strict=True):
                if result != other:
                    _fail(
                        f"{json.dumps(command)} had another result in a run with restarts",
                        expected=other,
                        got=result,
                        about=_response_to(command, self.world.trace),
                    )

        self.run_and_shrink(script, run)

    def random_script(self, length: int, num_groups: int = 7) -> list[list]:
        """Return random commands for the groups g1, g2 and so on. Most of them are valid, and some are retries."""
        groups = [f"g{number}" for number in range(1, num_groups + 1)]
        members: list[str] = []
        script: list[list] = []
        for number in range(1, length + 1):
            outside = [group for group in groups if group not in members]
            kind = self.random.choice(["join", "join", "leave", "leave", "move", "query", "retry"])
            if len(members) < 2 or (kind == "join" and outside):
                chosen = self.random.sample(outside, min(self.random.randint(1, 3), len(outside)))
                members += chosen
                script.append(["join", f"id{number}", chosen])
            elif kind == "leave":
                chosen = self.random.sample(members, self.random.randint(1, min(2, len(members) - 1)))
                members = [group for group in members if group not in chosen]
                script.append(["leave", f"id{number}", chosen])
            elif kind == "move":
                script.append(["move", f"id{number}", self.random.randrange(NUM_SHARDS), self.random.choice(groups)])
            elif kind == "query":
                script.append(["query", self.random.randrange(number)])
            else:
                script.append(self.random.choice(script))
        return script

    def require_correct(self, script: Sequence[list], replicas: int = 1) -> None:
        """Run a script, and report its shortest failing part if a result is wrong."""
        seed = self.random.randrange(SEEDS)

        def run(steps: Sequence[list]) -> None:
            self.results_of(steps, seed=seed, replicas=replicas)

        self.run_and_shrink(script, run)

    def results_of(self, script: Sequence[list], seed: int, replicas: int = 1) -> list[Any]:
        """Run a script on a new controller, check each result, and return the results."""
        store = self.create(groups=(), replicas=replicas, seed=seed)
        specification = Specification()
        results = []
        for command in script:
            if command == RESTART_ALL:
                store.network.announce("queries the controller until it has taken a snapshot")
                for _ in range(SNAPSHOT_THRESHOLD + 2):
                    store.wait(store.start_command(CONTROLLER, ["query", None], is_traced=False))
                store.crash(CONTROLLER, for_s=0.1)
            elif command == CRASH_LEADER:
                store.crash(store.last_responder(CONTROLLER), for_s=0.5)
            else:
                result = store.submit(CONTROLLER, command)
                specification.observe(command, result)
                results.append(_essentials(result))
        return results


def _with_ids(changes: Sequence[Any]) -> list[list]:
    """Insert a different request ID into each command."""
    return [[kind, f"id{number}", *rest] for number, (kind, *rest) in enumerate(changes, start=1)]


def _renamed(value: Any, names: dict[str, str]) -> Any:
    """Return a copy of a JSON value in which the strings listed in `names` are replaced."""
    if isinstance(value, list):
        return [_renamed(item, names) for item in value]
    if isinstance(value, dict):
        return {key: _renamed(item, names) for key, item in value.items()}
    return names.get(value, value)
