"""The tour's seven notebooks and their tasks. Their points count only where the tour is assigned."""

from functools import partial

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.lessons.tour.stubs import generated

HEARTBEATS = Exercise(
    id="T.1",
    title="Which workers are alive?",
    points=1,
    takes=("live_workers",),
    checked_by="labsupport.lessons.tour.checks.heartbeats:Detecting",
    requirements=(Requirement(1, "return a list of the workers whose heartbeat is at most `timeout` seconds old"),),
    misconceptions={
        "returns_the_silent": (
            "Your function returned exactly the workers that have been silent for too long. A live worker has a recent "
            "heartbeat, so reverse your comparison."
        ),
    },
    passage="When a node fails",
    hints=(
        "Suppose that it is now 100, and the timeout is 5. One worker's last heartbeat was at 97, and another's at 90. "
        "Which is alive, and how did you decide?",
        "Look at how `silence` turns the time of a heartbeat into its age. The timeout limits that age.",
        "Loop over the dictionary's items. Collect each name for which `now` minus its time does not exceed `timeout`.",
    ),
)

RETRY = Exercise(
    id="T.2",
    title="Call with a deadline and a retry",
    points=1,
    takes=("greet",),
    checked_by="labsupport.lessons.tour.checks.retry:Retrying",
    requirements=(
        Requirement(1, "return the greeting, as a string, as soon as a call succeeds"),
        Requirement(2, "no call waits longer than one second"),
        Requirement(3, "retry a failed call, and make at most three calls in all"),
        Requirement(4, "if all three fail, let the last `grpc.RpcError` reach your caller"),
    ),
    misconceptions={
        "no_deadline": (
            "Your call had no deadline. If its request or its reply is lost, it can wait forever, and you never get "
            "the chance to retry. Pass `timeout` to every call."
        ),
        "gives_up_early": (
            "Your function stopped while it had attempts left, although the next call might have succeeded. Give "
            "each greeting three attempts, whether a call times out or the server is unavailable."
        ),
        "raises_another_error": (
            "Your function raised another exception, so its caller cannot read the status of the last call. After the "
            "last attempt, use a bare `raise` inside the `except` block."
        ),
        "hides_the_failure": (
            "Your function returned normally although every call had failed, so its caller would go on without a "
            "greeting. Make sure that the third failure reaches a `raise` inside the `except` block."
        ),
    },
    passage="When a message is lost",
    hints=(
        "What does your function do when a reply never arrives? How does the third such failure differ from the "
        "first two?",
        "Look at how `call_and_lose` limits its wait and catches the error. Each of your attempts needs both.",
        "Loop three times. Inside `try`, make the call with a timeout, and return the response's `message`. In the "
        "`except` block, raise the error again if this was the last attempt.",
    ),
)

WILDCARD = Exercise(
    id="T.3",
    title="Follow every city",
    points=1,
    takes=("follow_printing",),
    checked_by="labsupport.lessons.tour.checks.wildcard:Following",
    requirements=(
        Requirement(1, "for each card that is printed in any city, call `show(city, name)` with two strings"),
        Requirement(2, "ignore all other messages"),
    ),
    misconceptions={
        "passes_bytes": (
            "Your subscriber passed the payload on as `bytes`. NATS carries only bytes, and does not know that they "
            "are text. Turn them into a string with `decode()`."
        ),
        "silence_ends_it": (
            "Your wait for the next message has a time limit, which for `next_msg` is one second by default. A shop "
            "can be quiet for much longer. Loop over the subscription's `messages`, which waits without a limit."
        ),
        "blocks_the_loop": (
            "Your coroutine was inside `time.sleep`. That blocks the whole event loop, so the NATS client cannot "
            "receive any message. Use `await asyncio.sleep(...)` instead."
        ),
    },
    passage="Choosing topics with wildcards",
    hints=(
        "Which of the subject's three tokens varies? Which part of a message holds the city, and which the name?",
        "Start from the loop in `subscriber`. In a subscription, `*` matches any one token, and each message has "
        "its actual subject in `subject`.",
        "Subscribe with a wildcard in place of the city. For each message, split its subject at the dots to get the "
        "city, and decode its data to get the name.",
    ),
)

REPLICAS = Exercise(
    id="T.4",
    title="Survive the loss of a server",
    points=1,
    takes=("put", "get"),
    checked_by="labsupport.lessons.tour.checks.replicas:Replicating",
    requirements=(
        Requirement(1, "`get` returns the value of the latest `put`, or `None` for an unknown key"),
        Requirement(2, "each key is stored on exactly two servers, and every server has some of the keys"),
        Requirement(3, "`get` still works when any one server is down"),
    ),
    misconceptions={
        "no_fallback": (
            "Your `get` gave up at a server that was down, although another server had the value. Catch "
            "`redis.ConnectionError`, which Python's built-in `ConnectionError` does not cover, and read the key's "
            "other replica."
        ),
    },
    passage="Replication",
    hints=(
        "Suppose that the server which `shard_of` chooses for a key is down. Where else could the value be, and how "
        "would `get` know that?",
        "`put` and `get` must share a rule for a key's second server, such as the next one in the list. The last "
        "server needs a next one too.",
        "Write to the key's shard and to the next one, wrapping around with `%`. Read from the first inside "
        "`try`, and from the second if that raises a connection error.",
    ),
)

