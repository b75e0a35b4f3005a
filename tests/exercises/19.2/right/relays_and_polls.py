"""Relay each delivered post, and examine the queue every 40 ms."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/one_pass_per_tick.py",
    (
        "        self.deliver_ready(ctx)",
        """\
        while self.deliver_ready(ctx):
            pass""",
    ),
    (
        "        for origin in ctx.peers:",
        """\
        progress = False
        for origin in ctx.peers:""",
    ),
    (
        '                ctx.send("app", Deliver(post.text))',
        """\
                ctx.send("app", Deliver(post.text))
                for peer in ctx.peers:
                    ctx.send(peer, post)
                progress = True
        return progress""",
    ),
)
