"""Takes any GossipOk as a confirmation of all its values, also of later ones that were lost. Breaks "bring each
value to every node"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
    def on_gossip_ok(self, message, sender, ctx):
        self.has[sender].update(message.values)
""",
        """\
    def on_gossip_ok(self, message, sender, ctx):
        self.has[sender].update(self.values)
""",
    ),
)
