"""Makes each participant ask the previous one for the outcome, although only the first stores the transaction record.

With two groups, the previous participant is the first. With three, the last one finds no record and aborts.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class ChainingClient(base.GroupClient):
    def __init__(self, ctx):
        super().__init__(ctx)
        self.last_participant = {}

    async def submit(self, group, command, **options):
        if command[0] == "prepare":
            _, attempt, number, _home, *request = command
            command = ["prepare", attempt, number, self.last_participant.get(attempt, group), *request]
            self.last_participant[attempt] = group
        return await super().submit(group, command, **options)


class Router(base.Router):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.groups = ChainingClient(ctx)
