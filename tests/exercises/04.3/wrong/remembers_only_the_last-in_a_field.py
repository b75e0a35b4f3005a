"""The last order's id in the account is mark enough: {'total', 'last'}; a redelivery always follows at once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/one_at_a_time.py",
    (
        '"orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1)',
        '"orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)',
    ),
    (
        """\
        if order["id"] not in account["orders"]:
            account["total"] += amount
""",
        """\
        if order["id"] != account.get("last"):
            account["total"] += amount
            account["last"] = order["id"]
""",
    ),
)
