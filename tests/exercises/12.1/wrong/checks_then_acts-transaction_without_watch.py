"""Asks whether the job is done, then writes in a transaction without WATCH. Breaks 'also when two workers have the
same job'."""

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
        if not store.hexists("sums", job_id):
            store.pipeline().hset("sums", job_id, value).incrby("total", value).execute()
""",
    ),
)
