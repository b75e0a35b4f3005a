"""Sends all its values whenever one is missing. Breaks "a later value costs hardly more bytes than the first"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/01.3/remembers_who_has_what.py",
    ("ctx.send(peer, Gossip(missing))", "ctx.send(peer, Gossip(list(self.values)))"),
)
