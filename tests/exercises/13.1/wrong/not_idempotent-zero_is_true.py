"""The script takes HSETNX's 0 for false, but in Lua it is true: each repeat is added to the total."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.1/right/decorator_and_script.py",
    (
        "if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then",
        "if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) then",
    ),
)
