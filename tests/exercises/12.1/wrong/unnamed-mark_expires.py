"""The ids that are done are remembered for a minute."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/keeps_ids_for_a_day.py",
    (
        "if redis.call('SET', 'done:' .. ARGV[1], 1, 'NX', 'EX', 86400) then",
        "if redis.call('SET', 'done:' .. ARGV[1], 1, 'NX', 'EX', 60) then",
    ),
)
