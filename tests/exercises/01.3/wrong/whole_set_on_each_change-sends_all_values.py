"""Sends all its values whenever one is missing. Breaks "a later value costs hardly more bytes than the first"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    ("ctx.send(peer, Gossip(missing))", "ctx.send(peer, Gossip(list(self.values)))"),
)
