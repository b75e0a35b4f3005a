"""The leader consults the session only when a request arrives."""

from labsupport.lessons.l17_raft_project.contract import as_client_request, result_response
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_client_request(self, message, sender, ctx):
        session = self.sessions.get(as_client_request(message).client_id)
        if session is not None and message.sequence <= session["sequence"]:
            ctx.reply(message, result_response(message, session["result"]))
        else:
            super().on_client_request(message, sender, ctx)

    def execute(self, entry):
        client_id, _ = entry.get("session", (None, None))
        self.sessions.pop(client_id, None)
        return super().execute(entry)
