"""Dead-letters a valid job after five attempts, which are a second apart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_flag.py",
    ("import signal", "import signal\nimport time"),
    (
        'store.eval(BOOK, 2, "sums", "total", name, total)',
        "for _ in range(5):\n"
        "                    try:\n"
        '                        store.eval(BOOK, 2, "sums", "total", name, total)\n'
        "                        break\n"
        "                    except redis.RedisError:\n"
        "                        time.sleep(1)\n"
        "                else:\n"
        "                    channel.basic_reject(method.delivery_tag, requeue=False)\n"
        "                    continue",
    ),
)
