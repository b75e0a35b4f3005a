"""Tells a client what follows without a gap, and copies each record once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/leaves_gaps.py",
    (
        """\
        logs = {key: self.logs.get(key, []) for key in message.offsets}
        ctx.reply(message, PollOk({key: [one for one in logs[key] if one[0] >= message.offsets[key]] for key in logs}))
""",
        """\
        found = {}
        for key, offset in message.offsets.items():
            log, found[key] = dict(self.logs.get(key, [])), []
            while offset in log:
                found[key].append([offset, log[offset]])
                offset += 1
        ctx.reply(message, PollOk(found))
""",
    ),
)
