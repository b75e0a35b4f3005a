"""Lesson 12, Work queues: a crash-safe worker, retries with backoff, and reliable jobs on Gearman."""

from labsupport.checks.exercise import Activity, Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Work queues",
    notebook="12_work_queues",
    activities=(Activity("incident", "An incident in a work queue"),),
    exercises=(
        Exercise(
            id="12.1",
            title="A crash-safe worker",
            points=4,
            takes=("worker",),
            checked_by="labsupport.lessons.l12_work_queues.checks.crash_safe_worker:Sums",
            stages={
                "Process a job": StagePlan(
                    "basics",
                    ["job-1 arrives, and nothing fails"],
                    requirements=[1],
                    question="Compare `process` with the body of the loop in the lesson's `ack_last`. How does that "
                    "worker turn the bytes of job-1 into 5, and get the job out of the queue? Which part of your "
                    "ledger does it leave out?",
                    passage="When to acknowledge",
                    hint="Parse the body with json.loads. Write the sum with store.hset and store.incrby, and pass the "
                    "delivery tag to channel.basic_ack.",
                ),
                "Lose no job": StagePlan(
                    "idea",
                    ["the worker is killed before its first write to Redis"],
                    requirements=[1],
                    question="Your worker is killed just before its first write for job-1 reaches Redis. Which of your "
                    "lines have run by then? Does RabbitMQ still have a job-1 to redeliver?",
                    passage="When to acknowledge",
                    hint="The broker deletes a job as soon as you acknowledge it, so acknowledge only after Redis has "
                    "stored the sum.",
                ),
                "Count it once": StagePlan(
                    "idea",
                    [
                        "the worker is killed after a write, before its acknowledgement arrives",
                        "the worker is killed between two Redis commands",
                        "an old job is published again",
                        "two workers process different jobs concurrently",
                        "two workers process the same job concurrently",
                        "the broker restarts",
                    ],
                    requirements=[2, 3],
                    question="job-1 is delivered again after `total` has become 5. What in Redis shows that it has "
                    "been counted? If you test that in Python, you get `sell_in_two_steps`: how did `SELL_TICKET` "
                    "avoid its flaw?",
                    passage="Idempotent workers",
                    hint="Replace your two writes with one Lua script, as in “Idempotent workers”. It runs INCRBY only "
                    "if HSETNX returns 1.",
                ),
                "Bad messages": StagePlan(
                    "hardening",
                    ["malformed messages arrive", "Redis temporarily rejects writes"],
                    requirements=[5, 6],
                    question='Which exception does `process` raise for each of `not JSON`, `[1, 2]` and `{"id": '
                    '"job-3"}`? How did the lesson get such a message into `emails.dead`? Would your remedy also '
                    "catch job-1 while Redis is down?",
                    passage="Poison messages and dead-lettering",
                    hint="Catch ValueError, KeyError and TypeError while you parse the job, and call "
                    "channel.basic_reject with requeue=False. Keep the call to Redis outside that try block.",
                ),
                "Share and stop": StagePlan(
                    "hardening",
                    [
                        "a worker starts while many jobs are waiting",
                        "SIGTERM arrives while the worker is idle",
                        "SIGTERM arrives in the middle of a job",
                    ],
                    requirements=[4, 7],
                    question="Sixty jobs are waiting when your worker starts: how many does the broker send it, and "
                    "why does `slow_worker` get only one? When SIGTERM arrives during job 2, what lets "
                    "`graceful_worker` finish that job and still skip job 3?",
                    passage="Graceful shutdown",
                    hint="Call channel.basic_qos with a prefetch_count from 1 to 10 before the loop. Let a SIGTERM "
                    "handler set a flag, and leave the loop when it is set. Test the flag in every iteration, even if "
                    "no job has arrived.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Record every valid job in `sums` and `total`, and acknowledge it.",
                    ["never_acks"],
                    known_as=["each job is applied and then acknowledged"],
                ),
                Requirement(
                    1,
                    "No job is lost if the worker is killed or the broker restarts.",
                    ["auto_ack", "ack_before_work", "trusts_redelivered"],
                    known_as=["no job is lost"],
                    stage=2,
                ),
                Requirement(
                    2,
                    "Count each job ID once, even if it is redelivered, is published again up to an hour and 100 jobs "
                    "later, or reaches two workers at the same time.",
                    ["not_idempotent", "remembers_in_memory", "mark_and_effect_in_two_steps", "checks_then_acts"],
                    known_as=["each job is applied once"],
                ),
                Requirement(
                    3,
                    "Keep `total` correct when several workers process different jobs concurrently.",
                    ["reads_then_writes"],
                ),
                Requirement(
                    4,
                    "Hold at most 10 unacknowledged jobs.",
                    ["unlimited_prefetch"],
                    known_as=["the prefetch is limited"],
                ),
                Requirement(
                    5,
                    "Send a message to the dead-letter exchange if its body is not a JSON object with all three "
                    "fields, and continue with the next message.",
                    ["requeues_poison_for_ever", "dies_of_poison", "discards_poison"],
                ),
                Requirement(
                    6,
                    "Do not discard or dead-letter a valid job because Redis or RabbitMQ has failed. You may let the "
                    "exception propagate, and a supervisor will restart the worker.",
                    ["takes_every_error_for_poison"],
                    known_as=["no job is dropped while a server fails"],
                ),
                Requirement(
                    7,
                    "On `SIGTERM`, finish the current job, cancel the consumer or close the connection, and return "
                    "within 10 seconds. This must work both when the queue is empty and when many jobs are waiting.",
                    ["ignores_sigterm", "drains_the_queue", "dies_at_sigterm", "leaves_without_goodbye"],
                ),
            ),
            misconceptions={
                "auto_ack": "Your worker lost several jobs that it had received but not yet processed. With automatic "
                "acknowledgement, the broker deletes each message as soon as it is sent, so a crash loses everything "
                "in the worker's buffer. Use manual acknowledgements, and send each one after the ledger has been "
                "updated.",
                "ack_before_work": "Your worker acknowledged a job before writing it to Redis. The broker then "
                "deletes the message, so a crash before the write loses the job. Acknowledge only after Redis has "
                "confirmed the write.",
                "never_acks": "Your worker processed a job but never acknowledged it. The broker stops delivering "
                "once the prefetch limit is reached, and it redelivers all unacknowledged jobs when the worker "
                "disconnects. Call basic_ack after each job, including duplicates that you skip.",
                "unlimited_prefetch": "Your worker held more than 10 unacknowledged jobs. Jobs in one worker's buffer "
                "are unavailable to the other workers, which may sit idle. Set a prefetch count of at most 10 with "
                "basic_qos, and do so before you start consuming.",
                "not_idempotent": "Your worker counted the same job twice. Duplicates are unavoidable, because the "
                "broker redelivers unacknowledged jobs and producers retry unconfirmed ones. Add to the total only if "
                "the job ID is not yet in the ledger, in one atomic operation.",
                "remembers_in_memory": "Your worker detected duplicates within one process, but its replacement "
                "counted a redelivered job again. IDs that are kept in memory are lost in a crash and are invisible "
                "to other workers. Record the processed IDs in Redis.",
                "trusts_redelivered": "Your worker skipped a redelivered job that had never been processed. The "
                "redelivered flag does not mean that the effect was applied, because the previous worker may have "
                "crashed first. Use the ledger to decide whether a job is a duplicate.",
                "mark_and_effect_in_two_steps": "Your worker recorded the job ID and updated the total in separate "
                "Redis commands. A crash between them leaves only one of the two writes, so the redelivered job is "
                "either skipped or counted twice. Make both writes in one Lua script, or between MULTI and EXEC. A "
                "pipeline that watches a key, as in transaction(), sends each command separately until you call its "
                "multi().",
                "takes_every_error_for_poison": "Your worker rejected a valid job because Redis returned an error. "
                "During a Redis outage, this would move the entire queue to the dead-letter queue. Reject a message "
                "only if its body is invalid, and let storage errors lead to a retry.",
                "reads_then_writes": "Your worker read the total, computed a new value and wrote it back. That write "
                "overwrote an update that another worker had made in the meantime. Let Redis do the addition with "
                "INCRBY.",
                "checks_then_acts": "Your worker checked for the job ID in one request and applied the job in another. "
                "Two workers with the same job can both pass the check and then both count it. Put the check and the "
                "update into one Lua script. A transaction protects the check only if you WATCH the key before you "
                "read it.",
                "requeues_poison_for_ever": "Your worker requeued a malformed message. The broker redelivers it "
                "immediately and it fails again, in an endless loop. Reject it with requeue=False, so that it goes to "
                "the dead-letter exchange.",
                "dies_of_poison": "A malformed message raised an exception that terminated your worker. The broker "
                "requeues the message, so it would crash every replacement worker too. Reject every kind of malformed "
                "body with requeue=False: bytes that are not text, invalid JSON, JSON that is not an object, and an "
                "object that lacks a field.",
                "discards_poison": "Your worker removed a malformed message without dead-lettering it. An "
                "acknowledged message is deleted, so an operator cannot inspect or repair it. Reject it with "
                "requeue=False instead.",
                "ignores_sigterm": "Your worker kept running after SIGTERM. A supervisor would kill it when the grace "
                "period ends, possibly in the middle of a job. Check a stop flag after every job, and use an "
                "inactivity timeout so that an idle worker checks it too.",
                "drains_the_queue": "Your worker kept taking new jobs after SIGTERM. The broker sends another job for "
                "every acknowledgement, so the worker's buffer does not empty until the whole queue does. Check the "
                "stop flag after every job, and cancel the consumer as soon as it is set.",
                "dies_at_sigterm": "Your worker exited on SIGTERM without finishing its current job, so another "
                "worker has to start that job over. This happens if there is no signal handler or if the handler "
                "exits immediately. Let the handler set a flag, and exit after the job has been acknowledged.",
                "leaves_without_goodbye": "Your worker exited without canceling its consumer or closing its "
                "connection. The broker treats this as a crash and may keep sending jobs until it notices. Cancel the "
                "consumer and close the connection before you return.",
                "trusts_field_types": "Your worker crashed on a job whose fields exist but cannot be applied. The job "
                "would crash every replacement worker too, or leave half of its writes behind, because Redis does not "
                "roll back. Check the type and range of each field before the first write, and reject an invalid job.",
            },
        ),
        Exercise(
            id="12.2",
            title="Retries with backoff and a dead-letter queue",
            points=4,
            takes=("retrying_worker",),
            checked_by="labsupport.lessons.l12_work_queues.checks.retry:Retries",
            stages={
                "Handle a message": StagePlan(
                    "basics",
                    ["a job succeeds on the first attempt"],
                    requirements=[1],
                    question="Compare your function with the lesson's `ack_last`. Which of its lines does `handle` "
                    "replace? `handle` takes two arguments, so which value does that loop discard that you need?",
                    passage="When to acknowledge",
                    hint="Loop over channel.consume(queue). Pass each message's body and properties to handle, and "
                    "then acknowledge it with channel.basic_ack.",
                ),
                "Retry later": StagePlan(
                    "idea",
                    ["a job fails once and then succeeds"],
                    requirements=[2, 6, 7],
                    question="`handle` raises an exception at 0 ms, and the job is due again at 200 ms. In the lesson, "
                    "where did the message `retry me` spend its 400 ms while no worker held it? What brought it back "
                    "to `calls`?",
                    passage="Retries with backoff",
                    hint='Declare a delay queue with x-message-ttl, whose dead-letter exchange is "" and whose '
                    "dead-letter routing key is the work queue. If handle raises an exception, publish a copy there "
                    "and acknowledge the original.",
                ),
                "Back off and give up": StagePlan(
                    "idea",
                    [
                        "a job fails on every attempt",
                        "two jobs succeed after different numbers of retries",
                        "a different worker process makes the next attempt",
                        "other jobs arrive while one is waiting for its retry",
                    ],
                    requirements=[2, 3, 4],
                    question="A newly started worker receives a job that has already failed once. What in the message "
                    "could tell it that the next delay is 800 ms? Can the job wait that long in your queue for 200 ms?",
                    passage="Retries with backoff",
                    hint="Declare one queue for each delay, and count the retries in a header of the copy. That count "
                    "selects the next delay queue, or the dead-letter queue if no delay is left.",
                ),
                "Lose no message": StagePlan(
                    "idea",
                    [
                        "the worker is killed while it moves a job to another queue",
                        "a delay queue is deleted while a job is being published to it",
                        "the broker restarts while jobs are waiting for a retry",
                    ],
                    requirements=[8],
                    question="Compare your publishing code with the lesson's `open_channel` and `publish`. If the "
                    "delay queue has just been deleted, what stops your worker before it acknowledges the original? If "
                    "the broker restarts during the delay, is your copy on its disk?",
                    passage="Getting a job safely into the queue",
                    hint="Call `channel.confirm_delivery()`, and publish each copy with `mandatory=True` and a "
                    "persistent `delivery_mode`. Acknowledge the original only after that publish has returned. The "
                    "delay queues must be durable, and must not have `x-expires`.",
                    weight=2,
                ),
                "Keep the properties": StagePlan(
                    "hardening",
                    ["a job with headers and properties is dead-lettered"],
                    requirements=[5],
                    question='A job arrives with `content_type="text/plain"` and a header `customer`, and fails. '
                    "Which of the two does your copy have? What did the lesson do differently when it added the header "
                    "`last-error`?",
                    passage="Retries with backoff",
                    hint="Publish the copy with the properties that you received, and add your count to their existing "
                    "headers.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Call `handle` for every delivery, and acknowledge the message if the call succeeds.",
                    ["auto_ack"],
                ),
                Requirement(
                    2,
                    "Each retry waits for the next delay in the list: the second delay after the second failure, and "
                    "so on.",
                    ["same_delay_every_time"],
                    stage=3,
                ),
                Requirement(
                    2,
                    "After the first failure, retry the message when the first delay has passed.",
                    ["requeues_at_once"],
                ),
                Requirement(
                    3,
                    'If the attempt after the last delay also fails, move the message to `f"{queue}.dead"`, where it '
                    "must not expire.",
                    ["retries_without_limit", "off_by_one", "throws_away", "keeps_expiration"],
                ),
                Requirement(
                    4,
                    "Continue the attempt count correctly when a different worker process makes the next attempt.",
                    ["counts_in_memory"],
                ),
                Requirement(
                    5,
                    "Preserve the message's body, headers and properties. You may add headers, and remove the "
                    "`expiration` property.",
                    ["drops_headers"],
                ),
                Requirement(
                    6,
                    "A waiting message must not delay other messages, including their retries, and must not remain "
                    "unacknowledged while it waits.",
                    ["never_acks", "sleeps_in_the_consumer", "one_queue_for_all_delays"],
                ),
                Requirement(7, 'If you declare a queue, its name must start with `f"{queue}."`.'),
                Requirement(
                    8,
                    "Never lose a message, even if the worker is killed, the broker restarts, or a delay queue is "
                    "deleted while you are publishing to it.",
                    [
                        "loses_the_message_between_queues",
                        "trusts_the_publish",
                        "forgets_persistence",
                        "delay_queue_expires",
                    ],
                ),
            ),
            misconceptions={
                "auto_ack": "Your worker consumed with automatic acknowledgement. The broker deletes each message as "
                "soon as it is sent, so a crash before you publish the copy loses the job. Use manual "
                "acknowledgements.",
                "never_acks": "Your worker did not acknowledge the original message after a failed attempt. The "
                "original takes up a prefetch slot, and the broker redelivers it when the worker disconnects. "
                "Acknowledge it once the broker has confirmed the copy.",
                "sleeps_in_the_consumer": "Your worker processed no other messages while one job was waiting for its "
                "retry. A single failing job can then hold up the whole queue. Publish the job to a delay queue and "
                "continue with the next message.",
                "retries_without_limit": "Your worker kept retrying after the last delay. Jobs that fail permanently "
                "would then circulate forever and accumulate. Dead-letter the message when a count that rises with "
                "every failure has used all the delays. Keep it in a header of your own, because the broker's x-death "
                "header does not count all attempts.",
                "requeues_at_once": "Your worker requeued the failed message, and the broker redelivered it "
                "immediately. That adds load to the failing service and gives it no time to recover. Publish the "
                "message to a delay queue instead.",
                "same_delay_every_time": "Your worker waited long enough before the first retry, but not before a "
                "later one. Backoff depends on each retry using its own delay from the list. Choose the delay queue "
                "by the number of failures so far.",
                "off_by_one": "Your worker dead-lettered the message before it had used all the delays. The first "
                "attempt is not a retry, so n delays allow n + 1 attempts. Dead-letter the message only when the "
                "attempt after the last delay has failed.",
                "loses_the_message_between_queues": "Your worker acknowledged the original before it published the "
                "copy. Between those two steps the message is in no queue, so a crash loses it. Publish first, and "
                "acknowledge after the broker has confirmed the copy, for a dead letter as well as for a retry.",
                "trusts_the_publish": "Your worker removed the original although the copy never reached a queue. "
                "RabbitMQ returns an unroutable message only if it is mandatory, and basic_publish waits for that "
                "response only with publisher confirms. Call confirm_delivery() on the channel that publishes, pass "
                "mandatory=True, and let the resulting exception prevent the acknowledgement.",
                "drops_headers": "The dead-lettered message lacks some of the original headers or properties. Other "
                "services depend on them, for example for tracing and deduplication. Republish with the original "
                "properties, and add your attempt count to the existing headers.",
                "one_queue_for_all_delays": "Your worker put messages with different delays in the same queue. "
                "RabbitMQ removes expired messages only from the head of a queue, so a short delay waits behind a "
                "long one. Declare a separate queue for each delay.",
                "counts_in_memory": "The attempt count restarted when another worker process took over the job. A "
                "count that is kept in memory is lost in a crash and is not shared between workers. Store it in a "
                "message header.",
                "forgets_persistence": "A copy that your worker published does not survive a broker restart. A message "
                "survives only if it is persistent and its queue is durable. Make sure that both hold for every copy, "
                "in the delay queues and in the dead-letter queue.",
                "delay_queue_expires": "Your delay queue has the argument x-expires. RabbitMQ deletes such a queue "
                "with all its messages once it has been unused for that long, and publishing to it does not count as "
                "use. Remove x-expires, because x-message-ttl alone returns the jobs.",
                "throws_away": "Your worker discarded the message after its last attempt. The work queue has no "
                "dead-letter exchange, so both acknowledging and rejecting delete the message. Publish it to the "
                "dead-letter queue before you acknowledge it.",
                "keeps_expiration": "Your worker copied the expiration property to the dead letter. The broker "
                "deletes the message when that time has passed, possibly before an operator has seen it. Set the "
                "property to None before you publish the copy.",
            },
        ),
        Exercise(
            id="12.3",
            title="Reliable label printing with Gearman",
            points=3,
            takes=("label_worker", "send_labels"),
            checked_by="labsupport.lessons.l12_work_queues.checks.labels:Labels",
            stages={
                "Print a label": StagePlan(
                    "basics",
                    ["the worker registers with the job server", "Ann's label prints at the first attempt"],
                    requirements=[1, 3],
                    question="Compare your two functions with the lesson's `shouter` and its client. How does a job "
                    'named `shout` find its function? That job\'s data was `b"hello"`, so what must happen to the '
                    'string `"Ann"` on its way from `texts` to `label`?',
                    passage="Gearman",
                    hint="Register a function like shout, which decodes job.data, calls label and returns bytes. In "
                    "the client, submit the encoded text with a long poll_timeout.",
                ),
                "Retry failures": StagePlan(
                    "idea",
                    [
                        "a label is submitted before any worker is running",
                        "the printer fails once",
                        "two labels always fail, one fails twice and one succeeds",
                        "one label crashes every worker, and another alternates between exceptions and crashes",
                    ],
                    requirements=[2, 4, 6],
                    question="Bob's label crashes its worker, and the job server does not reassign the job. What is "
                    "`request.state` then, and what is it if `label` only raises an exception in your worker? Which of "
                    "your two functions outlives a crash, and can know how many attempts Bob has had?",
                    passage="Gearman",
                    hint="Let an exception from label fail the job, and count the failures in the client. Submit the "
                    "text again until the request's state is COMPLETE or it has been FAILED three times.",
                ),
                "Survive a restart": StagePlan(
                    "idea",
                    ["the job server restarts while a label is queued"],
                    requirements=[5],
                    question="The server is killed while Ann's job is still queued. Does `submit_job` return a state "
                    "or raise an exception? If the server stays down for two seconds, how many of her three attempts "
                    "would your loop use up?",
                    passage="Gearman",
                    hint="Catch GearmanError around submit_job. Sleep briefly and submit the text again, without "
                    "counting a failure.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "`label_worker` handles jobs named `label` by calling `label` with the original string.",
                    ["bytes_for_text"],
                ),
                Requirement(2, "The worker keeps running when `label` raises an exception.", ["ends_to_get_a_retry"]),
                Requirement(
                    3,
                    "`send_labels` returns only after every label has been printed or has failed three times, even if "
                    "no worker is running at first.",
                    [
                        "takes_accepted_for_done",
                        "expects_a_retry",
                        "takes_failed_for_done",
                        "takes_silence_for_success",
                    ],
                ),
                Requirement(
                    4,
                    "Each label gets up to three attempts, and none after its completion has been reported to the "
                    "client. An attempt is one call to `label`, and both an exception and a crash count as failures.",
                    ["tries_without_end", "counts_in_the_worker"],
                ),
                Requirement(
                    5,
                    "A job that is lost in a server restart does not count as an attempt. Failures from before the "
                    "restart still count.",
                    ["takes_silence_for_failure"],
                ),
                Requirement(6, "`send_labels` returns a list of the texts that failed three times, in any order."),
            ),
            misconceptions={
                "takes_accepted_for_done": "Your client returned as soon as the server had accepted the job. An "
                "accepted job may still fail or be lost, and only a waiting client learns the outcome. Submit a "
                "foreground job with a long poll_timeout, and check the state of the request.",
                "bytes_for_text": "The label function did not receive the original string. Gearman carries job data "
                "as bytes and does not convert it. Encode the text in the client and decode it in the worker, using "
                "the same encoding in both.",
                "expects_a_retry": "Your client gave up on a label after one failure. Gearman does not retry a job "
                "whose function raised an exception; it reports the state FAILED. Submit the job again, up to three "
                "attempts in total.",
                "takes_failed_for_done": "A label that had failed was treated as printed. A job whose function "
                "returns bytes is COMPLETE, even if it caught an exception, and a FAILED job raises nothing in the "
                "client. Let the exception propagate from the worker's function, and have the client submit the job "
                "again if its state is FAILED.",
                "ends_to_get_a_retry": "Your worker process exited when the label function raised an exception. Every "
                "failure then costs a process restart and delays the other jobs. Let the exception propagate to the "
                "Gearman library, which reports the failure and keeps the worker running.",
                "tries_without_end": "Your code kept retrying a label that always fails, so the client never "
                "finished. Count the failures for each label, and give up after the third.",
                "counts_in_the_worker": "A label that crashes its worker did not get three attempts. A crashed worker "
                "can neither retry the job nor return a result, so the client sees only the state FAILED. Count each "
                "FAILED as one attempt in the client, and submit the job again.",
                "takes_silence_for_success": "Your client moved on from a label when its connection to the server "
                "broke. The restarted server had lost the job, so the label neither got its remaining attempts nor "
                "was reported as failed. After a connection error, wait briefly and submit the job again.",
                "takes_silence_for_failure": "Your client gave up on a label too early when the server restarted. A "
                "connection error does not show that printing failed, so it must not count as an attempt. Wait "
                "briefly and submit the job again without increasing the failure count.",
            },
        ),
    ),
)
