"""The exercises of lesson 00: an echo server, and a pinger that retries and ignores duplicates."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Nodes, messages and failures",
    notebook="00_start_here",
    exercises=(
        Exercise(
            id="00.1",
            title="Echo server",
            points=2,
            takes=("Echoer",),
            checked_by="labsupport.lessons.l00_start_here.checks.echo:Echoes",
            requirements=(
                Requirement(
                    1, "Reply to each `Echo` with exactly one `EchoOk`.", ["answers_twice", "silent_on_nothing"]
                ),
                Requirement(
                    2,
                    "Copy `number`, `payload` and `trace_id` from the request to the response without changing them.",
                    ["drops_fields", "changes_the_payload"],
                ),
                Requirement(
                    3,
                    "Send the response as a reply to the request, so that it reaches the right client with the "
                    "request's ID.",
                    ["answers_the_wrong_sender", "sends_instead_of_replying"],
                ),
            ),
            misconceptions={
                "answers_the_wrong_sender": "Your node sent a response to a client that did not send the request. "
                "There is more than one client, so a fixed or remembered name is not always the right destination. "
                "Use `ctx.reply` with the request that you are handling.",
                "drops_fields": "Your response is missing the request's `number` or `trace_id`. The client uses these "
                "fields to keep track of its requests, even if your node does not need them. Copy all three fields "
                "into the `EchoOk`.",
                "answers_twice": "Your node sent more than one response to the same request. A client that counts or "
                "acts on responses would process the result twice. Reply exactly once to each `Echo`.",
                "changes_the_payload": "The payload in your response differs from the payload in the request. A "
                "payload can be any JSON value, and converting it, for example to a string, produces a different "
                "value. Return `message.payload` unchanged.",
                "sends_instead_of_replying": "Your node sent the `EchoOk` as a new message, without the request's ID. "
                "The client cannot match it to the request, so the request times out. Use `ctx.reply` instead of "
                "`ctx.send`.",
                "keeps_one_question": "Your node mixed up or dropped requests when several arrived at once. If you "
                "store the current request on `self`, the next request overwrites it before you have replied. Reply "
                "directly in the handler, or keep each request in a local variable.",
                "one_number_for_all": "Your node confused requests from two clients that used the same number. Each "
                "client numbers its own requests from 1, so the number alone does not identify a request. Reply to "
                "every request, and if you store requests, identify them by sender and number.",
                "silent_on_nothing": "Your node did not reply to requests with an empty payload, such as 0, an empty "
                "string or None. Python treats these values as false, but they are valid payloads. Reply to every "
                "request without testing its payload.",
            },
            passage="Nodes and messages",
            hints=(
                "Which three fields does an `EchoOk` need, and where can your handler find their values?",
                "`Ponger.on_ping` does almost the same job for one field. Its argument `message` is the request, "
                "and the request's fields are attributes, such as `message.number`.",
                "Create an `EchoOk` from the number, payload and trace ID of the incoming message. Then pass the "
                "incoming message and your response to `ctx.reply`.",
            ),
        ),
        Exercise(
            id="00.2",
            title="Retries and deduplication",
            points=3,
            takes=("Pinger",),
            checked_by="labsupport.lessons.l00_start_here.checks.ping:Pinging",
            requirements=(
                Requirement(1, "Send the pings 1 to 5 in order, each only after the previous pong has arrived."),
                Requirement(
                    2,
                    "Resend the current ping, with the same number, every 0.2 seconds until its pong arrives. Never "
                    "give up.",
                    ["never_resends", "new_number_on_every_resend", "waits_too_long", "gives_up", "does_not_wait"],
                ),
                Requirement(
                    3,
                    "Count each number exactly once, when its first pong arrives. Report the new total with "
                    '`ctx.note("counted", total=...)`.',
                ),
                Requirement(
                    4,
                    "Ignore pongs for earlier numbers. They must not change the count, trigger a ping or postpone a "
                    "retry.",
                    ["counts_every_pong", "answers_old_pongs"],
                ),
                Requirement(
                    5,
                    "Never resend a ping after its pong has arrived, and send nothing after the fifth pong.",
                    ["resends_after_the_answer", "drops_late_pongs"],
                ),
            ),
            misconceptions={
                "never_resends": "Your pinger sent a ping once and never retried it. If the ping or its pong is lost, "
                "the pinger waits forever. Set a timer when you send a ping, and resend the ping when the timer "
                "expires. Timer durations are in seconds.",
                "counts_every_pong": "Your pinger treated a duplicate pong as a new one. Retries and the network can "
                "both produce several pongs for the same ping. Count a pong and move on only if its number is the one "
                "that you are waiting for.",
                "resends_after_the_answer": "Your pinger resent a ping after its pong had arrived. A timer stays "
                "active until it expires or you cancel it. Resend only the current number, and cancel the timer after "
                "the last pong.",
                "drops_late_pongs": "Your pinger retried a ping although its pong had already arrived. `ctx.rpc` "
                "discards a response that arrives after its timeout, so on a slow network every attempt can fail. "
                "Send pings with `ctx.send` and handle pongs in `on_pong`, which also receives late ones.",
                "new_number_on_every_resend": "Your pinger moved to a new number when it should have retried the "
                "current one. The number identifies the request, so a different number is a different request. Keep "
                "the number unchanged until its pong arrives.",
                "waits_too_long": "Your pinger let more than 0.2 seconds pass without a retry. This delays recovery "
                "from a lost message. Use the same interval for every retry, and do not restart or cancel the timer "
                "when an old pong arrives.",
                "gives_up": "Your pinger stopped retrying a ping that had not been answered. A network outage can "
                "outlast any fixed number of attempts. Set the timer again after every retry, until the pong arrives.",
                "answers_old_pongs": "Your pinger sent a ping in response to a duplicate pong. That ping produces "
                "another pong, so each duplicate adds traffic for the rest of the run. This bug is known as the "
                "Sorcerer's Apprentice Syndrome. Ignore any pong whose number you are not waiting for.",
                "does_not_wait": "Your pinger sent the same ping several times at once. A network outage loses all of "
                "these messages together, so they add load without replacing a retry. Send one ping, and wait 0.2 "
                "seconds before you send it again.",
            },
            stages={
                "Send five pings": StagePlan(
                    "basics",
                    ["five pings are answered at once"],
                    requirements=[1, 3, 5],
                    passage="What a node can know",
                    question=(
                        "`OneShotPinger` sends `Ping(1)`, counts its pong and stops. In which of its methods "
                        "does it learn that `Ping(2)` may follow? What is different when `Pong(5)` arrives there?"
                    ),
                    hint=(
                        "In `on_start`, store the current number and the count on `self`, and send `Ping(1)` to "
                        '`"ponger"`. Add `on_pong`, which counts the pong, reports the total with `ctx.note` and '
                        "sends the next ping unless this was the fifth."
                    ),
                ),
                "Retry": StagePlan(
                    "idea",
                    [
                        "the network is fast and reliable",
                        "messages are lost",
                        "the network is down for 20 seconds, and then fast",
                    ],
                    requirements=[2],
                    passage="Retries and safety",
                    question=(
                        "`Ping(3)` is lost, so `on_pong` does not run. What wakes `RetryingPinger` in that "
                        "situation, and how would your pinger know which number to resend? What is still scheduled "
                        "after `Pong(5)`?"
                    ),
                    hint=(
                        "Write a helper method that sends the current ping and sets a timer of 0.2 seconds. Use it "
                        "for every ping, and call it from `on_timer` too. Cancel the timer after the fifth pong."
                    ),
                ),
                "Ignore duplicates": StagePlan(
                    "idea",
                    ["messages are delayed", "messages are lost and duplicated", "the network is down for 20 seconds"],
                    requirements=[4],
                    passage="Retries and safety",
                    question=(
                        "Your pinger has just sent `Ping(2)` when a second `Pong(1)` arrives. Which two "
                        "values can `on_pong` use to tell it from the pong that it needs? Does that also work for a "
                        "second `Pong(5)`?"
                    ),
                    hint=(
                        "Return from `on_pong` at once unless the pong has the number that you are waiting for. "
                        "Advance that number after the fifth pong too, so that its duplicate is ignored."
                    ),
                    weight=2,
                ),
            },
        ),
    ),
)
