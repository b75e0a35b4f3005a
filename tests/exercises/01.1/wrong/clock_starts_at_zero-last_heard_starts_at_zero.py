"""Takes 0 as the time of the start, so with a clock that is ahead it suspects living peers at once. Breaks "nobody
is suspected for two lost heartbeats"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        "self.heard = {peer: ctx.now() for peer in ctx.peers}",
        "self.heard = {peer: 0.0 for peer in ctx.peers}",
    ),
)
