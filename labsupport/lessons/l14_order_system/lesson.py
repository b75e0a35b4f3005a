"""Lesson 14: a fault-tolerant order system with a transactional outbox."""

from labsupport.checks.exercise import Activity, Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="A fault-tolerant order system",
    notebook="14_order_system",
    activities=(
        Activity("test", "Write a test that exposes a lost order"),
        Activity("review", "A design review", has_verdict=False),
    ),
    exercises=(
        Exercise(
            id="14.1",
            title="The transactional outbox",
            points=5,
            takes=("pay", "relay", "lead"),
            checked_by="labsupport.lessons.l14_order_system.checks.outbox:Outbox",
            requirements=(
                Requirement(
                    1,
                    "`pay` writes `orders/<order>` only once. Customers may retry at any time, even after their order "
                    "has been packed.",
                    ["charges_again"],
                    stage=3,
                ),
                Requirement(
                    1,
                    "`pay` charges the customer by writing the key `orders/<order>`.",
                    known_as=["the order is charged"],
                ),
                Requirement(
                    2,
                    "`pay` returns normally only if the order is paid.",
                    ["takes_silence_for_done"],
                    known_as=["`pay` returns once the order is paid"],
                ),
                Requirement(3, "Store pending events under the prefix `outbox/`."),
                Requirement(
                    3,
                    "Each event is eventually removed from the outbox.",
                    known_as=["each event is eventually removed from the outbox"],
                    stage=2,
                ),
                Requirement(
                    4,
                    "`relay` publishes each event to the queue `pack` as a JSON object with the fields `id` and "
                    "`order`. The packer packs one parcel for each distinct `id`.",
                ),
                Requirement(
                    5,
                    "Every paid order is packed exactly once, and no unpaid order is packed.",
                    [
                        "publishes_after_the_commit",
                        "publishes_before_the_commit",
                        "outbox_in_a_second_step",
                        "marked_before_confirmed",
                        "new_id_each_time",
                    ],
                ),
                Requirement(
                    5,
                    "Exactly the paid orders are packed, once each, even if the API service crashes or loses its etcd "
                    "connection.",
                    ["publishes_after_the_commit", "publishes_before_the_commit", "outbox_in_a_second_step"],
                    stage=3,
                ),
                Requirement(
                    5,
                    "Exactly the paid orders are packed, once each, even if any connection breaks.",
                    ["marked_before_confirmed"],
                    stage=4,
                ),
                Requirement(
                    5,
                    "Exactly the paid orders are packed, once each, even if the broker restarts or any process "
                    "crashes.",
                    ["forgets_persistence", "new_id_each_time"],
                    stage=5,
                ),
                Requirement(6, "Orders that are paid while `relay` is running are packed too.", ["strikes_off_unsent"]),
            ),
            stages={
                "Pay": StagePlan(
                    "basics",
                    ["the example's order is paid"],
                    requirements=[1, 2, 3],
                    question="The relay runs later, in another process, and can see only etcd. What must it find under "
                    "`outbox/order-1` to send what `send_event` sent? Which call stored the order in "
                    "`save_then_publish`?",
                    passage="The transactional outbox",
                    hint="In pay, use write_new to store the two keys of the example. The value of the outbox key "
                    "can be the event, as a JSON string.",
                ),
                "Relay": StagePlan(
                    "basics",
                    ["the example's event is relayed", "two orders are paid without faults"],
                    requirements=[3, 4, 5],
                    question="After the Example's payment, what are the key and the value in `pending`? Which lines of "
                    "`send_event` does the relay still need for that event? What would the next call of `relay` do if "
                    "those were all that you ran?",
                    passage="The transactional outbox",
                    hint="In relay, open a channel as send_event does. Publish each pending event, and delete its key.",
                ),
                "Survive failed payments": StagePlan(
                    "idea",
                    [
                        "the API service crashes during a payment, and the customer does not retry",
                        "the connection to etcd breaks during a payment, and the customer retries",
                    ],
                    requirements=[1, 5],
                    question="The API service crashes just after etcd has stored `orders/order-1`, and the customer "
                    "never retries. What does the relay find? What does `write_new` guarantee about the keys of one "
                    "call, and about those of two?",
                    passage="The transactional outbox",
                    hint="Write both keys in a single write_new call, and let its exceptions propagate.",
                ),
                "Lose no event": StagePlan(
                    "idea",
                    [
                        "new orders are paid while the relay is publishing",
                        "the connection to the broker breaks while an event is in flight",
                    ],
                    requirements=[5, 6],
                    question="`basic_publish` returns for order-1, but the connection breaks before the event reaches "
                    "RabbitMQ. What does your relay do next? Which message in the outbox's figure has it not waited "
                    "for?",
                    passage="The transactional outbox",
                    hint="Call `confirm_delivery` on the channel before you publish, as in lesson 12. Delete each key "
                    "only after the `basic_publish` of its own event has returned.",
                ),
                "Survive restarts": StagePlan(
                    "idea",
                    [
                        "the broker restarts while it holds an event",
                        "the leading scheduler crashes at each step of the relay",
                        "the leading scheduler is paused and resumes after a failover",
                        "a series of random faults",
                    ],
                    requirements=[5],
                    question="RabbitMQ confirms the event of order-1, and restarts before the packer receives it: the "
                    "queue is durable, but was your message on disk? If the relay instead crashes before its `delete`, "
                    "how does the packer recognize the second event?",
                    passage="The transactional outbox",
                    hint="Publish with a persistent `delivery_mode`, as in lesson 12, and give an event the same ID "
                    "every time it is sent.",
                ),
            },
            misconceptions={
                "publishes_after_the_commit": "Your pay function saved the order and then published the event itself. "
                "This is a dual write, and a crash between the two steps leaves a paid order that is never packed. "
                "Write the event to the outbox in the same transaction as the order, and let the relay publish it.",
                "publishes_before_the_commit": "Your pay function published the event before it saved the order. A "
                "published event cannot be withdrawn, so a crash between the two steps ships an unpaid order. Write "
                "the event to the outbox in the same transaction as the order, and let the relay publish it.",
                "outbox_in_a_second_step": "Your pay function wrote the order and its event in separate etcd "
                "requests. A crash between them stores one without the other, which is the dual-write problem again. "
                "Pass both keys to a single write_new call.",
                "charges_again": "Your pay function charged the customer again when the request was retried. A "
                "customer who receives no response cannot know that the first attempt succeeded. Write the order only "
                "if its key does not exist yet, as write_new does.",
                "takes_silence_for_done": "Your pay function returned normally after its connection to etcd broke. "
                "The customer was told that the payment had succeeded, although the order was never stored. Let the "
                "exception propagate so that the customer retries, or retry until etcd responds.",
                "strikes_off_unsent": "An order that was paid while your relay was running was never packed. This "
                "happens if the relay deletes events that arrived after it read the outbox. Delete only the keys "
                "whose events you have published.",
                "marked_before_confirmed": "Your relay deleted the outbox event before RabbitMQ had confirmed it. If "
                "the connection or the broker fails at that point, the event is lost and the order is never packed. "
                "Delete each event only after its publisher confirm has arrived.",
                "forgets_persistence": "Your event was lost when the broker restarted. A durable queue keeps only "
                "persistent messages across a restart, and the outbox no longer had a copy. Publish with "
                "delivery_mode set to persistent.",
                "new_id_each_time": "Your code sent events with different IDs for the same order. The packer detects "
                "duplicates by ID, so it packed a second parcel. Use the order's ID unchanged, or generate it once "
                "and store it in the outbox with the event.",
                "two_without_a_leader": "A former leader resumed after a pause and overwrote the new leader's "
                "schedule. A paused scheduler does not know that it has been replaced. Use the provided lead "
                "function, or make each write conditional on a fencing token as in exercise 09.2.",
            },
        ),
    ),
)
