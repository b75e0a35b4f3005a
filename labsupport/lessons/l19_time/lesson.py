"""The exercises of lesson 19, Time, causality and snapshots, with their feedback texts and hints."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Time, causality and snapshots",
    notebook="19_time",
    exercises=(
        Exercise(
            id="19.1",
            title="A hybrid logical clock",
            points=3,
            takes=("HybridClock",),
            checked_by="labsupport.lessons.l19_time.checks.hybrid_clock:HybridClockCheck",
            requirements=(
                Requirement(
                    1,
                    "Answer each request once, within 10 ms, with `ctx.reply(message, Stamped([millis, counter]))`. "
                    "Both parts are non-negative integers.",
                ),
                Requirement(2, "Each timestamp is greater than the node's previous one.", ["follows_clock_backward"]),
                Requirement(3, "Each timestamp is greater than its request's `after`.", ["no_merge_on_receipt"]),
                Requirement(
                    4,
                    "`millis` is at least the node's physical reading, and at most the highest reading that any "
                    "node's clock has shown so far.",
                    ["behind_physical_time", "ahead_of_physical_time"],
                ),
                Requirement(
                    5,
                    "The counter is 0 whenever `millis` is greater than in both the node's previous timestamp and "
                    "`after`.",
                    ["counter_not_reset"],
                ),
                Requirement(6, "A node's timestamps keep increasing across a restart.", ["regresses_after_restart"]),
                Requirement(
                    7,
                    "If the `millis` of `after` is more than 500 above the node's physical reading, reply with "
                    '`Error(22, "too far in the future")` instead, and do not adopt that value. Reject no other '
                    "request.",
                    ["accepts_far_future"],
                ),
            ),
            misconceptions={
                "behind_physical_time": "Your node issued a timestamp whose `millis` was below its own clock's "
                "reading. Such a timestamp no longer tells when the event happened. Read the clock in milliseconds "
                "for every request, and include that reading in the maximum.",
                "ahead_of_physical_time": "Your node issued a `millis` that no clock had shown yet. If events or "
                "restarts add to `millis`, the timestamps can drift away from physical time without limit. Take "
                "`millis` only from `int(ctx.now() * 1000)` or from an earlier timestamp, and break ties with "
                "the counter.",
                "counter_too_low": "Your timestamp had the same `millis` as an earlier event's, and a counter that "
                "was not greater. Only the counter can order such events. Exceed the counter of each predecessor that "
                "has this `millis`: the node's previous timestamp, `after`, or both.",
                "follows_clock_backward": "Your node used its clock's reading although it had already issued a "
                "greater `millis`. A later event then sorts before an earlier one. Remember every timestamp that you "
                "issue, and keep its `millis` until the clock has passed it.",
                "no_merge_on_receipt": "Your node issued a `millis` below the one that it received in `after`. If the "
                "sender's clock is faster, an effect then sorts before its cause. Include the received timestamp in "
                "the maximum.",
                "counter_not_reset": "Your counter was not 0 although `millis` had advanced. A real timestamp has "
                "only a few bits for the counter, so it must restart whenever it can. Use 0 when the clock's reading "
                "exceeds the `millis` of both predecessors.",
                "regresses_after_restart": "After a restart, your node issued a timestamp that was not greater than "
                "its last one before the crash. Timestamps can be ahead of the clock, so the clock alone does not "
                "restore them. Save both parts before every reply, and at startup load them before you save anything. "
                "Alternatively, wait at startup on a timer that covers the furthest that a timestamp can be ahead.",
                "accepts_far_future": "Your node adopted a timestamp that was more than 500 ms ahead of its physical "
                "clock. It would pass that value on to every other node, and none could ever go back. Compare `after` "
                "with the current physical reading, and reject the request before you change any state.",
            },
            passage="Hybrid logical clocks",
            hints=(
                "The Example's first three rows give `[105, 3]`, `[105, 7]` and `[106, 0]`. Which of the three inputs "
                "does each reply build on? Which input would a restart erase?",
                "The new timestamp must exceed two others. Which of them matters? When is the physical reading enough "
                "to exceed it?",
                "Reject a timestamp from the far future first. Take the greater of the saved timestamp and the "
                "received one. If the physical reading is above its first part, use the reading with a counter of "
                "zero, and otherwise add one to its counter. Save the result, and then reply.",
            ),
        ),
        Exercise(
            id="19.2",
            title="Causal broadcast",
            points=4,
            takes=("CausalBroadcast",),
            checked_by="labsupport.lessons.l19_time.checks.broadcast:BroadcastCheck",
            requirements=(
                Requirement(
                    1, "Within 50 ms of a `Publish`, the origin sends each peer a message that contains the text."
                ),
                Requirement(
                    2,
                    "The origin also delivers its own post within those 50 ms, even if it is isolated.",
                    ["own_post_not_delivered"],
                ),
                Requirement(3, "A node delivers only published texts, and each at most once.", ["delivers_twice"]),
                Requirement(
                    4,
                    "A node delivers a post only after all the predecessors of that post.",
                    ["skips_origins_order", "skips_other_origins"],
                ),
                Requirement(
                    5,
                    "Once the origin's message has arrived at a node and that node has delivered the post's "
                    "predecessors, it delivers the post within 50 ms. It must not wait for a concurrent post or for "
                    "any further message.",
                    ["left_in_queue", "waits_for_concurrent_post"],
                ),
            ),
            misconceptions={
                "own_post_not_delivered": "Your node did not deliver its own post in time. All the predecessors of "
                "that post are already delivered there, so it need not wait for the network. Deliver it when it is "
                "published, and remember that `ctx.peers` excludes the node itself.",
                "skips_origins_order": "Your node delivered a post before an earlier post of the same origin. The "
                "network can reorder any two messages. Hold a post back until it is the next one from its origin, "
                "however long that takes, and count a post only when you deliver it, not when it arrives.",
                "skips_other_origins": "Your node delivered a post before another node's post on which it depends. "
                "FIFO order for each origin still lets an answer overtake its question. Send all of a post's "
                "dependencies with it, and compare them with what the receiver has delivered, not with what it has "
                "received.",
                "delivers_twice": "Your node delivered a post twice, so the application would apply it twice. A "
                "duplicate can arrive after the delivery, or while the original is still held back. Test whether a "
                "post is new at the moment when you deliver it.",
                "left_in_queue": "Your node held a post back, and did not deliver it when its last predecessor was "
                "delivered. No further message may come to trigger another attempt. Keep every early post, and scan "
                "the queue again after each delivery until nothing more is deliverable.",
                "waits_for_concurrent_post": "Your node delivered a post only together with another one on which it "
                "does not depend. One slow node can then block the others. A post's dependencies are only what its "
                "origin had delivered, and the receiver may have delivered more than that.",
            },
            passage="Causal broadcast",
            hints=(
                "n3 has delivered nothing, and the answer arrives with `{'n1': 1, 'n2': 1, 'n3': 0}`. Which entry "
                "shows that a post is missing? What must n3 keep to compare it with?",
                "Three posts of one conversation arrive in reverse order. What must happen when the last message "
                "arrives? What happens to a duplicate of it?",
                "To publish, increment your own entry, deliver the post and send it with the vector. Put each "
                "received post into the queue unless it has been delivered. Then repeatedly look for a post that "
                "meets both conditions, deliver it and increment its origin's entry, until there is none.",
            ),
        ),
        Exercise(
            id="19.3",
            title="Session guarantees over lagging replicas",
            points=4,
            takes=("Gateway",),
            checked_by="labsupport.lessons.l19_time.checks.sessions:SessionsCheck",
            requirements=(
                Requirement(
                    1,
                    "Answer `ListComments` with `CommentList`, which holds the comments that one replica returned for "
                    "the topic during this request. Answer `AddComment` with `CommentAdded` after a replica has "
                    "confirmed the comment. Use `ctx.reply`, once per request.",
                ),
                Requirement(
                    2,
                    "Read-your-writes: a list contains every comment that the session has added to that topic.",
                    ["misses_own_write"],
                ),
                Requirement(
                    3,
                    "Monotonic reads: a list contains every comment that the session has read in that topic.",
                    ["read_goes_backward"],
                ),
                Requirement(
                    4,
                    "Monotonic writes: send an `Insert` only to a replica that has every comment which the session "
                    "added earlier, in any topic.",
                    ["write_overtakes_write"],
                ),
                Requirement(
                    5,
                    "Writes-follow-reads: send an `Insert` only to a replica that has every comment which the "
                    "session read earlier, in any topic.",
                    ["write_overtakes_read"],
                ),
                Requirement(
                    6,
                    "Reply within 2 seconds once a reachable replica is recent enough, which means that its version "
                    "dominates the versions of the responses that served this session's earlier requests. Until then, "
                    "keep trying, and do not reply with an error.",
                    ["replica_not_tried"],
                ),
                Requirement(
                    7, "A token has at most 300 characters as JSON, however long the session is.", ["token_too_large"]
                ),
            ),
            misconceptions={
                "misses_own_write": "Your gateway returned a list without a comment that the same session had written, "
                "which breaks read-your-writes. The replica had not received that write yet. Merge the whole version "
                "from `Inserted` into the token, and never lower an entry. However long the wait, accept a replica "
                "only if every entry of its version is at least the token's.",
                "read_goes_backward": "Your gateway returned a list without a comment that the same session had "
                "already read, which breaks monotonic reads. The second replica lagged behind the first. Update the "
                "token after reads too, and compare versions entry by entry.",
                "write_overtakes_write": "Your gateway inserted a comment at a replica that lacked an earlier write of "
                "the session, which breaks monotonic writes. Other users can then see the second write without the "
                "first. An insert cannot be undone, so check that same replica's version against the whole token "
                "before every attempt, however long you have waited.",
                "write_overtakes_read": "Your gateway inserted a comment at a replica that lacked a comment which the "
                "session had read, which breaks writes-follow-reads. Other users can then see an answer without its "
                "question. Before an insert, require the replica to have what the session has read as well as what it "
                "has written, in all topics.",
                "replica_not_tried": "A reachable replica could have served the request, but your gateway did not "
                "contact it for 2 seconds. Any replica can fail permanently, and a lagging one can catch up at any "
                "time. Try all replicas in every round, also after an insert has timed out, and keep a round and its "
                "pause well below 2 seconds.",
                "token_too_large": "Your token exceeded the size limit. It travels with every request, so it must not "
                "grow with the number of comments or topics. Summarize the session's past in a vector clock, which "
                "has one entry per replica.",
            },
            passage="Session guarantees",
            hints=(
                "Ann has read at the version `{'r1': 2, 'r2': 0}`, and r2 has `{'r1': 1, 'r2': 5}`. Why does "
                "`NaiveGateway` accept r2? What would her token have to hold to rule it out?",
                "You can discard the response to a read from a lagging replica, but you cannot discard a write. How "
                "can you learn a replica's version before you write to it?",
                "Write a helper that fetches from each replica in turn until a version dominates the token, skips "
                "timeouts, and sleeps between rounds. A read returns that response. A write inserts at that replica, "
                "and starts over after a timeout. The version of the last response is the new token.",
            ),
        ),
        Exercise(
            id="19.4",
            title="The Chandy-Lamport snapshot",
            points=4,
            takes=("Branch",),
            checked_by="labsupport.lessons.l19_time.checks.snapshot:SnapshotCheck",
            requirements=(
                Requirement(
                    1,
                    "On `Pay`, a branch immediately sends one `Transfer(amount)` to the branch `to`, also during a "
                    "snapshot.",
                    ["pauses_payments"],
                ),
                Requirement(
                    2,
                    'For each requested ID, every branch calls `ctx.send("office", Report(snapshot_id, balance, '
                    "in_flight))` exactly once.",
                    ["reports_twice"],
                ),
                Requirement(
                    3,
                    "All reports are sent within 2 seconds of the request or, if a channel stalls, of the end of the "
                    "last stall.",
                ),
                Requirement(
                    4, "`balance` is the branch's balance at some moment after the office first requested that ID."
                ),
                Requirement(
                    5,
                    "The moments of the reported balances form a consistent cut: no balance includes an incoming "
                    "transfer that was sent after its sender's moment.",
                    ["inconsistent_cut"],
                ),
                Requirement(
                    6,
                    "`in_flight[peer]` lists, in order, exactly the amounts that `peer` sent to this branch before "
                    "the peer's moment, and that arrived after this branch's moment.",
                    ["omits_channel_state", "counts_transfer_twice"],
                ),
            ),
            misconceptions={
                "omits_channel_state": "Your snapshot lacks a transfer that had left the sender's reported balance and "
                "had not reached the receiver's. Restoring it would destroy that money. For every snapshot in "
                "progress, record each transfer that arrives between recording the balance and receiving that "
                "channel's marker, even if its amount repeats. Record the balance only once, at the moment when you "
                "send your own markers.",
                "counts_transfer_twice": "Your snapshot lists a transfer as in flight that was not in the channel at "
                "the reported balances. Restoring it would create money. Report the balance from the moment when the "
                "snapshot reached the branch, and record each channel only from then until its own marker for that "
                "snapshot. A sender must not let a later transfer get ahead of that marker.",
                "inconsistent_cut": "A reported balance includes a transfer that, according to the sender's report, "
                "had not been sent. The system could never be in that state. Record the balance at the first marker, "
                "and send your own markers in the same handler, so that no transfer can get ahead of them.",
                "pauses_payments": "Your branch did not send a transfer while a snapshot was in progress. One slow "
                "channel would then stop the whole bank. Keep paying: a transfer that follows the marker belongs to "
                "the time after the snapshot.",
                "reports_twice": "Your branch reported the same snapshot twice. A request or a marker can reach a "
                "branch that has already joined or finished that snapshot. Record the balance only once for each ID, "
                "report when the last channel closes, and remember the finished IDs.",
            },
            passage="The Chandy-Lamport algorithm",
            hints=(
                "East has recorded its balance. From west, it then receives a transfer of 20, the marker, and a "
                "transfer of 7. Which amount belongs in `in_flight`, and how can `on_transfer` tell?",
                "What does a branch have to remember for each snapshot ID? To how many snapshots can one incoming "
                "transfer belong?",
                "For a new ID, store the balance, an empty list per peer and the set of channels that are being "
                "recorded, and send the markers. Append an incoming transfer to every snapshot that still records its "
                "channel. A marker removes its channel from the set, and the branch reports when the set becomes "
                "empty.",
            ),
        ),
        Exercise(
            id="19.5",
            title="Commit-wait under bounded clock error",
            points=5,
            takes=("Shard",),
            checked_by="labsupport.lessons.l19_time.checks.commit_wait:CommitWaitCheck",
            stages={
                "Writes": StagePlan(
                    "idea",
                    ["a shard commits one write", "shards with fast and slow clocks commit in turn"],
                    requirements=[1, 2, 4, 6],
                    question="A write arrives during `[100, 114]`, and `HastyShard` would reply at once with 107. "
                    "Which end of the interval cannot be before the true arrival? After a sleep, during which the "
                    "clock may step, how can you be sure that this timestamp has passed?",
                    passage="Commit-wait",
                    hint="Store each version under `latest`, and sleep in a loop until `earliest` has passed that "
                    "timestamp before you reply. Answer a read with the newest version at or below its timestamp.",
                ),
                "Safe reads": StagePlan(
                    "idea",
                    [
                        "a client reads old versions while a write waits",
                        "a read arrives during a commit wait",
                        "a write follows a read whose timestamp is still in the future",
                        "many reads wait at once",
                    ],
                    requirements=[4, 5],
                    question="A read of `x` at 120 arrives during `[100, 114]`, and a write of `x` follows 1 ms later. "
                    "Which timestamp does that write get, and did your reply include it? Which of your methods already "
                    "waits until a timestamp has certainly passed?",
                    passage="Safe time",
                    hint="Delay a read until its result cannot change, which is when `earliest` has passed the read's "
                    "timestamp.",
                ),
                "Equal timestamps, retries and restarts": StagePlan(
                    "hardening",
                    [
                        "several writes to one key arrive together, and the clock steps backward",
                        "a write is retried during and after its wait",
                        "a shard restarts during a commit wait",
                        "a write arrives after a read from a client with a fast clock",
                        "a shard crashes at each of its saves",
                        "a shard crashes as soon as a client has learned of a write",
                        "writes keep arriving after a read, a backward clock step and a restart",
                        "clients read and retry old writes after many others, and after weeks",
                        "a forward clock step lets a read or a retry overtake a waiting write, and the shard crashes",
                        "random requests, error bounds, clock steps and crashes",
                    ],
                    requirements=[3, 7],
                    question="w1 and w2 both write `x` while `latest` is 114: what could your shard consult to avoid a "
                    "second 114? w1 is retried when `latest` is 300: where do you look up its timestamp? Is it still "
                    "there if the shard crashed during w1's wait?",
                    passage="Commit-wait",
                    hint="For a new write, choose `latest` or one more than the key's highest timestamp, whichever is "
                    "greater, and remember it under the `write_id`. Save it with the version before you wait, and "
                    "load both at startup. If you remember the timestamps of reads, save those too.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Answer each `CommitWrite` once, with `ctx.reply(message, WriteCommitted(timestamp))`. The "
                    "timestamp is an integer, and at least the true time at which the write first arrived.",
                ),
                Requirement(
                    1,
                    "The timestamp is an integer, and at least the true time at which the write first arrived.",
                    ["timestamp_in_the_past"],
                ),
                Requirement(
                    2,
                    "Send `WriteCommitted` only after the true time has passed the timestamp.",
                    ["no_commit_wait", "wait_too_short"],
                ),
                Requirement(
                    3,
                    "Different writes to one key get different timestamps. A repeated write gets the same timestamp "
                    "in every reply.",
                    ["timestamp_reused", "retry_commits_again"],
                ),
                Requirement(
                    4,
                    "Answer each `ReadAt` once, with `ctx.reply(message, ValueAt(value))`. The value is that of the "
                    "key's write with the greatest timestamp at or below the read's, or `None`.",
                    ["reads_newer_version"],
                    known_as=["read reply"],
                ),
                Requirement(
                    4,
                    "A read's value accounts for all writes of the run, including those that are still waiting or "
                    "that arrive later.",
                    ["reads_past_waiting_write", "read_before_safe_time"],
                    stage=2,
                ),
                Requirement(
                    5,
                    "A read returns a value only after the true time has passed that value's timestamp.",
                    ["visible_during_wait"],
                ),
                Requirement(
                    6,
                    "Answer a write within 4E + 30 ms. Answer a read within 30 ms, or by 4E + 30 ms after its "
                    "timestamp if that is later.",
                    ["waits_too_long"],
                ),
                Requirement(7, "All guarantees except the time limits also hold across restarts.", ["forgets_write"]),
            ),
            misconceptions={
                "timestamp_in_the_past": "Your shard chose a timestamp below the true time at which the write "
                "arrived. The write can then sort before one that another shard had already acknowledged. Use at "
                "least `latest` from `now_interval`, which is the only reading that cannot be in the past.",
                "no_commit_wait": "Your shard acknowledged a write immediately, while its timestamp was still in the "
                "future. A later write at a shard with a slower clock can then get a lower timestamp. Wait until "
                "`earliest` has passed the timestamp before every acknowledgement, including that of a retry.",
                "wait_too_short": "Your shard waited, but acknowledged a write before the true time had reached its "
                "timestamp. The clock may be fast by the whole error bound, and the timestamp may be above `latest`. "
                "Wait until `earliest` from `now_interval` has passed the timestamp that you actually assigned.",
                "waits_too_long": "Your shard answered later than the clock's uncertainty requires. A fixed delay, or "
                "waiting behind other requests, wastes the precision of a good clock. Let each request wait on its "
                "own, only until `earliest` has passed its timestamp. Note that `ctx.sleep` takes seconds.",
                "timestamp_reused": "Your shard gave two writes to one key the same timestamp, so a read at that "
                "timestamp has no single result. A clock can show the same millisecond twice. Choose a timestamp "
                "above those of the key's other writes, including the ones that are still waiting. Only a request "
                "with the same `write_id` is a retry.",
                "reads_newer_version": "Your shard returned a version whose timestamp is above the read's. Reads of "
                "several shards then no longer form one snapshot. Keep all versions, and return the newest one at or "
                "below the requested timestamp.",
                "visible_during_wait": "Your shard returned a value whose timestamp was still in the future. A later "
                "reader with a slower clock would then miss a write that another client has already seen. Make the "
                "read wait until that timestamp has certainly passed, also after a restart.",
                "reads_past_waiting_write": "Your shard answered a read without a write that was still waiting, and "
                "whose timestamp is at or below the read's. Repeating the read would give another result. Wait for "
                "such a write, and include it.",
                "read_before_safe_time": "Your shard answered a read, and later gave a new write a timestamp at or "
                "below the read's. That changes a snapshot which a client has already seen. Either wait until "
                "`earliest` has passed the read's timestamp, or save the highest timestamp of all reads before you "
                "answer, and assign only strictly greater ones.",
                "retry_commits_again": "Your shard gave a retried write a second timestamp. The old value can then "
                "overwrite a newer one. Store each write's timestamp under its `write_id` before you wait, and use it "
                "for every retry.",
                "forgets_write": "After a restart, your shard no longer knew a write that it had acknowledged. Only "
                "saved state survives a crash. Save each write's ID, value and timestamp before any client can learn "
                "of it, and load them at startup.",
            },
        ),
    ),
)
