"""Each entry carries a tag after its command, which is removed when the entry is applied."""

from tests.lessons.edited_solution import edited

Clients = edited(
    "x-10-5",
    "Clients",
    ("self.propose(command, ctx)", "self.propose([*command, ctx.me], ctx)"),
    (
        "    def handle_applied_entry",
        "    def apply_command(self, command):\n"
        '        length = {"read": 2, "write": 3, "cas": 4}[command[0]]\n'
        "        return super().apply_command(command[:length])\n"
        "    def handle_applied_entry",
    ),
)
