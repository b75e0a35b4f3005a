"""The milestones of lesson 18, the sharded key-value store, with their feedback texts and hints."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement, as_milestones
from labsupport.checks.staircase import StagePlan

ALL_ROLES = ("Controller", "Server", "Agent", "Router")

LESSON = Lesson(
    title="Project: a sharded, replicated key-value store",
    notebook="18_sharded_store",
    project_file="sharded_store.py",
    exercises=as_milestones(
        Exercise(
            id="18.1",
            title="The shard controller",
            points=4,
            takes=("Controller",),
            checked_by="labsupport.lessons.l18_sharded_store.checks.controller:ControllerCheck",
            requirements=(
                Requirement(1, "Configuration 0 has no groups, and all ten owners are `None`."),
                Requirement(
                    2,
                    "A valid `join`, `leave` or `move` creates the configuration with the next number and returns it, "
                    "even if no shard changes its owner.",
                    known_as=["next configuration"],
                ),
                Requirement(
                    3,
                    "After a `join` or a `leave`, every shard belongs to one of the groups, and the groups' numbers "
                    "of shards differ by at most one. There may be more groups than shards.",
                    ["shard_without_owner", "unbalanced"],
                    known_as=["balance"],
                ),
                Requirement(
                    4,
                    "A `join` or a `leave` changes the owners of as few shards as possible while balancing the groups.",
                    ["moves_too_many"],
                ),
                Requirement(5, "A `move` changes only the given shard, even if that unbalances the groups."),
                Requirement(
                    6,
                    "A command is invalid if it joins a current group, names an unknown group or shard in a `leave` "
                    'or a `move`, or would leave no group. It returns `{"error": text}` with any text, and changes '
                    "nothing.",
                    ["accepts_invalid_command"],
                ),
                Requirement(
                    7,
                    "A command whose `request_id` (a string) has been seen before returns its original result, even "
                    "an error, and changes nothing.",
                    ["applies_retry_again"],
                ),
                Requirement(
                    8,
                    "A `query` returns the configuration with that number, exactly as it was created. If `number` is "
                    "`None` or greater than the latest number, it returns the latest configuration.",
                    ["modifies_old_configuration"],
                ),
                Requirement(
                    9,
                    "The results depend only on the commands. Group names may influence them only through their "
                    "alphabetical order.",
                    ["nondeterministic"],
                ),
                Requirement(
                    10,
                    "The controller's guarantees hold after a restart from a snapshot, and after a change of leader.",
                    ["incomplete_snapshot"],
                ),
            ),
            misconceptions={
                "shard_without_owner": "Your controller left a shard without an owner, or with a group that has left. "
                "No group will serve that shard's keys. When you rebalance, first collect every shard whose owner is "
                "not in the new list of groups, and assign all of them.",
                "unbalanced": "Your controller left two groups whose numbers of shards differ by more than one. The "
                "fuller group then limits the capacity of the whole store. Compute each group's target before you "
                "move anything, and remember that earlier moves can leave the groups very uneven.",
                "moves_too_many": "Your controller moved more shards than the balance required. Each move copies a "
                "shard's data and makes the shard unavailable for a moment. Start from the current assignment, and "
                "give the larger targets to the groups that already have the most shards.",
                "modifies_old_configuration": "Your controller changed a configuration after it had created it. A "
                "group that lags behind reads old configurations, and must see the same owners as the groups that "
                "read them earlier. Copy the lists before you change them for the next configuration.",
                "accepts_invalid_command": "Your controller did not reject an invalid command. Such a command can "
                "assign shards to a group that does not exist, or leave no group to hold the data. Validate the whole "
                "command first, and return an error without creating a configuration.",
                "applies_retry_again": "Your controller treated a retried command as a new one. Raft can commit the "
                "same command twice, and a late duplicate can undo the changes that followed it. Store the result of "
                "every request_id, including errors, and return it when the ID appears again.",
                "nondeterministic": "Your controller computed different assignments from the same commands. Its "
                "replicas would then disagree about who owns a shard. Do not use random numbers, hashes of names or "
                "the iteration order of a set; sort the groups, and break ties by name.",
                "incomplete_snapshot": "Your controller returned wrong results after it restarted from a snapshot. "
                "The log entries before a snapshot are gone, so anything that the snapshot omits is lost. Save and "
                "restore all configurations and the result of every request_id. JSON keys must be strings.",
            },
            passage="Rebalancing with the fewest moves",
            hints=(
                "Try the task of “Rebalancing with the fewest moves” on paper, with four groups that own 5, 3, 2 and "
                "0 shards. How many moves do you need, and how many does your code make?",
                "How many shards must each group have in the end? If some groups get one more than the others, which "
                "groups should those be? Which shards have to move in any case?",
                "Keep a list of configurations and a dictionary of results by request_id. To rebalance, sort the "
                "groups by their current number of shards, largest first and ties by name, and give the first groups "
                "the larger target. Collect the shards that have no valid owner or exceed their owner's target, and "
                "hand them to the groups that are below theirs.",
            ),
        ),
        Exercise(
            id="18.2",
            title="Routing with stale configurations",
            points=6,
            takes=ALL_ROLES,
            checked_by="labsupport.lessons.l18_sharded_store.checks.routing:RoutingCheck",
            stages={
                "Routing": StagePlan(
                    "basics",
                    ["clients append and read through both routers"],
                    requirements=[1, 2],
                    question='In the lesson, we chose the group by hand in `store.submit("g1", ["append", "x", '
                    '1])`. Your router knows only `shard_of("x")`: which command from 18.1 leads from there to a '
                    "group? How much of the lesson's `Lists` can that group reuse?",
                    passage="Raft as a black box",
                    hint="Let the router query the controller through a `GroupClient`, submit each request to the "
                    "group that owns `shard_of(key)`, and reply with a `StoreResponse`. `ShardStore` executes the "
                    "request as `Lists` does, but keeps the data per shard. The agent has no work yet, so only remove "
                    "its `raise`.",
                ),
                "Retries": StagePlan(
                    "idea",
                    [
                        "a group's responses to the router are lost",
                        "a client loses the response and retries at the other router",
                        "a duplicate arrives after the client's next request",
                        "a group restarts from a snapshot, and a client retries",
                        "different requests append the same value",
                    ],
                    requirements=[1, 7],
                    question="In the Example, c1's append reaches the group's log twice, through r1 and r2. What in "
                    "your command lets `apply` tell that from two separate appends of 1? Can it still tell after c1's "
                    "request 2, or after `restore`?",
                    passage="Retrying after a timeout",
                    hint="In the state machine, keep each client's latest sequence number and result per shard. "
                    "Execute only a higher number, and answer an equal one with the stored result. Include these "
                    "sessions in the snapshot.",
                ),
                "Stale configurations and outages": StagePlan(
                    "idea",
                    [
                        "a request arrives before any group has joined",
                        "one group is down",
                        "the controller is down",
                        "a router has a stale configuration",
                        "a router with a stale configuration reads after an append at the new owner",
                        "a stale router's group has left and is shut down",
                        "the leader of three replicas crashes",
                        "the controller and one group are down for a long time",
                        "the configuration changes after a long time without requests",
                        "random requests, crashes and network faults",
                        "random requests with repeated values, while the nodes that they do not need stay down",
                        "a minority of the replicas is partitioned, and later down",
                    ],
                    requirements=[2, 3, 4, 5, 6, 7],
                    question="The shard of `x` moves from g1 to g2, and r1 still sends an append to g1. How can g1's "
                    "`apply`, which cannot send messages, have learned of the move? If r1 must keep working while the "
                    "controller is down, which two outcomes of a `submit` should make it query again?",
                    passage="Routing with a stale configuration",
                    hint="Let the agent poll the controller, and submit the next configuration to its group as a "
                    "command. The state machine rejects requests for shards that it does not own. Cache the router's "
                    "configuration, and refresh it after a rejection or a timeout.",
                    weight=2,
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Each append takes effect once, however often and however late its request is repeated.",
                    ["applies_retry_twice", "applies_old_request"],
                    known_as=["once"],
                    stage=2,
                ),
                Requirement(1, "The history is linearizable.", known_as=["consistency", "program order"]),
                Requirement(
                    2, "Once the faults have ended, every request gets its response within 10 s.", known_as=["response"]
                ),
                Requirement(
                    2,
                    "A request that was sent before any group had joined also gets its response.",
                    known_as=["early request"],
                    stage=3,
                ),
                Requirement(
                    3,
                    "A key stays available while groups that do not own it are down, even if the same router has "
                    "requests waiting for those groups.",
                    ["depends_on_other_group"],
                    known_as=["other groups down"],
                ),
                Requirement(
                    4,
                    "While the controller is down, a router keeps serving the keys that it has served before.",
                    ["depends_on_controller"],
                    known_as=["controller down"],
                ),
                Requirement(
                    5,
                    "Without faults, every group acts on a new configuration within 2 s, even if no client sends a "
                    "request. It then no longer serves the shards that it has lost.",
                    ["serves_foreign_shard"],
                ),
                Requirement(
                    6,
                    "A router with a stale configuration finds the new owner, also if the old owner has left and is "
                    "shut down.",
                    ["keeps_stale_map", "no_refresh_on_timeout"],
                ),
                Requirement(7, "The data and the sessions survive a restart from a snapshot.", ["incomplete_snapshot"]),
                Requirement(
                    7,
                    "The store's guarantees hold after a restart from a snapshot, and while a minority of a group's "
                    "replicas is down.",
                    ["incomplete_snapshot"],
                    stage=3,
                ),
            ),
            misconceptions={
                "depends_on_other_group": "Your store did not serve a key while a group that does not own it was "
                "down. One failed group then makes the whole store unavailable. Store each shard only in the group "
                "that owns it, and let the router work on other requests while one of them is waiting.",
                "depends_on_controller": "Your store stopped serving requests while the controller was down, although "
                "the configuration had not changed. The controller then limits both throughput and availability. "
                "Cache the configuration, and keep using it when a refresh fails.",
                "applies_retry_twice": "Your store applied a retried append a second time. After a timeout, neither "
                "a client nor a router knows whether the first attempt took effect. Pass the client's name and "
                "sequence number to the group unchanged, and detect duplicates in the state machine.",
                "applies_old_request": "Your store applied a delayed duplicate after the same client's next request. "
                "Comparing a request only with the latest one does not detect older duplicates. Execute a request "
                "only if its sequence number is greater than the one in the client's session.",
                "incomplete_snapshot": "Your group lost data or applied a retry again after it restarted from a "
                "snapshot. The log entries before a snapshot are gone, so anything that the snapshot omits is lost. "
                "Save and restore the configuration, the data and the sessions.",
                "serves_foreign_shard": "Your group served a request for a shard that had been assigned to another "
                "group two seconds earlier. The two groups then miss each other's appends. Have the agent put each "
                "new configuration into the group's log, and check ownership when any request is applied, even a read.",
                "keeps_stale_map": "Your store never served a request whose shard had a new owner. A router that "
                "keeps its old configuration retries at the wrong group forever. Query the controller when a group "
                "rejects a request, and make sure that the new owner learns the configuration too.",
                "no_refresh_on_timeout": "Your router kept sending requests to a group that had left and was shut "
                "down. Such a group cannot reject a request, so waiting for a rejection is not enough. Refresh the "
                "configuration after a timeout as well.",
            },
        ),
        Exercise(
            id="18.3",
            title="Live migration",
            points=8,
            takes=ALL_ROLES,
            checked_by="labsupport.lessons.l18_sharded_store.checks.migration:MigrationCheck",
            stages={
                "Handoff": StagePlan(
                    "idea",
                    [
                        "a group joins, and the first group leaves and is shut down",
                        "the new owner receives a read before the shard has arrived",
                        "the old owner learns of the move late",
                        "the new owner learns of the move late",
                    ],
                    requirements=[1, 3, 4],
                    question="g1 holds `x = [1]`, and configuration 2 gives that shard to g2. Start with the moment at "
                    "which each group adopts it. What must g1 stop doing before `x` can be copied, and what must g2 "
                    "wait for before it answers a read of `x`?",
                    passage="Live migration",
                    hint="When a group adopts a configuration, freeze each lost shard in a table of outgoing shards, "
                    "and mark each gained shard as incoming. The agent keeps offering outgoing shards to their new "
                    "owners. A new owner serves a shard only after it has installed it through its log.",
                ),
                "Sessions": StagePlan(
                    "idea",
                    [
                        "clients keep appending while their shard moves over a slow link",
                        "a client retries an append after its shard has moved",
                        "a shard brings an older session to a group that has a newer one",
                        "different requests append the same value",
                    ],
                    requirements=[2],
                    question="g1 applied the append, and the client's retry reaches g2. How would g1 have answered "
                    "that retry, and what does g2 need to give the same response?",
                    passage="Live migration",
                    hint="Move the shard's session table together with its data, without replacing a newer session.",
                ),
                "Faults and cleanup": StagePlan(
                    "idea",
                    [
                        "a migration waits for a group that is down, while clients use other shards",
                        "a group misses several configurations",
                        "a shard moves back and forth, and old messages are delivered again",
                        "the handoff is interrupted at each message, and both groups restart from snapshots",
                        "the new owner restarts from a snapshot, and clients retry",
                        "the old owner deletes a shard that it has handed over",
                        "the new owner's messages are lost until the configuration has changed again",
                        "a group joins or leaves while one of its two partners is down",
                        "a group hands over all ten shards at once, and is then shut down",
                        "a migration waits for half a minute",
                        "a minority of the replicas is partitioned, and later down",
                        "random requests, configuration changes and faults",
                        "random requests, configuration changes and faults, with three replicas per group",
                        "random requests with repeated values, while the nodes that they do not need stay down",
                        "a shard returns to a group and leaves again, while its first handoff is unconfirmed",
                    ],
                    requirements=[4, 5, 6, 7],
                    question="Configuration 8 moves shard 3 from g1 to g2, and g1's agent restarts after the freeze: "
                    "where does it find the unfinished transfer? What must g2's response prove before g1 deletes its "
                    "copy? If that transfer arrives again in configuration 10, how can g2 tell that it is old?",
                    passage="Live migration",
                    hint="Keep pending transfers in the state machine, and put the configuration number into every "
                    "migration command. Install a shard only if you are waiting for it in that configuration, and "
                    "confirm only if you have installed it, now or earlier. Delete the frozen data after that "
                    "confirmation. Adopt configurations one at a time, and only when nothing is incoming.",
                ),
            },
            requirements=(
                Requirement(1, "The requirements of 18.2 still hold, now for shards with data."),
                Requirement(
                    1,
                    "In particular, no read misses an acknowledged append, whichever group learns of a move first.",
                    ["data_left_behind", "serves_before_data", "serves_after_handoff"],
                    known_as=["consistency", "program order"],
                ),
                Requirement(
                    2,
                    "An append takes effect once, even if it is retried after its shard has moved.",
                    ["applied_again_after_move", "overwrites_sessions"],
                    known_as=["once"],
                ),
                Requirement(
                    3,
                    "Without faults, a migration is complete within 2 s of the change, even if no client uses the "
                    "shard. The new owner then no longer needs the old one.",
                ),
                Requirement(4, "A migration finishes even if a group learns of it late."),
                Requirement(
                    4,
                    "A migration finishes after any crash, restart from a snapshot or loss of messages, and after a "
                    "group has missed several configurations.",
                    ["handoff_not_recoverable", "mishandles_missed_configurations"],
                    stage=3,
                ),
                Requirement(
                    5, "A delayed duplicate of any message between your nodes does no harm.", ["accepts_stale_handoff"]
                ),
                Requirement(
                    6,
                    "While a migration waits for an unreachable group, the other group keeps serving the shards that "
                    "are not moving.",
                    ["blocks_other_shards"],
                    known_as=["other shards"],
                ),
                Requirement(
                    7,
                    "The old owner deletes the shard's values from its state machine within 2 s of the change, or "
                    "within 5 s of the end of any faults.",
                    ["keeps_orphaned_data"],
                    known_as=["deletion"],
                ),
            ),
            misconceptions={
                "data_left_behind": "Your store lost acknowledged values when their shard changed its owner, without "
                "any fault. A configuration only says who should own a shard. The old owner must transfer the shard's "
                "state, and the new owner must commit it to its own log.",
                "serves_before_data": "Your new owner served a read before the shard's data had arrived. The read "
                "missed values that the old owner had acknowledged. Mark a gained shard as incoming, and reject its "
                "requests until the data is installed.",
                "serves_after_handoff": "Your old owner still served a shard after its state had been copied for the "
                "new owner. Appends from that period are missing from the copy, and reads miss the new owner's "
                "appends. Freeze the shard through the old owner's log first, and hand over only the frozen state.",
                "handoff_not_recoverable": "Your store lost a shard, or never served it again, after its handoff was "
                "delayed or interrupted. Any message can be lost, and an agent forgets everything in a crash. Keep "
                "pending transfers in the state machine and its snapshot, retry them, and delete the frozen state only "
                "after the new owner has installed it. A group that lags may commit the command without installing "
                "anything.",
                "applied_again_after_move": "Your store applied an append once at the old owner and again at the new "
                "one. The new owner can detect the retry only if it has the old owner's sessions and the request "
                "keeps its identity. Move the sessions with the shard, and never renumber a redirected request.",
                "overwrites_sessions": "Your group applied a retry again after it had received a shard. The incoming "
                "sessions replaced a newer session of the same client. Keep separate sessions for each shard, or "
                "merge them by keeping the higher sequence number.",
                "blocks_other_shards": "Your group stopped serving a shard that was not moving, because another "
                "shard's migration was waiting. One unavailable group then blocks healthy ones. Track the state of "
                "each shard separately, and reject only the requests for shards that are in transit.",
                "mishandles_missed_configurations": "Your store lost a shard, or never served it again, after a group "
                "had missed several configurations. Other groups may be waiting for a transfer that one of those "
                "configurations requires. Adopt configurations one at a time, in order, and only after the shards "
                "of the current one have arrived.",
                "accepts_stale_handoff": "Your group acted on a delayed duplicate of a migration command. Such a "
                "message can replace newer data with an old copy, or delete data that is still needed. Put the "
                "configuration number into every migration command, and check it when the command is applied. Install "
                "a shard only while the group is still waiting for it.",
                "incomplete_snapshot": "Your new owner lost data or applied a retry again after it restarted from a "
                "snapshot. A migrated shard has sessions from both before and after the move, and a retry can refer "
                "to either. Save and restore the current state of every shard, including its sessions.",
                "keeps_orphaned_data": "Your old owner kept a shard's data after the new owner had taken over. Moving "
                "shards away from a full group then frees no space. Once the new owner has committed the shard, delete "
                "the frozen state with a command in the old owner's log. That step must also succeed after lost "
                "messages, crashes and later configurations.",
            },
        ),
        Exercise(
            id="18.4",
            title="Cross-shard transactions",
            points=10,
            takes=ALL_ROLES,
            checked_by="labsupport.lessons.l18_sharded_store.checks.transactions:TransactionCheck",
            stages={
                "Several shards": StagePlan(
                    "basics",
                    ["transactions read and append on one, two and three groups"],
                    requirements=[1, 2, 5],
                    question="A request appends to `x`, reads `y` and then reads `x`, with `x` in g1 and `y` in g2. "
                    "Which operations does each group need? When g1 returns two results and g2 one, how does your "
                    "router know their positions in `results`?",
                    passage="Cross-shard transactions",
                    hint="Split a request by shard, send each part to its owner, and combine the results in the order "
                    "of the operations.",
                ),
                "Isolation": StagePlan(
                    "idea",
                    [
                        "two transactions append to the same keys in opposite orders",
                        "single-key reads run at each step of a commit",
                        "a read-only transaction runs at each step of a commit",
                        "two transactions each read the key that the other appends to",
                        "a transaction commits at each step of a read-only transaction",
                        "single-key reads run at each step of a transaction with several keys in each group",
                    ],
                    requirements=[2, 4, 5],
                    question="The Example's writer has appended to `x` in g1, but not yet to `y`. What would g2 need "
                    "to know already to hold off a read of `y`? If one transaction claims `x` first and another claims "
                    "`y` first, which of them can finish?",
                    passage="Locks",
                    hint="Lock the transaction's shards in increasing order, also for reads, and retry while one is "
                    "taken. When all are locked, execute each shard's part, which records the session and releases "
                    "the lock. Make single-key requests wait too. If an attempt times out, a retry or an agent must "
                    "finish it.",
                ),
                "Recovery": StagePlan(
                    "idea",
                    [
                        "the messages of a finished transaction are delivered again",
                        "the router's messages are delayed for three seconds at each step",
                        "the router's messages are delayed at each step, until the groups start to recover",
                        "all messages are delayed for three seconds at each step, and the router's arrive first",
                        "a participant is partitioned for three seconds at each step",
                        "the router crashes at each step, and the client never retries",
                        "the router crashes at each step, and the client retries at the other router",
                        "a client loses the response to a transaction, and retries after another one",
                        "single-key reads and then appends run at each step of a commit",
                        "both participants restart from snapshots at each step",
                        "the router crashes permanently at each step, and both participants restart from snapshots",
                        (
                            "the router crashes permanently at each step, and the transaction's shards move to "
                            "another group"
                        ),
                        "the transaction's shards move to another group at each step",
                        "the router crashes at each step, and both participants leave and are shut down",
                        "other requests run at each step of a transaction on three groups",
                        "the controller and an uninvolved group are down",
                        "the router crashes permanently at each step of a transaction on three groups",
                        (
                            "the router crashes at each step of a transaction on three groups, and reads run during "
                            "the recovery"
                        ),
                        "the router crashes permanently at each step, and other keys of the same shards are used",
                        (
                            "the router crashes permanently at each step, and the participants are partitioned for a "
                            "long time"
                        ),
                        "the messages of the client's previous transaction are delivered again at each step",
                        "a stale router receives a transaction for a group that has left and is shut down",
                        "the router stalls at each step, until only one group knows of the recovery",
                        "random transactions, configuration changes and faults",
                        "random transactions, configuration changes and faults, with three replicas per group",
                        "random requests with repeated values, while the nodes that they do not need stay down",
                        "random requests and faults in the middle of a random transaction",
                    ],
                    requirements=[3, 4, 6, 7, 8],
                    question="The Example's writer has appended to `x` and still locks `y` when its router and its "
                    "client disappear. What must g2's agent find with that lock to finish the transaction? If the "
                    "router was only slow, what happens when both run the same step?",
                    passage="An alternative without aborts",
                    hint="Store the whole request with each lock, inside the shard's state, so that it survives "
                    "snapshots and migrations. Make every step idempotent. An agent can then run the router's "
                    "procedure for any lock that has been held for too long, and no aborts are needed.",
                    weight=2,
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "A transaction executes its operations in order, so a read sees the transaction's earlier appends.",
                    known_as=["program order"],
                ),
                Requirement(
                    2,
                    "The history is strictly serializable. This includes read-only transactions and single-key "
                    "requests.",
                    [
                        "not_isolated",
                        "read_ignores_locks",
                        "reads_not_protected",
                        "outcomes_disagree",
                        "locks_only_some_keys",
                    ],
                    known_as=["consistency"],
                    stage=2,
                ),
                Requirement(2, "A transaction sees those that finished before it began."),
                Requirement(
                    3,
                    "A transaction takes effect once, and a retry returns the values that the transaction read when "
                    "it took effect.",
                    ["applies_transaction_twice", "retry_reads_again"],
                    known_as=["once"],
                ),
                Requirement(
                    4,
                    "If the client disappears and the router crashes, the transaction takes effect on all its keys or "
                    "on none, and its keys become available again.",
                    ["partial_commit", "needs_departed_group"],
                    stage=3,
                ),
                Requirement(
                    4,
                    "If a router gives up because its messages are delayed, no key stays locked.",
                    known_as=["router gives up"],
                ),
                Requirement(
                    5,
                    "Once the faults have ended, every request gets its response within 10 s, even if transactions "
                    "conflict.",
                    ["conflict_never_resolves"],
                    known_as=["response"],
                    stage=2,
                ),
                Requirement(5, "Every request gets its response within 10 s."),
                Requirement(
                    6,
                    "A transaction needs only the groups that own its shards, provided that the router has already "
                    "served its keys and the configuration has not changed. The controller and all other groups may "
                    "be down.",
                    known_as=["other groups down", "controller down"],
                ),
                Requirement(
                    7,
                    "An unfinished transaction does not block requests for other shards. You may lock whole shards "
                    "instead of keys.",
                    known_as=["other shards"],
                ),
                Requirement(
                    8,
                    "The transactions' guarantees hold when participants restart from snapshots, when shards move "
                    "during a transaction, and when old messages are delivered again.",
                    ["locks_after_outcome", "forgets_prepared_transaction", "migration_drops_transaction"],
                ),
            ),
            misconceptions={
                "applies_transaction_twice": "Your store applied an append of a transaction twice. Clients, routers "
                "and recovery can all run the same transaction again, even concurrently. Record the client's sequence "
                "number in the same log entry that applies the appends, on every participant.",
                "locks_after_outcome": "Your store blocked after it received delayed duplicates from a finished "
                "transaction. A late request can lock keys that no coordinator will release. Remember which "
                "transactions have finished, and do not lock anything for them.",
                "partial_commit": "Your store applied only a part of a transaction whose router crashed. The client "
                "may never retry, so the groups must be able to finish on their own. Before any append becomes "
                "visible, store enough in the groups' logs to complete all the others.",
                "orphaned_locks": "Your store never served some keys again after a transaction was interrupted. "
                "A router that has crashed or given up will not release its locks. Let the agent look for "
                "transactions that have been pending for too long, and drive them to their outcome.",
                "retry_reads_again": "Your store answered a retried transaction with newer values than the "
                "transaction had seen. Its reads then come from a later moment than its appends. Store the results "
                "in the session when the transaction takes effect, and return those for a retry.",
                "not_isolated": "Your store applied two transactions in different orders on different shards. Atomic "
                "commit alone does not order concurrent transactions. Lock a transaction's keys on all its shards "
                "before you release any of them.",
                "conflict_never_resolves": "Two conflicting transactions never finished, although all faults had "
                "ended. Each can hold a lock that the other needs, or they can keep aborting each other. Acquire "
                "locks in one global order, or abort on a conflict and retry after a random delay.",
                "read_ignores_locks": "Your store served a read while a transaction on that key was being committed. "
                "The participants apply a transaction at different times, so readers can see it on one shard and then "
                "miss it on another. Make every read wait for the lock, including a single-key read.",
                "reads_not_protected": "Your store let another transaction change a key that an unfinished "
                "transaction had read. The first transaction then combines values from different moments, as in read "
                "skew and write skew. Lock the keys that a transaction reads too, or validate them at commit.",
                "outcomes_disagree": "Your store committed a transaction in one place and aborted it in another "
                "after a long delay. A timeout does not reveal the outcome, because the coordinator may only be slow. "
                "Record one outcome in one group's log, for aborts as well as commits, and let the first record win, "
                "even against the router. Keep it until every participant has applied it.",
                "blocks_unrelated_requests": "Your store did not serve a request although the owners of its shards "
                "were available and no transaction was using those shards. A global lock or a fixed coordinator "
                "removes the benefit of sharding. Involve only the owners of a transaction's shards, and lock no more "
                "than those shards.",
                "forgets_prepared_transaction": "Your group forgot an unfinished transaction when it restarted from a "
                "snapshot. Other nodes still rely on its locks, its pending appends and its outcome. Keep them in the "
                "state machine, and include them in its snapshot.",
                "migration_drops_transaction": "Your store moved a shard without the state of an unfinished "
                "transaction. The new owner then exposes or loses a part of that transaction. Either move the locks, "
                "the pending appends and any transaction record with the shard, or delay the move until the "
                "transaction has finished.",
                "needs_departed_group": "Your store never served the keys of an interrupted transaction again after "
                "its groups had left and were shut down, although it served their other shards. A transaction record "
                "or a locked shard that stays in such a group is lost with it. Store each record in a shard and look "
                "it up at that shard's current owner, or let the agents finish the transaction without waiting for a "
                "client's request.",
                "locks_only_some_keys": "Your store isolated transactions on two keys, but let another request use a "
                "key in the middle of a larger transaction. That request saw or changed a state in which only a part "
                "of the transaction had taken effect. Lock every key, on every shard of the transaction, before any "
                "append becomes visible.",
            },
        ),
    ),
)
