"""Reports a prepared transaction as unknown."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/inquiry_aborts.py",
    (
        """\
    def on_inquiry(self, message, sender, ctx):
""",
        """\
    def on_inquiry(self, message, sender, ctx):
        if message.txid in self.requests:
            return  # The votes are still being collected, and the participant will retry its inquiry.
""",
    ),
    (
        """\
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
            del self.states[txid]
""",
        """\
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
""",
    ),
    ('if self.states.get(name) == "prepared":', 'if self.states[name] == "prepared":'),
    (
        """\
        ctx.reply(message, State(message.txid, self.states.get(message.txid, "unknown")))
""",
        """\
        ctx.reply(message, State(message.txid, self.states.get(message.txid, "unknown").replace("prepared", "unknown")))
""",
    ),
)
