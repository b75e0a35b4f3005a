"""Sets the mark and adds to the total in two commands; a death in between loses the sum. Breaks 'nothing is lost,
whatever dies'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        '''\

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""
''',
        "",
    ),
    (
        """\
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
""",
        """\
        if store.hsetnx("sums", job_id, value):
            store.incrby("total", value)
""",
    ),
)
