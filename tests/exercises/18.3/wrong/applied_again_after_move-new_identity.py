"""Gives a request a new identity when it redirects it to another group.

YugabyteDB's client was reported to retry a write as a new request after a tablet split, so that both the parent and the
child tablet could apply it.

Reported in: https://github.com/yugabyte/yugabyte-db/issues/14005
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def try_owner(self, step, shard, request):
        client = f"{request['client']}@{self.config['shards'][shard]}"
        return await super().try_owner(step, shard, {**request, "client": client})
