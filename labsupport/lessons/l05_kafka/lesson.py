"""The exercises of lesson 05: a keyed producer, an at-least-once consumer and a replicated log."""

from labsupport.checks.exercise import Activity, Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Publish–subscribe with Kafka",
    notebook="05_kafka",
    activities=(Activity("incident", "An incident in a Kafka pipeline"),),
    exercises=(
        Exercise(
            id="05.1",
            title="A reliable keyed producer",
            points=4,
            takes=("send_events",),
            checked_by="labsupport.lessons.l05_kafka.checks.keyed_producer:Sending",
            requirements=(
                Requirement(
                    1,
                    "Send each `text` as the value of a message, to the partition that holds the account's older "
                    "events.",
                    ["random_key", "python_hash"],
                ),
                Requirement(2, "Each account's events must appear in the log in the same order as in `events`."),
                Requirement(3, "Store each event once.", ["retries_without_idempotence"]),
                Requirement(
                    3,
                    "No event may be stored twice, even if the connection breaks and the broker's response is lost.",
                    ["retries_without_idempotence"],
                    stage=3,
                ),
                Requirement(
                    4,
                    "An event counts as stored only when all in-sync replicas have it.",
                    ["wants_no_answer", "trusts_the_leader"],
                ),
                Requirement(
                    5,
                    "Return a list of the stored pairs, each once and in any order, even if the broker is slow.",
                    ["never_retries"],
                    stage=2,
                ),
                Requirement(5, "Wait for the outcome of every event.", ["never_flushes"]),
                Requirement(
                    6,
                    "If the broker rejects an event, leave it out of the result and still send the others.",
                    ["ignores_delivery_reports", "one_event_stops_the_rest"],
                ),
            ),
            misconceptions={
                "never_flushes": (
                    "Your function returned while messages were still waiting to be sent or acknowledged. "
                    "`produce()` only buffers a message, and both `poll()` and a `flush()` with a short timeout can "
                    "return before the broker responds. Call `flush()` without a timeout before you return."
                ),
                "wants_no_answer": (
                    "Your producer uses `acks=0`. The broker then sends no response, so the client reports success "
                    "as soon as it has sent a message, whether or not the message was stored. Use `acks=all`."
                ),
                "trusts_the_leader": (
                    "Your producer uses `acks=1`, so the leader acknowledges a message before its followers have it. "
                    "If the leader crashes at that moment, the acknowledged message is lost. Use `acks=all`."
                ),
                "random_key": (
                    "Your messages have no key, or the key differs between events of the same account. That spreads "
                    "an account's events over several partitions, and Kafka preserves order only within one "
                    "partition. Use the account as the message key."
                ),
                "python_hash": (
                    "Your code chose the partition with Python's `hash()`. The hash of a string differs from one "
                    "process to the next, and it does not match the partitioner that wrote the older events. Pass "
                    "the account as the key and let the client choose the partition."
                ),
                "ignores_delivery_reports": (
                    "Your function returned every event, including one that the broker rejected. A successful call "
                    "to `produce()` means only that the message was buffered. Count an event as stored only when its "
                    "delivery report has no error."
                ),
                "retries_without_idempotence": (
                    "Your producer sent an event again, and the broker stored it twice. The broker can detect a "
                    "duplicate only if it comes from the automatic retry of an idempotent producer. Set "
                    "`enable.idempotence` to true, and call `produce()` only once for each event."
                ),
                "never_retries": (
                    "Your producer gave up on an event when the broker's response was lost. The broker had already "
                    "stored the event, so your result is incomplete. Set `enable.idempotence` to true and let the "
                    "client retry, because the broker then acknowledges the retry without storing it again."
                ),
                "one_event_stops_the_rest": (
                    "Your function ended when `produce()` raised KafkaException for an oversized event. The later "
                    "events were never sent, and the caller cannot tell which earlier ones were stored. Catch the "
                    "exception for each event, and flush in a `finally` block."
                ),
                "full_buffer_stops_it": (
                    "Your function ended when `produce()` raised BufferError. The buffer fills up whenever the broker "
                    "is slow or briefly down. The event was not buffered, so call `poll()` to wait for room, and "
                    "then produce it again."
                ),
            },
            stages={
                "Send the events": StagePlan(
                    "basics",
                    ["the example's events reach the topic", "each account's events follow its older ones"],
                    requirements=[1, 2, 3, 5],
                    passage="Partitions and keys",
                    question=(
                        "In the lesson's loop over `account_events`, which argument put both of Ann's events "
                        "into one partition? Where were the events when that loop ended, and which line waited for the "
                        "broker?"
                    ),
                    hint=(
                        "Call `producer.produce` with the account as the key and the text as the value. After the "
                        "loop, call `producer.flush()`."
                    ),
                ),
                "Report the stored events": StagePlan(
                    "idea",
                    [
                        "the broker responds slowly",
                        "the events belong to many accounts",
                        "the broker rejects an event that is too large",
                    ],
                    requirements=[4, 5, 6],
                    passage="Partitions and keys",
                    question=(
                        '`produce()` returns normally for `("ann", "+10")`, even if the broker later '
                        "rejects it. How did the lesson's `print_report` get called, and how did it tell a success "
                        "from a failure? In what form did it receive the account and the text?"
                    ),
                    hint=(
                        "Pass `on_delivery` to `produce`, and set `acks` to `all`. If a delivery report has no error, "
                        "decode the message's key and value, and append the pair to `stored`."
                    ),
                ),
                "Retry without duplicates": StagePlan(
                    "idea",
                    ["the connection breaks and an acknowledgement is lost"],
                    requirements=[3],
                    passage="The idempotent producer",
                    question=(
                        "The broker stores Ann's `+10`, its response is lost, and the client library resends "
                        "the batch, unless you have turned retries off. What would the batch have to carry for the "
                        "broker to recognize it, and does this client add that by default?"
                    ),
                    hint=(
                        "The client retries by default, so leave `retries` unset. Set `enable.idempotence` to True, so "
                        "that the broker can detect the duplicate."
                    ),
                    weight=2,
                ),
            },
        ),
        Exercise(
            id="05.2",
            title="An at-least-once consumer",
            points=4,
            takes=("consume",),
            checked_by="labsupport.lessons.l05_kafka.checks.consumer:Applying",
            requirements=(
                Requirement(
                    1,
                    "Apply the jobs one at a time, in offset order, including those that are already in the topic.",
                    ["only_new_jobs"],
                ),
                Requirement(
                    2,
                    "Never commit past a job that `apply` has not finished.",
                    ["commits_before_the_work", "commits_the_whole_batch"],
                ),
                Requirement(
                    3,
                    "Commit each finished job within about five seconds, even if the next job is still running.",
                    ["offset_of_the_last", "never_commits"],
                ),
                Requirement(4, "After a restart, resume at the committed offset.", ["new_group"]),
                Requirement(
                    5, "Stay in the consumer group while a slow job is running.", ["work_longer_than_poll_interval"]
                ),
                Requirement(
                    6,
                    "Never return. When there are no new jobs, keep polling. Do not assume that offsets are "
                    "consecutive.",
                    ["silence_ends_it"],
                ),
            ),
            misconceptions={
                "only_new_jobs": (
                    "Your consumer skipped the jobs that were already in the topic. A group without a committed "
                    "offset starts at the end of the log by default. Set `auto.offset.reset` to `earliest`."
                ),
                "commits_before_the_work": (
                    "Your consumer committed a job's offset before the job was finished. If it crashes at that "
                    "point, the restarted consumer skips the job. Disable auto-commit, which is on by default, and "
                    "commit after `apply` returns."
                ),
                "commits_the_whole_batch": (
                    "Your consumer committed past jobs that it had fetched but not yet applied, so a crash would "
                    "skip them. This happens, for example, if you fetch a batch and call `commit()` without "
                    "arguments. Commit only the message that you have finished."
                ),
                "new_group": (
                    "Your consumer used a different `group.id` after the restart. Committed offsets belong to a "
                    "group, so Kafka treated it as a new group without any progress. Use a fixed group ID."
                ),
                "offset_of_the_last": (
                    "Your consumer committed the offset of the last finished job. The committed offset must be that "
                    "of the next message to read, so yours is too low by one and every restart repeats a job. Add 1 "
                    "to the offset, or pass the message itself to `commit`."
                ),
                "never_commits": (
                    "Your consumer never committed an offset. Kafka therefore has no record of its progress, and "
                    "every restart processes the whole topic again. Commit each message after you have applied it."
                ),
                "silence_ends_it": (
                    "Your consumer stopped when no job arrived for some time. `poll()` returns None whenever its "
                    "timeout expires, and more jobs can still arrive later. Keep polling when you get None."
                ),
                "work_longer_than_poll_interval": (
                    "Your consumer spent longer than `max.poll.interval.ms` on one job, so it was removed from its "
                    "group. The commit for such a job is rejected, and the job is delivered again and again. Set the "
                    "interval well above 30 seconds, and make sure that `options` does not override your value."
                ),
            },
            stages={
                "Apply the jobs": StagePlan(
                    "basics",
                    ["the topic already contains jobs"],
                    requirements=[1],
                    passage="A first producer and consumer",
                    question=(
                        "The lesson's group `greeters` read a greeting that was sent before the group "
                        "existed. Which of its settings made that possible? Which results of `poll()` are not jobs, "
                        "and what should a consumer that never returns do with them?"
                    ),
                    hint=(
                        "Set `auto.offset.reset` to `earliest`, subscribe to `[topic]`, and poll in a loop. Skip "
                        "None and errors, and pass the `value()` of every other message to `apply`."
                    ),
                ),
                "Survive a crash": StagePlan(
                    "idea",
                    [
                        "the first job is still running",
                        "the consumer is killed during the second job",
                        "the consumer finishes all jobs",
                    ],
                    requirements=[2, 3, 4],
                    passage="Committing offsets",
                    question=(
                        "Find the `OffsetCommit` requests in the failing run. What sent each one, and which jobs had "
                        "finished by then?"
                    ),
                    hint=(
                        "Set `enable.auto.commit` to False, and call `consumer.commit(message, asynchronous=False)` "
                        "after `apply` has returned."
                    ),
                ),
                "Keep running": StagePlan(
                    "hardening",
                    ["the first job is slow", "the topic is idle, then a job arrives after a gap in the offsets"],
                    requirements=[5, 6],
                    passage="Detecting failed consumers",
                    question=(
                        "`apply` spends 30 seconds on one job, while the client's heartbeats continue in the "
                        "background. Which call does your loop not make during that time? Which setting in `options` "
                        "limits that pause?"
                    ),
                    hint=(
                        "Set `max.poll.interval.ms` well above 30 seconds, after `**options` so that your value wins. "
                        "Keep polling when `poll()` returns None."
                    ),
                ),
            },
        ),
        Exercise(
            id="05.3",
            title="A replicated log",
            points=5,
            takes=("Log",),
            checked_by="labsupport.lessons.l05_kafka.checks.replicated_log:ReplicatedLog",
            requirements=(
                Requirement(
                    1,
                    "`Send` appends `msg` to the log for `key` and returns its offset. Offsets increase within each "
                    "log, and gaps are allowed.",
                ),
                Requirement(
                    2,
                    "`Poll` returns each log's records in offset order, starting at the requested offset. An unknown "
                    "key has an empty log.",
                    ["poll_skips"],
                ),
                Requirement(
                    3,
                    "`CommitOffsets` stores an offset for each key. A committed offset never decreases, even if an "
                    "older commit arrives late.",
                    ["commit_moves_back"],
                ),
                Requirement(
                    4,
                    "`ListCommittedOffsets` returns the committed offsets of the requested keys, and omits keys that "
                    "have none.",
                ),
                Requirement(
                    5,
                    "Acknowledged messages survive a restart of `n1`, a restart of `n2` and the permanent loss of "
                    "`n1`.",
                    ["forgets_at_restart", "acks_before_the_copy"],
                    stage=3,
                ),
                Requirement(
                    5,
                    "Acknowledged messages survive a restart of `n1`.",
                    ["forgets_at_restart", "acks_before_the_copy"],
                ),
                Requirement(
                    5,
                    "Both acknowledged commits and messages survive restarts and the permanent loss of `n1`.",
                    ["forgets_at_restart", "acks_before_the_copy"],
                    stage=6,
                ),
                Requirement(
                    6,
                    "An offset in a `SendOk` always holds that message. No message is stored at two offsets.",
                    ["offset_reused"],
                    known_as=["acknowledged offset"],
                ),
                Requirement(
                    6,
                    "Once any client has seen a message at an offset in a `PollOk`, that offset always holds that "
                    "message.",
                    ["offset_reused"],
                    stage=5,
                ),
                Requirement(7, "Requests are answered within the clients' timeout."),
                Requirement(
                    7,
                    "`n1` may delay its replies while it cannot reach `n2`. It must answer promptly again once the "
                    "connection recovers.",
                    stage=4,
                ),
            ),
            misconceptions={
                "poll_skips": (
                    "Your node left a message out of its poll responses although no fault had occurred. A consumer "
                    "moves past the last record that it receives, so it never sees an omitted message. Return the "
                    "records in order, starting with the requested offset itself."
                ),
                "offset_reused": (
                    "Your nodes assigned the same offset to two messages. A separate counter can be out of date "
                    "after a restart or a failover, and the length of a log is too low if the log has gaps. Derive "
                    "the next offset from the highest offset in the saved log, and never let a delayed `Copy` "
                    "replace a record."
                ),
                "forgets_at_restart": (
                    "Your node no longer returned acknowledged data after it restarted. A crash erases everything "
                    "that is only in memory. On both nodes, save records and commits with `ctx.save` before you "
                    "reply, and load them in `on_start`. If polls stop at a high watermark, save or rebuild that too."
                ),
                "commit_moves_back": (
                    "Your node replaced a committed offset with a lower one. Commits can arrive out of order, and "
                    "moving the offset back makes consumers repeat work. Keep the highest committed offset for each "
                    "key."
                ),
                "acks_before_the_copy": (
                    "Node n1 acknowledged data that n2 did not return after the failover. Data that only the leader "
                    "has is lost when the leader fails. Reply to the client only after n2 has confirmed that it "
                    "saved the data, and make sure that n2 serves it. This applies to commits as well as messages."
                ),
                "gap_ends_the_log": (
                    "Your log stopped making progress after one message between the nodes was lost. Later records "
                    "were then not acknowledged or not returned, although the connection had recovered. Retry each "
                    "`Copy` until it is confirmed, or let replication and polls continue past a missing offset."
                ),
            },
            stages={
                "Send and poll": StagePlan(
                    "basics",
                    ["tea and jam are sent and polled", "clients send and poll without any faults"],
                    requirements=[1, 2, 6, 7],
                    passage="Building a replicated log",
                    question=(
                        "`EagerLog.on_send` gives `tea` offset 0 and `jam` offset 1 in a single list. What "
                        'differs when `self.logs` has a list for each key, and none yet for `"orders"`? Which part '
                        'of that list does `Poll(offsets={"orders": 1})` request?'
                    ),
                    hint=(
                        "Keep a list of `[offset, msg]` records for each key in `self.logs`. A record's offset is its "
                        "index, so a poll returns a slice of the list."
                    ),
                ),
                "Survive a restart": StagePlan(
                    "idea",
                    ["n1 restarts between two sends", "n1 restarts and is polled before it receives another message"],
                    requirements=[5],
                    passage="Building a replicated log",
                    question=(
                        "`n1` acknowledges `tea` at offset 0, restarts, and receives `jam`. What does "
                        "`on_start` leave in `self.logs`, and which offset does `jam` get? What is the last moment at "
                        "which `append` could have protected `tea`?"
                    ),
                    hint=(
                        "Call `ctx.save(logs=self.logs)` after you append a record and before you return its offset. "
                        'In `on_start`, use `ctx.load("logs", {})`.'
                    ),
                ),
                "Replicate": StagePlan(
                    "idea",
                    ["n2 takes over the messages of n1", "n2 restarts before it takes over the messages"],
                    requirements=[5],
                    passage="Building a replicated log",
                    question=(
                        "`EagerLog` sends the `Copy` of `jam` with `ctx.send`, and never learns whether it "
                        "arrived. How could your `replicate` find out, and what calls it before `SendOk`? If two "
                        'handlers both copy `[1, "jam"]`, how can `n2` recognize the duplicate?'
                    ),
                    hint=(
                        "Await `self.replicate` in `append`, and send each `Copy` with `ctx.rpc`. In `on_copy`, "
                        "append and save the record only if its offset is the log's next one, but always reply."
                    ),
                ),
                "Survive lost messages": StagePlan(
                    "idea",
                    [
                        "clients send while n1 cannot reach n2",
                        "replies from n2 are lost, then n1 restarts and later fails",
                        "delayed messages from n1 arrive after the failover",
                        "a node crashes while saving, and n1 later fails permanently",
                    ],
                    requirements=[7],
                    passage="Building a replicated log",
                    question=(
                        'The `Copy` of `[1, "jam"]` is lost, so `ctx.rpc` raises `TimeoutError`. Where '
                        "should the loop in `replicate` go on, and which of its lines must not run yet? If only the "
                        '`CopyOk` was lost, what does your `on_copy` do with a second `[1, "jam"]`?'
                    ),
                    hint=(
                        "Give `ctx.rpc` a short timeout, such as 0.1 seconds. After a `TimeoutError`, send the same "
                        "record again without advancing the high watermark. `n2` must confirm a duplicate without "
                        "storing it again."
                    ),
                    weight=2,
                ),
                "Lose no polled record": StagePlan(
                    "idea",
                    ["n1 is partitioned from n2, restarts and then fails"],
                    requirements=[6],
                    passage="Replication and in-sync replicas",
                    question=(
                        "`n1` has appended `jam`, and is still trying to reach `n2` when a `Poll` arrives. "
                        "Does the list that your `on_poll` reads contain `jam`? Which part of your class knows which "
                        "records would survive the loss of `n1`?"
                    ),
                    hint=(
                        "In `on_poll`, use the records that `self.replicate` returns. `self.logs` can also hold "
                        "records that `n2` does not have."
                    ),
                ),
                "Commit offsets": StagePlan(
                    "idea",
                    [
                        "an older commit arrives after a newer one",
                        "n1 restarts and receives more messages",
                        "n1 fails permanently",
                        "n2 restarts, then n1 fails permanently",
                        "a replication message is lost, later ones arrive, and n1 fails",
                        "a consumer keeps polling while replication messages are lost",
                        "a client commits while n1 is partitioned from n2, and then n1 fails",
                        "a node crashes while saving a commit, and n1 later fails permanently",
                    ],
                    requirements=[3, 4, 5],
                    passage="Building a replicated log",
                    question=(
                        'The commit `{"orders": 5}` must survive the same failures as the message `jam`. '
                        'Which of your methods already gives any value that guarantee? If a late `{"orders": 3}` is '
                        "stored after it, how do you get the committed offset from the two?"
                    ),
                    hint=(
                        "Pass each commit's offsets to `self.append` with the key `OFFSETS_LOG`, which saves and "
                        "replicates them. To list the offsets, read that log through `self.replicate`, and keep the "
                        "highest offset of each requested key."
                    ),
                ),
            },
        ),
    ),
)
