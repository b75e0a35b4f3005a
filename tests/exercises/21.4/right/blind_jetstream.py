"""The worker needs no flush, because the job's acknowledgement follows the announcement on the same connection."""

from tests.lessons.edited_solution import edited_answer

edited_answer(globals(), "exercises/21.3/right/blind_jetstream.py")
