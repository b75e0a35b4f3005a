"""A denied candidate gets no response."""

from tests.lessons.edited_solution import edited

Elections = edited(
    "x-10-1",
    "Elections",
    ("        ctx.send(sender, RequestVoteResponse(self.c", "            ctx.send(sender, RequestVoteResponse(self.c"),
)
