"""Counts a failed commit message as an acknowledgement, and forgets the decision.

MongoDB's two-phase commit coordinator was reported to take a participant's error for an acknowledgement of the commit.
It reported success while that shard remained prepared.

Reported in: https://jira.mongodb.org/browse/SERVER-106075
"""

import contextlib
import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent


class Store(base.Store):
    def forget(self, attempt):
        self.decisions.pop(attempt, None)


class Router(base.Router):
    async def announce(self, attempt, decision, groups):
        await super().announce(attempt, decision, groups)
        if decision["commit"]:
            with contextlib.suppress(TimeoutError):
                await self.groups.submit(groups[0], ["forget", attempt])


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
