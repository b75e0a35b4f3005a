"""Jobs wait behind a charge that hangs."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    channel.basic_qos(prefetch_count=1)\n",
        "",
    ),
    (
        ', timeout=float(env["LEASE_S"])).approved',
        ").approved",
    ),
)
