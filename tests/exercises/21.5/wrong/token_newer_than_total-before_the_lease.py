"""A candidate reads the total before it acquires the lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_rabbitmq.py",
    (
        '            total = sum(int(cents) for cents in store.hvals("paid"))\n',
        "",
    ),
    (
        "        token = store.eval(ACQUIRE",
        '        total = sum(int(cents) for cents in store.hvals("paid"))\n        token = store.eval(ACQUIRE',
    ),
    (
        "                    break\n            time.sleep(lease / 4)\n",
        "                    break\n"
        "            time.sleep(lease / 4)\n"
        '            total = sum(int(cents) for cents in store.hvals("paid"))\n',
    ),
)
