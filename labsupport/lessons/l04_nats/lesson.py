"""Lesson 04, Publish–subscribe with NATS: a subscriber, request/reply workers and a durable consumer."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Publish–subscribe with NATS",
    notebook="04_nats",
    exercises=(
        Exercise(
            id="04.1",
            title="A subscriber that starts and stops cleanly",
            points=3,
            takes=("subscriber",),
            checked_by="labsupport.lessons.l04_nats.checks.subscriber:Listening",
            stages={
                "Receive messages": StagePlan(
                    "basics",
                    [
                        "three messages for the prefix plant7.hall3",
                        "messages on subjects inside and outside the prefix",
                    ],
                    requirements=[1, 3, 5],
                    passage="Subjects and wildcards",
                    question=(
                        "Which of the lesson's five patterns matched both `plant.hall1` and "
                        "`plant.hall1.line3.heat`, but not `plant` itself? What is its counterpart for the prefix "
                        "`plant7.hall3`?"
                    ),
                    hint=(
                        'Await `nc.subscribe` with `cb=handle`. The subject is `f"{prefix}.>"`, because `>` matches '
                        "one or more tokens."
                    ),
                ),
                "Miss no message": StagePlan(
                    "idea",
                    [
                        "startup while the subscriber's commands are delayed",
                        "a burst of messages while another subscriber is running",
                        "startup while only the SUB command is delayed",
                    ],
                    requirements=[2, 3, 4],
                    passage="When does a subscription take effect?",
                    question=(
                        "Where is your `SUB` command at the moment when you call `ready()`? Which reaches the server "
                        "first, that command or the first message?"
                    ),
                    hint="Subscribing only buffers a command. Await `nc.flush()` twice before you call `ready()`.",
                ),
                "Stop cleanly": StagePlan(
                    "hardening",
                    [
                        "a period with no messages",
                        "shutdown while messages are buffered and in flight",
                        "shutdown before any message has arrived",
                    ],
                    requirements=[5, 6],
                    passage="Draining a subscription",
                    question=(
                        "Suppose that twenty messages are still in the client's buffer when `stop` is set. "
                        "The lesson's `count_handled` handled none of its twenty in one run, and all of them in the "
                        "other. What made the difference?"
                    ),
                    hint="Keep the subscription in a variable, and await its `drain()` after `stop` is set.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Subscribe to all subjects below `prefix`, at any depth. Do not subscribe to anything else, not "
                    "even to `prefix` itself.",
                    ["no_wildcard", "star_instead_of_greater", "subscribes_to_everything"],
                ),
                Requirement(
                    2,
                    "Call `ready()` only after the server has registered the subscription, however slow the network "
                    "is.",
                    ["ready_before_flush", "trusts_one_flush"],
                ),
                Requirement(3, "Pass every message to `handle` once, in order."),
                Requirement(
                    3,
                    "Handle one message at a time, even in a burst of 300.",
                    ["handles_in_background"],
                    known_as=["one at a time"],
                    stage=2,
                ),
                Requirement(
                    4,
                    "Receive every matching message.",
                    ["joins_a_queue_group"],
                ),
                Requirement(5, "Keep running until `stop` is set.", ["returns_before_stop"]),
                Requirement(5, "Keep running even if no messages arrive for an hour.", ["silence_ends_it"], stage=3),
                Requirement(
                    6,
                    "After `stop` is set, handle all messages that the server has already sent, including those that "
                    "are still in flight, and then return.",
                    ["drops_backlog_on_exit", "empties_only_its_own_queue"],
                ),
            ),
            misconceptions={
                "no_wildcard": "Your subscription received none of the messages below the prefix. A subject without "
                "a wildcard matches only itself, not the subjects beneath it. Append a dot and the > wildcard to the "
                "prefix.",
                "star_instead_of_greater": "Your subscription missed some of the subjects below the prefix. The * "
                "wildcard matches exactly one token, so it covers only one level of the hierarchy. End the subject "
                "with >, which matches one or more tokens.",
                "subscribes_to_everything": "Your subscription also matches subjects outside the prefix. Even if "
                "your code discards those messages, they use bandwidth and fill the client's buffer. Let the server "
                "do the filtering by subscribing only to the subjects below the prefix.",
                "ready_before_flush": "Your subscriber called ready() before the server had registered the "
                "subscription. subscribe() only buffers the SUB command, and Core NATS silently discards messages "
                "that are published before it arrives. Call flush() twice after subscribing, and then call ready().",
                "trusts_one_flush": "Your subscriber called ready() after a PONG that did not confirm the "
                "subscription. This client can send the PING of the first flush() ahead of the buffered SUB command. "
                "Make sure that two calls of flush() come after subscribe(), so that a PING follows the SUB.",
                "joins_a_queue_group": "Your subscriber joined a queue group. The server delivers each message to "
                "only one member of a group, so another instance took some of your messages. Subscribe without the "
                "queue argument.",
                "returns_before_stop": "Your function returned before stop was set. The process exits when the "
                "function returns, which ends the subscription, so later messages are lost. Wait for the stop event "
                "before you shut down.",
                "silence_ends_it": "Your subscriber stopped handling messages after a quiet period. A timeout, "
                "such as the default of one second in next_msg(), only means that nothing has happened yet. Wait "
                "without a time limit, or keep waiting after every timeout.",
                "handles_in_background": "Your subscriber ran several calls to handle() at the same time. With a "
                "separate task for each message, messages can finish out of order and tasks can pile up without "
                "limit. Pass handle as the subscription's callback, or await each call before you take the next "
                "message.",
                "drops_backlog_on_exit": "Your function returned while messages that it had received were still "
                "unprocessed. Core NATS does not redeliver messages, so they are lost. After stop is set, keep "
                "handling messages until none is left in the subscription or in a queue or task of your own, however "
                "long that takes. drain() waits for those in the subscription.",
                "empties_only_its_own_queue": "Your subscriber processed the messages in its buffer but missed those "
                "that were still in flight. An empty buffer does not mean that the server has stopped sending. Await "
                "the subscription's drain(), which unsubscribes and then waits for the remaining messages.",
                "blocks_the_event_loop": "Your code blocked the asyncio event loop. The NATS client runs on the same "
                "loop, so it cannot read messages or answer pings in the meantime. Use await for every wait, and "
                "avoid time.sleep() and busy loops.",
            },
        ),
        Exercise(
            id="04.2",
            title="Request-reply with a pool of workers",
            points=4,
            takes=("serve", "ask"),
            checked_by="labsupport.lessons.l04_nats.checks.workers:Jobs",
            stages={
                "Answer a request": StagePlan(
                    "basics",
                    ["a request for the sum of [1, 2, 3]"],
                    requirements=[1, 2],
                    passage="Request-reply",
                    question=(
                        'The lesson\'s responder `add` receives `b"[1, 2, 3]"` and replies `b"6"`. How '
                        "does it get called for each request? Which of its steps differ when the request and the reply "
                        "are JSON objects?"
                    ),
                    hint=(
                        "Subscribe with an `async` callback, and return the subscription. The callback decodes "
                        "`message.data` with `json.loads`, calls `compute`, and awaits `message.respond` with "
                        '`{"sum": ...}` as JSON bytes.'
                    ),
                ),
                "Share the work": StagePlan(
                    "idea",
                    ["two workers on the same subject"],
                    requirements=[1],
                    passage="Load balancing with queue groups",
                    question=(
                        "Two of your workers subscribe to one subject, and only one should compute each sum. In the "
                        "lesson, each of the `ordinary` subscriptions received all 12 tasks, while the `members` "
                        "shared them. How did the server know the difference?"
                    ),
                    hint="Let all workers join one queue group, by passing the same `queue` name to `nc.subscribe`.",
                ),
                "Send a request": StagePlan(
                    "idea",
                    ["a worker that replies promptly"],
                    requirements=[4, 5],
                    passage="Request-reply",
                    question=(
                        'The lesson sends `b"[1, 2, 3]"` to `add` with `nc.request`. Which bytes does your '
                        'own worker expect instead? How can `ask` tell the replies `{"sum": 0}` and `{"error": '
                        '""}` apart?'
                    ),
                    hint=(
                        'Await `nc.request` with the subject, `{"numbers": numbers}` as JSON bytes, and '
                        "`timeout=timeout_s`. Decode the reply's `data`, and test which key it has."
                    ),
                ),
                "Missing replies": StagePlan(
                    "idea",
                    [
                        "a request that the worker never answers",
                        "a request to a subject with no subscribers",
                        "replies that contain a sum or an error",
                    ],
                    requirements=[6, 7],
                    passage="Request-reply",
                    question=(
                        "The lesson's requests to `empty` and to `silent` both ended without a reply. What "
                        "did `nc.request` do in each case? After which of them can you be sure that no worker ran the "
                        "job?"
                    ),
                    hint=(
                        "Catch `nats.errors.NoRespondersError` and `nats.errors.TimeoutError` separately. Only the "
                        'first proves that no worker received the request, so it means `"nobody"`, and the second '
                        'means `"unknown"`. Test a reply\'s key with `in`, because a sum can be 0 and an error can be '
                        "empty."
                    ),
                    weight=2,
                ),
                "Bad requests": StagePlan(
                    "hardening",
                    ["a worker that receives valid and invalid requests"],
                    requirements=[3],
                    passage="Request-reply",
                    question=(
                        'Your worker receives `b"oops"`, then `{}`, and then `{"numbers": [1, "two"]}`. '
                        "Which expression in your callback fails for each? How can the callback still reach "
                        "`message.respond`?"
                    ),
                    hint=(
                        "In the callback, put both the decoding and `compute` into a `try` block. Reply to any "
                        'exception with `{"error": str(error)}`.'
                    ),
                ),
            },
            requirements=(
                Requirement(1, "In `serve`, subscribe to `subject` and return the subscription."),
                Requirement(
                    1,
                    "When several workers are running, each request is handled by only one of them.",
                    ["no_common_group"],
                    known_as=["one worker"],
                    stage=2,
                ),
                Requirement(
                    2,
                    "Send exactly one reply to each request, on that request's reply subject.",
                    ["reply_to_wrong_subject"],
                ),
                Requirement(
                    3,
                    "If the request cannot be decoded, has no `numbers`, or makes `compute` raise an exception, reply "
                    "with an error and keep serving.",
                    ["error_swallowed", "error_kills_the_worker"],
                ),
                Requirement(
                    4,
                    "In `ask`, send one request, wait up to `timeout_s` seconds for the reply, and never retry.",
                    ["no_timeout", "ignores_the_timeout", "asks_again"],
                ),
                Requirement(
                    5,
                    'Return `("done", sum)` or `("failed", error)`, according to the worker\'s reply.',
                    ["error_taken_for_result"],
                ),
                Requirement(6, 'Return `("nobody", ...)` if no worker is subscribed.', ["nobody_taken_for_unknown"]),
                Requirement(7, 'Return `("unknown", ...)` if the request times out.', ["timeout_means_failed"]),
            ),
            misconceptions={
                "no_common_group": "Both of your workers received the same requests. The server delivers a message "
                "to every ordinary subscription and to every distinct queue group, so the job runs twice. Subscribe "
                "with a fixed queue name that all workers share.",
                "reply_to_wrong_subject": "Your worker published its reply to a subject other than the request's "
                "reply subject. The requester listens only on its own inbox, so it times out. Reply with "
                "message.respond(), which uses the right subject.",
                "error_swallowed": "Your worker sent no reply to a request that it could not process. The client then "
                "has to wait for its timeout and cannot tell a bad request from a crashed worker. Reply with an error "
                "object after an exception of any class, from decoding as well as from computing.",
                "error_kills_the_worker": "Your worker stopped replying after it received an invalid request. An "
                "uncaught exception ends the code that reads requests, but the subscription remains, so later "
                "requests are lost. Put a try block around the handling of each request, and reply with an error "
                "object.",
                "no_timeout": "Your ask function kept waiting after timeout_s had passed. If a worker has crashed or "
                "is unreachable, no reply will ever arrive. Pass timeout=timeout_s to nc.request(), and report the "
                "outcome as unknown when it times out.",
                "ignores_the_timeout": "Your ask function gave up before timeout_s had passed. By default, "
                "nc.request() waits for only half a second, so a slower job is reported as unknown although it "
                "succeeds. Pass timeout=timeout_s to nc.request() itself, without a cap.",
                "timeout_means_failed": "Your ask function reported a timeout as a definite failure. The worker had "
                "received the request and might still execute it, so a caller that trusts this result and retries "
                "could run the job twice. Report the outcome as unknown after a timeout.",
                "asks_again": "Your ask function sent the request again when it received no reply. The worker may "
                "have executed the first request, so the job could run twice. Send the request once, and leave the "
                "decision to retry to the caller.",
                "nobody_taken_for_unknown": "Your ask function reported an unknown outcome although no worker was "
                "subscribed. The server's no responders error proves that the job was not executed, so the caller "
                'could safely retry. Catch NoRespondersError separately from TimeoutError, and return "nobody" for '
                "it.",
                "error_taken_for_result": "Your ask function reported success although the worker replied with an "
                "error. A reply only proves that a worker received the request. Check whether the reply has an "
                '"error" key, and if so, return "failed" with that error.',
            },
        ),
        Exercise(
            id="04.3",
            title="An idempotent durable consumer",
            points=5,
            takes=("billing",),
            checked_by="labsupport.lessons.l04_nats.checks.durable_consumer:Billing",
            stages={
                "Bill an order": StagePlan(
                    "basics",
                    ["Ann's orders a1 and a2, without a crash"],
                    requirements=[1, 2],
                    passage="Consumers and acknowledgements",
                    question=(
                        "The lesson's `courier` pulls `shop.orders` from the stream `SHOP`: which arguments "
                        "differ for your consumer? The function `update` in the section Idempotent consumers adds 30 "
                        'to a bare number in a bucket. What differs when the value is `{"total": 0, "orders": '
                        "[]}`?"
                    ),
                    hint=(
                        'Call `js.pull_subscribe` for `orders.*`, with `durable="billing"` and '
                        "`config=ConsumerConfig(ack_wait=ack_wait_s)`. For each order, await `price`, read the "
                        "account with `accounts.get`, add the amount and write it back as JSON bytes. Then await "
                        "`message.ack()`."
                    ),
                ),
                "Bill it once": StagePlan(
                    "idea",
                    [
                        "several orders for one account",
                        "an order that is redelivered after another process crashed",
                        "an order that is redelivered after newer orders",
                        "a crash before the account is updated",
                        "a crash between the update and the ack",
                        "a crash after each write",
                        "an order that is published twice",
                    ],
                    requirements=[2, 3, 4],
                    passage="Idempotent consumers",
                    question=(
                        "Imagine that your process is killed after each of its lines in turn. Does the order arrive "
                        "again, and what can the next process know about the first attempt?"
                    ),
                    hint=(
                        'Append `order["id"]` to the account\'s `orders`, in the same write as the total, and skip an '
                        "order whose ID is already there. Acknowledge last in both cases."
                    ),
                ),
                "Lose no update": StagePlan(
                    "idea",
                    ["an update that the server rejects", "a delayed write from a crashed process"],
                    requirements=[5, 8],
                    passage="The key-value store and compare-and-set",
                    question=(
                        "You read Ann's total of 0, a crashed process's late write makes it 30, and then you "
                        "write 12. What in the entry that you read could show the server that your write is outdated? "
                        "Why could the clerk Bob not overwrite a change in the lesson?"
                    ),
                    hint=(
                        "Write with `accounts.update`, and pass the `revision` of the entry that you read as `last`. "
                        "Let its exception propagate, so that the order is redelivered."
                    ),
                ),
                "Long waits": StagePlan(
                    "hardening",
                    ["an existing order that is slow to price", "a period with no orders"],
                    requirements=[6, 7],
                    passage="Other responses",
                    question=(
                        "With an ack wait of 2 seconds, a `price` call of 3 seconds looks like a crash to the "
                        "server. Why was the lesson's order 3, which took just as long, not redelivered? What can run "
                        "while your loop is waiting for `bill`?"
                    ),
                    hint=(
                        "Before you bill an order, use `asyncio.create_task` to start a loop that awaits "
                        "`message.in_progress()` several times per ack wait. Cancel the task in a `finally` block."
                    ),
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Read from a durable consumer named `billing`. Include orders that were published before it was "
                    "created, and do not limit the number of deliveries.",
                    ["fresh_durable_name", "only_new_orders"],
                ),
                Requirement(
                    2,
                    "Add the price of each order to its account's `total`, and acknowledge the message.",
                    ["never_acks", "update_without_revision"],
                    known_as=["each job is applied and then acknowledged"],
                ),
                Requirement(
                    2, "Acknowledge a message only after you have updated the account.", ["ack_before_work"], stage=2
                ),
                Requirement(
                    3,
                    "Bill each order exactly once, even if it is redelivered after a crash or arrives after newer "
                    "orders.",
                    [
                        "not_idempotent",
                        "remembers_in_memory",
                        "mark_and_effect_in_two_steps",
                        "trusts_redelivered",
                        "high_water_mark",
                    ],
                    known_as=["no job is lost", "each job is applied once"],
                ),
                Requirement(
                    4,
                    "Bill an order only once even if the shop publishes the same `id` again, up to an hour and 100 "
                    "orders later. Acknowledge the duplicate too.",
                    ["remembers_only_the_last", "sequence_as_identity"],
                ),
                Requirement(
                    5,
                    "Never overwrite an update that reached the account after you read it.",
                    known_as=["no update is overwritten"],
                ),
                Requirement(
                    6,
                    "Do not let a slow `price` call cause an order to be redelivered and priced again.",
                    ["work_longer_than_ack_wait", "neglects_fetched_messages"],
                ),
                Requirement(7, "Keep running even if no orders arrive for an hour.", ["silence_ends_it"]),
                Requirement(
                    8,
                    "If the server rejects a write, do not acknowledge or terminate the message.",
                    known_as=["no job is dropped while a server fails"],
                ),
            ),
            misconceptions={
                "ack_before_work": "Your consumer acknowledged an order before it had updated the account. The "
                "server does not redeliver an acknowledged message, so a crash between the two steps leaves the "
                "order unbilled. Acknowledge the message only after the update has succeeded.",
                "silence_ends_it": "Your consumer stopped when no orders arrived. fetch() raises a timeout error "
                "when the stream has no new messages, which is normal for an idle service. Use the next_message "
                "helper, or catch asyncio.TimeoutError and fetch again. Catching nats.errors.TimeoutError is not "
                "enough when you fetch several messages at once, because fetch() then raises either class.",
                "never_acks": "Your consumer billed an order but never acknowledged it. The server assumes that "
                "processing failed and redelivers the message after every ack wait. Acknowledge each message after "
                "you have processed it, including duplicates.",
                "work_longer_than_ack_wait": "Your consumer does not manage the ack wait as the exercise requires. "
                "The server cannot tell a slow worker from a crashed one, so it redelivers any message whose ack "
                "wait expires. Set the consumer's ack_wait to ack_wait_s, and call in_progress() several times per "
                "ack wait for as long as you are processing the message.",
                "neglects_fetched_messages": "Your consumer fetched several messages, and one of them waited in its "
                "buffer for longer than the ack wait. That time runs from the delivery, and not from when you start to "
                "process the message. Fetch one message at a time, or call in_progress() for the waiting messages too.",
                "fresh_durable_name": "After a restart, your consumer received orders that it had already "
                "acknowledged. The server stores a consumer's progress under its durable name, so a consumer that is "
                'new or has no name starts from the beginning. Use the durable name "billing" on every start, and do '
                "not delete the consumer.",
                "only_new_orders": "Your consumer's deliver policy selects only new messages. Orders that were "
                "stored before the consumer was created are therefore never billed. Use the default policy, which "
                "delivers all messages in the stream.",
                "not_idempotent": "Your consumer billed the same order twice. If a process crashes after its update "
                "but before its ack, the server redelivers the order. Store the IDs of billed orders in the account, "
                "and check them every time you read the account for an update.",
                "remembers_in_memory": "Your consumer detects duplicates only within one process. Its record of "
                "billed orders is lost in a crash, which is exactly when messages are redelivered. Store the order "
                "IDs in the account, together with the total.",
                "mark_and_effect_in_two_steps": "Your consumer stores the new total and the order's ID in separate "
                "writes. A crash between them leaves one without the other, so the redelivered order is either "
                "skipped or billed twice. Put both into the account's value and store them with a single update.",
                "trusts_redelivered": "Your consumer did not bill an order that was redelivered. A redelivery means "
                "that an earlier attempt was not acknowledged, and that attempt may have crashed before it updated "
                "the account. Decide by the order IDs stored in the account, not by the delivery count.",
                "update_without_revision": "Your consumer wrote to an existing account with the expected revision 0, "
                "which means that the key must not exist yet. update() sends that if you omit `last`, and so does "
                "create(). Call update() with the revision of the entry that you read as `last`.",
                "ignores_the_revision": "Your consumer overwrote an update that reached the account after it had "
                "read the value. An unconditional write such as put() replaces whatever is stored, so the other "
                "order is lost. Use update() and pass the revision that you read as `last`, so that a conflicting "
                "write is rejected.",
                "remembers_only_the_last": "Your consumer billed an old order again when the shop published it a "
                "second time. A duplicate can arrive long after the original, so remembering only recent IDs is not "
                "enough. Keep the IDs of all billed orders in the account.",
                "high_water_mark": "Your consumer skipped an unbilled order that was redelivered after newer ones. "
                "Messages can arrive out of order, so having processed a high sequence number does not mean that all "
                "lower ones are done. Record each order's ID individually instead of the highest number.",
                "sequence_as_identity": "Your consumer billed an order twice when the shop published it twice. Each "
                "publish gets a new sequence number, so the stream's metadata cannot identify this kind of "
                "duplicate. Detect duplicates by the order's own `id` field.",
            },
        ),
    ),
)
