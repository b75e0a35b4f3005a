"""The prefix lacks its colon."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        "\"SELECT gid FROM pg_prepared_xacts WHERE starts_with(gid, 'shop:') AND database = current_database()\"",
        "\"SELECT gid FROM pg_prepared_xacts WHERE starts_with(gid, 'shop') AND database = current_database()\"",
    ),
)
