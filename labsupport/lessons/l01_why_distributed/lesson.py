"""The exercises of lesson 01: a failure detector, unique IDs and a reliable broadcast."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Failure detection, clocks and coordination",
    notebook="01_why_distributed",
    exercises=(
        Exercise(
            id="01.1",
            title="Failure detector",
            points=3,
            takes=("Detector",),
            checked_by="labsupport.lessons.l01_why_distributed.checks.failure_detector:Detection",
            requirements=(
                Requirement(
                    1,
                    "Send a heartbeat to every peer every 0.1 seconds, including the peers that you suspect.",
                    ["timer_set_once", "silent_to_suspects"],
                ),
                Requirement(
                    2,
                    'Call `ctx.note("restore", peer=...)` once when you stop suspecting a peer. Report each change of '
                    "status only once.",
                    ["repeats_itself"],
                    stage=3,
                ),
                Requirement(
                    2, 'Call `ctx.note("suspect", peer=...)` once when you start to suspect a peer.', ["repeats_itself"]
                ),
                Requirement(
                    3,
                    "Suspect a peer within 1 second of its last heartbeat, or of your own start if it has never sent "
                    "one.",
                    [
                        "never_suspects_the_silent",
                        "one_timeout_for_all",
                        "too_patient",
                        "learns_from_losses",
                        "checks_only_when_hearing",
                        "one_timer_for_all",
                    ],
                ),
                Requirement(
                    3,
                    "Suspect a previously restored peer within 6 seconds of its last heartbeat.",
                    ["gives_up_on_who_came_back", "learns_without_bound"],
                    stage=5,
                ),
                Requirement(
                    4,
                    "Do not suspect a peer because of only one or two consecutive lost heartbeats.",
                    ["one_lost_heartbeat"],
                ),
                Requirement(
                    5,
                    "Restore a suspected peer within 1 second of receiving a heartbeat from it, and never before.",
                    ["never_restores", "restart_looks_old"],
                ),
                Requirement(
                    6,
                    "Do not wrongly suspect a peer more than five times, even if its link repeatedly fails for one to "
                    "two seconds.",
                    ["learns_nothing", "learns_too_slowly"],
                ),
            ),
            misconceptions={
                "timer_set_once": "Your node did not keep sending heartbeats while it was running, so its peers will "
                "suspect it. A timer fires only once. Set the timer again each time `on_timer` is called.",
                "one_lost_heartbeat": "Your detector suspected a running peer after only one or two lost heartbeats. "
                "Occasional losses are normal and do not indicate a crash. Use a timeout that is comfortably longer "
                "than three heartbeat intervals.",
                "never_restores": "Your detector kept suspecting a peer after its heartbeats resumed. A brief network "
                "failure would therefore exclude a healthy node permanently. When a heartbeat arrives from a "
                "suspected peer, restore that peer.",
                "trusts_the_senders_clock": "Your detector failed when the nodes' clocks showed different times. The "
                "timestamp in a heartbeat comes from the sender's clock, so you cannot compare it with your own. "
                "Record `ctx.now()` when a heartbeat arrives, and measure the timeout from that time.",
                "never_suspects_the_silent": "Your detector did not suspect a peer that had never sent a heartbeat. A "
                "peer can fail before its first heartbeat arrives. Start the timeout for every peer in `on_start`.",
                "learns_nothing": "Your detector repeatedly suspected a running peer after the same timeout. That "
                "timeout is too short for this peer's link, so the false positives will continue. Increase the peer's "
                "timeout each time you restore it, and keep the higher value afterward.",
                "learns_too_slowly": "Your detector adjusted its timeout so slowly that it wrongly suspected the same "
                "peer more than five times. Small increases take too long to catch up with a bad link. Double the "
                "timeout after each mistake, or set it above the gap that you observed.",
                "one_timeout_for_all": "After wrongly suspecting one peer, your detector was slow to suspect "
                "another. With a shared timeout, one bad link delays failure detection for all nodes. Keep a "
                "separate timeout for each peer.",
                "too_patient": "Your detector took more than one second to suspect an unreachable peer. Until a "
                "failure is detected, other nodes keep sending work to the failed node. Start with a timeout below "
                "one second, and test frequently whether it has expired.",
                "gives_up_on_who_came_back": "Your detector did not suspect a peer that failed again after it had "
                "been restored. A node that recovers can crash again later. Resume monitoring a peer when you restore "
                "it, with a timeout below six seconds.",
                "learns_without_bound": "Your detector took more than six seconds to suspect a peer that it had "
                "previously restored. If the timeout grows after every recovery, repeated crashes make detection "
                "slower and slower. Cap the timeout below six seconds.",
                "learns_from_losses": "After some lost heartbeats, your detector was too slow to suspect a crashed "
                "peer. Those losses had not caused a false suspicion, so the timeout was already long enough. "
                "Increase a peer's timeout only when you restore that peer.",
                "silent_to_suspects": "Your node stopped sending heartbeats to a peer that it suspected. If two nodes "
                "suspect each other and both stop, neither can ever restore the other. Send heartbeats to all peers, "
                "including suspected ones.",
                "checks_only_when_hearing": "The isolated node did not suspect its peers in time. If a detector "
                "checks its timeouts only when a message arrives, it never notices that all messages have stopped. "
                "Check the timeouts from a timer.",
                "restart_looks_old": "Your detector kept suspecting a peer that had restarted. A restarted node "
                "counts its heartbeats from the beginning, so a low count does not mean that a heartbeat is old. "
                "Accept every heartbeat, whatever its count.",
                "repeats_itself": "Your detector reported `suspect` or `restore` although the peer's status had not "
                "changed. Code that reacts to these reports would run repeatedly for the same event. Keep a set of "
                "suspected peers, and call `ctx.note` only when that set changes.",
                "clock_starts_at_zero": "Your detector failed when the clocks did not start at zero. A clock can show "
                "any value at startup, so only the difference between two readings is meaningful. Initialize the time "
                "of each peer's last heartbeat with `ctx.now()` instead of 0.",
                "one_timer_for_all": "Your detector missed one unreachable peer while another peer was still sending "
                "heartbeats. If every heartbeat resets the same timer, the timer expires only when all peers fail. "
                "Track the timeout separately for each peer.",
            },
            stages={
                "Send heartbeats": StagePlan(
                    "basics",
                    ["two nodes exchange heartbeats"],
                    requirements=[1],
                    passage="Failure detection",
                    question=(
                        "The pinger of lesson 00 sent each `Ping` to one fixed name. Where does n1 find the "
                        "names of its receivers, and values for the two fields of a `Heartbeat`? Which line made "
                        "`on_timer` run at 0.1 s, and what will make it run at 0.2 s?"
                    ),
                    hint=(
                        "In `on_timer`, increment `self.count`, and send `Heartbeat(self.count, ctx.now())` to each "
                        "of `ctx.peers`. A timer fires only once, so set it again."
                    ),
                ),
                "Suspect a peer": StagePlan(
                    "idea",
                    [
                        "there are no faults",
                        "one or two heartbeats in a row are lost",
                        "one of three nodes is permanently partitioned",
                        "a node crashes after some of its heartbeats were lost",
                        "the clocks agree but do not start at zero",
                        "the clocks are skewed",
                    ],
                    requirements=[2, 3, 4],
                    passage="Failure detection",
                    question=(
                        "The last heartbeat of n2 arrived at 1.0 s, and your timer fires at 1.6 s. What must "
                        "`on_timer` know to measure that silence, and from whose clock? What is different at 1.7 s, or "
                        "for a peer that has never sent a heartbeat?"
                    ),
                    hint=(
                        "Record `ctx.now()` for each peer at the start, and whenever its heartbeat arrives. The time "
                        "in the heartbeat comes from another clock, so ignore it. In `on_timer`, suspect each peer "
                        "that has been silent for longer than its timeout, unless it is already in `self.suspected`."
                    ),
                ),
                "Restore it": StagePlan(
                    "idea",
                    [
                        "one of three nodes is temporarily partitioned",
                        "a node is partitioned before its first heartbeat",
                        "a node crashes and restarts",
                    ],
                    requirements=[2, 5],
                    passage="Failure detection",
                    question=(
                        "Heartbeats from the suspected n2 arrive at 2.0 s and 2.1 s, and only the first is a "
                        "change of status. Which of your variables could tell the two apart in `on_heartbeat`, and "
                        "what must it hold in between?"
                    ),
                    hint=(
                        "When a heartbeat arrives from a suspected peer, remove that peer from `self.suspected`, and "
                        'call `ctx.note("restore", peer=sender)`.'
                    ),
                ),
                "Tolerate a bad link": StagePlan(
                    "idea",
                    ["one node has a bad link, and a different node crashes"],
                    requirements=[6],
                    passage="Failure detection",
                    question=(
                        'The link to n2 keeps failing for 1.5 s, while `self.timeout_s["n2"]` is 0.5. At '
                        "which line does your detector learn that a suspicion was a mistake? What would have to differ "
                        "for the next such gap to go unsuspected?"
                    ),
                    hint=(
                        "Double a peer's entry in `self.timeout_s` whenever you restore that peer. Leave the other "
                        "peers' timeouts unchanged."
                    ),
                    weight=2,
                ),
                "Still detect crashes": StagePlan(
                    "hardening",
                    [
                        "a node restarts and later crashes permanently",
                        "a node crashes repeatedly",
                        "the node with the bad link crashes",
                    ],
                    requirements=[3],
                    passage="Failure detection",
                    question=(
                        "Follow `self.timeout_s` through the failing run. What is the peer's value at its final "
                        "crash, and which events led to that value?"
                    ),
                    hint=(
                        "Every restart of a peer raises its timeout. Use `min` to cap the timeout well below 6 "
                        "seconds, for example at 4."
                    ),
                ),
            },
        ),
        Exercise(
            id="01.2",
            title="Unique IDs without coordination",
            points=2,
            takes=("Generator",),
            checked_by="labsupport.lessons.l01_why_distributed.checks.unique_ids:Ids",
            requirements=(
                Requirement(
                    1,
                    "A running node replies to every `Generate` with a `GenerateOk` within 1 second, even during a "
                    "partition.",
                    ["asks_another_node"],
                ),
                Requirement(
                    2,
                    "No ID is ever returned twice, whether by different nodes, by the same node, or by the same node "
                    "after a restart.",
                    [
                        "no_node_id",
                        "wall_clock_only",
                        "two_in_one_tick",
                        "reads_then_writes",
                        "counter_lost_on_restart",
                        "saves_after_answering",
                        "no_separator",
                        "clock_set_back",
                    ],
                ),
                Requirement(
                    3,
                    "If you rely on randomness for uniqueness, each ID contains at least 100 random bits.",
                    ["small_random_space"],
                ),
            ),
            misconceptions={
                "no_node_id": "Two different nodes returned the same ID. All nodes run the same code from the same "
                "initial state, so they produce the same sequence of values. Include the node's name, `ctx.me`, in "
                "every ID.",
                "wall_clock_only": "Two nodes returned the same ID for requests that arrived at the same time. A "
                "timestamp alone is not unique, because two clocks can show the same value. Combine the node's name "
                "with a counter instead.",
                "two_in_one_tick": "Your node repeated an ID when its clock showed the same time again. Clocks have "
                "limited resolution and can be set back. Use a counter that increases with every ID.",
                "reads_then_writes": "Your node returned the same ID for concurrent requests. While one handler is "
                "suspended at an `await`, another can read the same counter value, which causes a lost update. Read "
                "and increment the counter without an `await` in between.",
                "small_random_space": "Your IDs collided because they contain too few random bits. Collisions occur "
                "surprisingly early: with a million possible values, one is likely after about 1,200 IDs. Use at "
                "least 100 random bits, or combine the node's name with a saved counter.",
                "counter_lost_on_restart": "After a restart, your node repeated an ID that it had returned before the "
                "crash. A restarted node knows only what it had stored with `ctx.save`. At every reply, the saved "
                "state must already rule out that ID and all earlier ones, and `on_start` must continue from that "
                "state.",
                "saves_after_answering": "Your node returned an ID and crashed before it had saved the state that "
                "marks the ID as used. After the restart, it returned the same ID again. Call `ctx.save` before "
                "`ctx.reply`.",
                "asks_another_node": "Your node did not respond while it was partitioned from the other nodes. A "
                "generator that depends on another node is unavailable whenever that node is unreachable. Build each "
                "ID from local information only.",
                "no_separator": "Two nodes returned the same ID in a cluster of twelve. Without a separator, node "
                '"n1" with counter 11 and node "n11" with counter 1 both produce "n111". Put a separator '
                "between the name and the number.",
                "clock_set_back": "Your node repeated an ID after it restarted with its clock set back. A timestamp "
                "cannot distinguish one run of a node from the next, because the clock can show the same time again. "
                "Store a counter on disk instead.",
            },
            passage="Coordination",
            hints=(
                "What does a node know when it cannot reach any other node? How much of that does it still know "
                "after a crash?",
                "A duplicate can come from two nodes, from two requests to one node, or from one node before and "
                "after a restart. Your ID must rule out all three. `ctx.me` differs between nodes, and only "
                "saved values survive a crash.",
                "Build each ID from the node's name, a separator and a counter. Load the counter from disk at "
                "startup. For every request, increment the counter, save it, and only then reply.",
            ),
        ),
        Exercise(
            id="01.3",
            title="Reliable broadcast",
            points=5,
            takes=("Broadcaster",),
            checked_by="labsupport.lessons.l01_why_distributed.checks.broadcast:Broadcasts",
            requirements=(
                Requirement(
                    1,
                    "Reply to `Topology`, `Broadcast` and `Read` within 1 second, even during a partition.",
                    ["answers_only_when_all_have_it"],
                ),
                Requirement(
                    2,
                    "`ReadOk` lists every value that the node has received, each exactly once.",
                    ["seen_mark_lost_at_restart"],
                ),
                Requirement(
                    3,
                    "Once a node has replied `BroadcastOk`, the value eventually reaches every node.",
                    [
                        "sends_once",
                        "starts_anew_when_told_again",
                        "tells_only_its_neighbours",
                        "gives_up_after_a_few_tries",
                        "one_answer_for_all",
                    ],
                ),
                Requirement(
                    3,
                    "An acknowledged value is never lost, even if all nodes crash and restart.",
                    [
                        "timer_not_set_after_restart",
                        "forgets_at_restart",
                        "forgets_its_neighbours",
                        "forgets_what_it_owes",
                        "answers_before_saving",
                        "value_and_debt_in_two_steps",
                    ],
                    stage=4,
                ),
                Requirement(
                    4,
                    "In a 3 × 3 grid without faults, a value reaches all nodes within 1 second, using at most 60 "
                    "messages.",
                    ["waits_for_the_next_round", "everyone_tells_everyone", "resends_too_soon"],
                ),
                Requirement(5, "After a partition heals, missing values arrive within 3 seconds.", ["waits_too_long"]),
                Requirement(
                    5, "After a node restarts, missing values arrive within 3 seconds.", ["waits_too_long"], stage=4
                ),
                Requirement(
                    6,
                    "The traffic per value does not grow with the number of earlier values.",
                    ["whole_set_on_each_change"],
                ),
                Requirement(
                    7,
                    "Once every node has every value, the nodes stop sending messages to each other.",
                    ["resends_for_ever"],
                ),
            ),
            misconceptions={
                "sends_once": "Your node did not resend a value after the message that carried it was lost. The "
                "neighbor has no other way to learn about that value. Resend values on a timer.",
                "no_dedupe": "Your node treated a value that it already had as new. Values often arrive more than "
                "once, through retries or different neighbors, so storing or forwarding every arrival multiplies the "
                "duplicates. Store and forward a value only the first time you receive it.",
                "starts_anew_when_told_again": "A value went missing when client requests were delivered a second "
                "time. If a duplicate `Topology` resets your node's state, the node discards values that it has "
                "already accepted. Initialize the state in `on_start`, and preserve it in `on_topology`.",
                "resends_for_ever": "Your nodes kept sending messages after every node had every value. This traffic "
                "serves no purpose and never ends. Acknowledge every gossip message, including duplicates, stop "
                "resending acknowledged values, and send nothing when a neighbor has no pending values.",
                "whole_set_on_each_change": "Your nodes sent much more data for later values than for earlier ones. "
                "If each message contains all known values, the cost of a broadcast grows with the size of the "
                "history. Send each neighbor only the values that it has not acknowledged.",
                "seen_mark_lost_at_restart": "After a restart, your node stored a value that it already had. The "
                "values survived the crash, but the information used to detect duplicates did not. Detect duplicates "
                "by looking at the values that you loaded from disk.",
                "tells_only_its_neighbours": "A value did not reach every node, although no messages were lost. Most "
                "nodes are not direct neighbors of the node that accepted the value. Forward new values that come "
                "from other nodes as well as those that come from clients.",
                "waits_for_the_next_round": "A value took more than one second to reach every node. If each node "
                "waits for a timer before forwarding, the delays add up along the path. Forward new values "
                "immediately, and use the timer only for retries.",
                "everyone_tells_everyone": "Your nodes forwarded a value to too many other nodes. If each of n nodes "
                "contacts all the others, one value costs about n² messages, and most of them are redundant. Forward "
                "values only to your neighbors in the topology.",
                "resends_too_soon": "Your nodes resent messages although the network had lost nothing. An "
                "acknowledgement needs a full round trip, so an earlier retry only creates duplicates. Use a retry "
                "interval that is well above the round-trip time, such as 0.3 seconds.",
                "answers_only_when_all_have_it": "Your node did not reply to a client in time while the network was "
                "failing. A node that waits for other nodes cannot reply when they are unreachable. Send "
                "`BroadcastOk` as soon as the value is saved locally, and forward the value in the background.",
                "gives_up_after_a_few_tries": "A value was still missing long after a partition had healed. A "
                "partition can outlast any fixed number of retries. Keep resending each value until the neighbor "
                "acknowledges it.",
                "waits_too_long": "Your node waited three seconds or more before resending a value. If the network "
                "recovers during that wait, the value still arrives late. Keep the retry interval below three "
                "seconds, and cap it if you use exponential backoff.",
                "one_answer_for_all": "Two values were sent close together, and your node never resent the one that "
                "was lost. An acknowledgement confirms only the message that it responds to, and not earlier or later "
                "ones. List the received values in each acknowledgement, and stop resending only those.",
                "timer_not_set_after_restart": "After a restart, your node did not resend a lost message. A crash "
                "cancels all of a node's timers. Set the retry timer in `on_start`, which also runs after every "
                "restart.",
                "forgets_at_restart": "Your node acknowledged a value and no longer had it after a crash. A crash "
                "erases everything that is only in memory. Every new value, from a client or from a neighbor, must be "
                "in the state that you pass to `ctx.save` and load in `on_start`.",
                "forgets_its_neighbours": "After a restart, a new value did not reach every node. The client does not "
                "send the topology again, so a node that keeps it only in memory restarts without neighbors. Save the "
                "neighbors to disk, and load them in `on_start`.",
                "forgets_what_it_owes": "Your node still had a value after its restart, but never forwarded it. The "
                "crash erased the record of which neighbors had not acknowledged the value. Save that record too, or "
                "resend all values to every neighbor after a restart.",
                "answers_before_saving": "Your node acknowledged a value and crashed before saving it. The sender "
                "does not retry after an acknowledgement, so your node never received the value again. Call `ctx.save` "
                "before you send `BroadcastOk` or `GossipOk`.",
                "value_and_debt_in_two_steps": "Your node saved a value and crashed before recording that it still "
                "had to forward the value. After the restart, the value was never sent on. Save both facts in a "
                "single `ctx.save` call, or treat all values as unacknowledged after a restart.",
            },
            stages={
                "Forward a value": StagePlan(
                    "basics",
                    ["the value 20 is broadcast without faults"],
                    requirements=[1, 2, 3],
                    passage="Broadcast and gossip",
                    question=(
                        "In `NaiveBroadcaster`, `add_value` and `on_forward` carry the value 20 from n1 to "
                        "n2. Which of your methods correspond to those two? What differs when the message is a "
                        "`Gossip` instead of a `Forward`?"
                    ),
                    hint=(
                        "In `add_values`, send a `Gossip` with the new values to each of `self.neighbors`. In "
                        "`on_gossip`, pass `message.values` to `add_values`."
                    ),
                ),
                "Survive lost gossip": StagePlan(
                    "idea",
                    ["the first gossip with the value 20 is lost"],
                    requirements=[5],
                    passage="Broadcast and gossip",
                    question=(
                        "The `Gossip([20])` from n1 is lost, and no further message arrives at n1. What kept "
                        "your failure detector sending without receiving anything? What can n1 safely send if it does "
                        "not know which values n2 lacks?"
                    ),
                    hint="Set a timer of about 0.3 seconds in `on_start`. In `on_timer`, send your values to each "
                    "neighbor, and set the timer again.",
                ),
                "Stop sending": StagePlan(
                    "idea",
                    [
                        "two nodes run without faults",
                        "individual messages are lost",
                        "node and client messages are duplicated, delayed and reordered",
                        "the grid is partitioned for eight seconds",
                        "two nodes are partitioned for a minute",
                    ],
                    requirements=[7],
                    passage="Broadcast and gossip",
                    question=(
                        "n2 already has 10 and 20, so the timer of n1 should stop sending them. How could n1 learn "
                        'what belongs in `self.acknowledged["n2"]`? What is left to send when that set is `{10}`, '
                        "and when it is `{10, 20}`?"
                    ),
                    hint=(
                        "Respond to every `Gossip`, even a duplicate, with a `GossipOk` that lists its values. In "
                        "`on_gossip_ok`, add them to `self.acknowledged[sender]`. In `on_timer`, resend only a "
                        "neighbor's unacknowledged values, and send nothing if there are none."
                    ),
                ),
                "Survive crashes": StagePlan(
                    "idea",
                    [
                        "a value is broadcast after all nodes have restarted",
                        "an isolated node accepts a value, crashes and restarts",
                        "delayed duplicates arrive after all nodes have restarted",
                        "nodes crash while saving",
                    ],
                    requirements=[3, 5],
                    passage="Recovering from crashes",
                    question=(
                        "n1 replies `BroadcastOk` for 20, crashes, and runs `on_start` again. What do "
                        "`self.values` and `self.neighbors` hold now, and why did `ColorNode` fare better? What is the "
                        "last safe moment to protect each of them?"
                    ),
                    hint=(
                        "Save the values and the neighbors with `ctx.save` before you acknowledge them, and load "
                        "both in `on_start`. After a restart, treat every value as unacknowledged."
                    ),
                ),
                "Limit latency and traffic": StagePlan(
                    "hardening",
                    ["nine nodes in a grid run without faults", "forty values are broadcast in sequence"],
                    requirements=[4, 6],
                    passage="Broadcast and gossip",
                    question=(
                        "The fortieth value reaches n2 from n1. How long is the list in each `Gossip` that n2 "
                        "then sends, compared with those for the first value? Which of its receivers learns nothing "
                        "from it?"
                    ),
                    hint="In `add_values`, send `Gossip(new_values)` at once, instead of all values. Skip the neighbor "
                    "that sent them, and add them to `self.acknowledged[sender]` in `on_gossip`, so that the timer "
                    "does not send them back either.",
                ),
            },
        ),
    ),
)
