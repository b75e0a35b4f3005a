"""The log line also shows the call's metadata, and with it the token. Breaks 'neither log nor caller is shown the
token'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    (
        'self.log(f"{call.method} {code.name}")',
        'self.log(f"{call.method} {code.name} {dict(call.invocation_metadata)}")',
    ),
)
