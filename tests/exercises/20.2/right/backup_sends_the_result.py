"""Let the backup answer the client, and the primary answer retries of completed commands."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "            self.view = message",
        """\
            if self.queue:
                # The backup may have answered this command already.
                apply_command(self.data, self.sessions, self.queue[0])
            self.view = message""",
    ),
    (
        "        self.queue = []",
        """\
        self.queue = []
        self.done = []""",
    ),
    ("if self.view.backup is None:", "if self.view.backup is None or message in self.done:"),
    (
        "                self.answer(self.queue.pop(0), ctx)",
        """\
                command = self.queue.pop(0)
                self.done.append(command)
                apply_command(self.data, self.sessions, command)""",
    ),
    (
        "                apply_command(self.data, self.sessions, message.command)",
        """\
                result = apply_command(self.data, self.sessions, message.command)
                ctx.send(message.command["client"], result)""",
    ),
)
