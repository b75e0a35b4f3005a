"""A server that believes it is the leader answers reads from its own state."""

import importlib

from labsupport.lessons.l17_raft_project.contract import ClientResponse

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Server(base.Server):
    def on_client_request(self, message, sender, ctx):
        match message.command:
            case ["execute", shard, {"operations": [["read", key]]} as request] if self._raft.role == "leader":
                if self.machine.response_without_effect(shard, request) is None:
                    values = self.machine.serving[str(shard)]["data"].get(key, [])
                    return ctx.reply(message, ClientResponse({"status": "ok", "results": [values]}))
        return super().on_client_request(message, sender, ctx)