CAMPAIGN = Exercise(
    id="T.5",
    title="The campaign",
    points=1,
    takes=("campaign",),
    checked_by="labsupport.lessons.tour.checks.campaign:Campaigning",
    requirements=(
        Requirement(1, "if there is no leader, take the lease for three seconds, and return `True`"),
        Requirement(2, "if another candidate leads, change nothing, and return `False`"),
        Requirement(3, "if you already lead, renew the lease to three seconds, and return `True`"),
        Requirement(4, "of two candidates that campaign at the same moment, only one wins"),
    ),
    misconceptions={
        "never_expires": (
            "Your candidate stored its name without an expiry time. If it crashes, the key stays forever, and no other "
            "candidate can take over. Pass `ex` whenever you set the key."
        ),
        "renews_a_rival": (
            "Your candidate extended another candidate's lease. The followers would then keep a crashed leader in "
            "office forever. Renew the lease only if the key holds your own name."
        ),
        "looks_before_it_writes": (
            "Both candidates found no leader, and then both wrote their names. Another client can always act between "
            "two of your commands. Let Redis test and write in one command, with `nx=True`."
        ),
    },
    passage="Strategies",
    hints=(
        "Suppose that Ann and Bob campaign at the same moment. What does each find in Redis? What does the winner find "
        "at its next campaign?",
        "Look at the command with which Ann beat Bob. It fails whenever the key exists, even if the lease is "
        "your own, so you also need the key's value.",
        "Try to set the key with `nx` and `ex`. Then read it. If it holds your name, renew it with `expire`, and "
        "return `True`. Otherwise, return `False`.",
    ),
)

WORKER = Exercise(
    id="T.6",
    title="A worker that loses no job",
    points=1,
    takes=("card_worker",),
    checked_by="labsupport.lessons.tour.checks.worker:Working",
    requirements=(
        Requirement(1, "for each job in the queue `orders`, append its greeting to the Redis list `cards`"),
        Requirement(2, "a finished job leaves the queue"),
        Requirement(3, "no job is lost if the worker is killed"),
    ),
    misconceptions={
        "acknowledges_too_early": (
            "The broker deleted the job before the card was stored, so the crash left no trace of the order. "
            "Acknowledge each job yourself, by its delivery tag, and only after Redis has replied."
        ),
        "acknowledges_multiple": (
            "Your worker acknowledged a job with `multiple=True` while an earlier job was unfinished. That also "
            "acknowledges every earlier delivery, so the broker deleted both jobs. Acknowledge each job separately."
        ),
        "acknowledges_twice": (
            "With `auto_ack=True`, the broker deletes a job as soon as it has sent it. Your `basic_ack` then names an "
            "unknown job, so the broker closes the channel. Remove `auto_ack=True`."
        ),
        "wrong_delivery_tag": (
            "Your `basic_ack` named no job that was waiting for its acknowledgement. A delivery tag is a number that "
            "is valid once, and only on the channel that delivered the job. Pass each job's `delivery.delivery_tag` to "
            "`basic_ack` on that channel, once."
        ),
    },
    passage="When a worker crashes",
    hints=(
        "Follow one job through the test case that failed. What does your worker send to Redis and to the broker, and "
        "in which order? If we killed the worker, where was the job at that moment?",
        "The article's worker did not lose its job when we killed it, because the broker keeps a job until it is "
        "acknowledged. Compare when and how the two workers acknowledge a job.",
        "Consume without `auto_ack`. For each job, append the greeting to `cards` first, and then pass "
        "`delivery.delivery_tag` to `basic_ack`.",
    ),
)

ONCE = Exercise(
    id="T.7",
    title="Count a repeated order once",
    points=1,
    takes=("save_card", "count_cards"),
    checked_by="labsupport.lessons.tour.checks.once:Counting",
    requirements=(
        Requirement(
            1, "`save_card` stores the card as readable text, and `count_cards` returns the number of saved orders"
        ),
        Requirement(2, "an order counts once, however many workers save it"),
        Requirement(3, "it also counts once if a worker crashes inside `save_card`, and another repeats the call"),
    ),
    misconceptions={
        "stores_the_card_again": (
            "Your count is right, but the repeated call stored a second card, so `save_card` is not idempotent. Store "
            "the card under its order's ID, so that saving it again changes nothing."
        ),
        "counts_in_two_steps": (
            "Your function needs several commands, and the crash left only some of them applied. Store the order with "
            "one command that is safe to repeat, and derive the count from what is stored."
        ),
        "races_between_commands": (
            "Another worker saved its card between two of your commands, so your function went on from a state that "
            "had changed. Store the order with one command that is safe to repeat."
        ),
    },
    passage="The same order twice",
    hints=(
        "Two customers can have the same name. What distinguishes a repeated order from a new one?",
        "Appending to a list twice gives two items. What does assigning to the same key of a dictionary twice give?",
        "Store each card in one Redis hash, with the order's ID as its field. The count is the size of that hash.",
    ),
)

TOUR = (
    Lesson("Why distributed systems?", "tour/1_why_distributed_systems", (HEARTBEATS,)),
    Lesson("Remote procedure calls", "tour/2_remote_procedure_calls", (RETRY,), partial(generated, "hello.proto")),
    Lesson("Publish–subscribe", "tour/3_publish_subscribe", (WILDCARD,)),
    Lesson("Key-value stores", "tour/4_key_value_stores", (REPLICAS,)),
    Lesson("Leader election", "tour/5_leader_election", (CAMPAIGN,)),
    Lesson("Tasks and work queues", "tour/6_work_queues", (WORKER,)),
    Lesson("One system", "tour/7_one_system", (ONCE,), partial(generated, "cards.proto")),
)
