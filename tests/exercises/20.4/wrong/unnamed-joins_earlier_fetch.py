"""Break requirement 1: a get shares a fetch that began before an append returned."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
        self.entries = {}
""",
        """\
        self.entries = {}
        self.waiting = {}
""",
    ),
    (
        """\
        epoch = self.epochs[key]
""",
        """\
        self.waiting.setdefault(key, []).append(message)
        if len(self.waiting[key]) > 1:
            return
        epoch = self.epochs[key]
""",
    ),
    (
        """\
            fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
        except TimeoutError:
""",
        """\
            fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
        except TimeoutError:
            del self.waiting[key]
""",
    ),
    (
        """\
        ctx.send(message.client, CommandResult(message.seq, fill.value))
""",
        """\
        for get in self.waiting.pop(key):
            ctx.send(get.client, CommandResult(get.seq, fill.value))
""",
    ),
)
