"""It omits `last`, so the server rejects every update, and the loop retries forever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(globals(), "exercises/04.3/base/1.py", (", last=entry.revision)", ")"))
