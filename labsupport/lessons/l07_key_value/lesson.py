"""The exercises of lesson 07: consistent hashing, a linearizable register, vector clocks and a PN-Counter."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Building a key-value store: partitioning and replication",
    notebook="07_key_value",
    exercises=(
        Exercise(
            id="07.1",
            title="Consistent hashing",
            points=3,
            takes=("Ring",),
            checked_by="labsupport.lessons.l07_key_value.checks.ring:RingCheck",
            requirements=(
                Requirement(
                    1,
                    "`owners(key, count)` returns `count` distinct nodes, starting with the key's primary owner.",
                    ["the_ring_ends", "same_node_twice"],
                    stage=2,
                ),
                Requirement(1, "`owners(key, 1)` returns a list with the key's primary owner."),
                Requirement(
                    2,
                    "The result is the same in every process, and it does not depend on the order of `nodes` or on "
                    "other `Ring` instances.",
                    ["hash_of_one_process", "order_of_the_list"],
                ),
                Requirement(
                    3, "No node is the primary owner of more than 1.5 times its fair share of the keys.", ["few_points"]
                ),
                Requirement(
                    4,
                    "When a node is added, a key either keeps its primary owner or moves to the new node. Most keys "
                    "do not move.",
                    ["most_keys_move"],
                ),
            ),
            misconceptions={
                "the_ring_ends": "Your ring returned too few owners for some keys. This happens when the search stops "
                "at the last token, so it finds too few nodes for keys near the end of the hash range. Wrap around "
                "and continue from the first token.",
                "same_node_twice": "Your ring listed the same node more than once for a key. Neighboring tokens can "
                "belong to the same node, and replicas on one node fail together. Skip tokens whose node is already "
                "in the list.",
                "hash_of_one_process": "Your ring chose different owners in a different process, so two clients would "
                "look for the same key on different nodes. The usual cause is Python's built-in `hash`, which is "
                "randomized for strings in each process. Use a stable hash such as SHA-256.",
                "order_of_the_list": "Your ring chose different owners when the nodes were listed in a different "
                "order. Clients may learn about the nodes in any order, and they must still agree. Compute each token "
                "from the node's name rather than its index in the list, and break ties by name. Put a separator "
                "between the name and the token's number, or nodes such as n1 and n11 get some of the same tokens.",
                "most_keys_move": "Adding one node changed the primary owner of most keys. If the placement depends "
                "on the number of nodes, as hash modulo N does, nearly all data moves when the cluster grows. Give "
                "each node tokens that do not depend on the other nodes.",
                "few_points": "One node owns far more than its fair share of the keys. The ranges on the ring "
                "differ widely in size if a node has few tokens, or if the hash spreads similar names poorly, as "
                "CRC-32 does. Give each node about 100 virtual nodes, each with a different SHA-256 hash.",
            },
            stages={
                "Find one owner": StagePlan(
                    "basics",
                    ["lime has a primary owner"],
                    requirements=[1],
                    question="The lesson looks up the hashes 78 and 97 in `small_ring`, whose numbers were written by "
                    'hand. Where do such numbers come from when you have only the strings `"n1"` and `"lime"`? How '
                    "does that lookup find a token for 97, which lies beyond the last one?",
                    passage="Choosing the replicas",
                    hint="Hash each node's name with `stable_hash`, and keep the pairs of token and node in a sorted "
                    "list. Use `bisect` to find the first token at or after the key's hash, or take the first token "
                    "of all if there is none. Return that token's node in a list.",
                ),
                "Walk the ring": StagePlan(
                    "idea",
                    [
                        "each key has five distinct owners",
                        "the primary owner does not depend on the count",
                        "another process builds the same ring",
                        "the nodes are listed in a different order",
                        "a sixth node is added",
                    ],
                    requirements=[1, 2, 4],
                    question='On `small_ring`, the walk for `lime` starts at index 2, the pair `(85, "n2")`. Which '
                    "indexes does it visit to find three owners? Which of them adds no owner, and what ends the walk?",
                    passage="Choosing the replicas",
                    hint="Continue from the primary owner's token, and wrap around at the end of the list. Collect "
                    "distinct nodes until you have `count` of them.",
                ),
                "Balance the load": StagePlan(
                    "idea",
                    [
                        "the keys are balanced across five nodes",
                        "twelve nodes with similar names are listed in a different order",
                    ],
                    requirements=[3],
                    question="In the lesson's first ring, n1 owned 32 keys and n2 only two. What decides the size of "
                    "a node's share on your ring?",
                    passage="Consistent hashing",
                    hint="Give each node about 100 tokens, by hashing its name with a separator and an index. Your "
                    "walk must skip the nodes that it has already collected.",
                ),
            },
        ),
        Exercise(
            id="07.2",
            title="A linearizable register",
            points=5,
            takes=("Register",),
            checked_by="labsupport.lessons.l07_key_value.checks.register:RegisterCheck",
            requirements=(
                Requirement(
                    1, "Every node accepts reads and writes for any key, including several concurrent requests."
                ),
                Requirement(2, "Reading a key that has never been written returns `None`."),
                Requirement(3, "A read returns the latest write."),
                Requirement(
                    3,
                    "Once a write has been acknowledged, no later read returns the value that it replaced.",
                    [
                        "reads_one_copy",
                        "writes_one_copy",
                        "takes_any_answer",
                        "counts_alone",
                        "accepts_older_version",
                        "clock_for_a_version",
                    ],
                    stage=2,
                ),
                Requirement(
                    3,
                    "Acknowledged writes survive even if all three nodes crash and restart.",
                    ["forgets_at_restart"],
                    known_as=["durable"],
                    stage=3,
                ),
                Requirement(
                    3,
                    "After concurrent writes to a key, all reads agree.",
                    ["equal_versions"],
                    known_as=["one order"],
                    stage=4,
                ),
                Requirement(
                    3,
                    "The history is linearizable under all of the faults above, even if a write never finishes.",
                    ["no_write_back"],
                    known_as=["linearizable"],
                    stage=4,
                ),
                Requirement(
                    4,
                    "Whenever two nodes are running and can reach each other, both respond to requests within 1 "
                    "second.",
                    ["waits_for_all"],
                ),
            ),
            misconceptions={
                "waits_for_all": "Your store stopped responding when one of the three nodes was down. An operation "
                "that waits for every replica is blocked by a single failure. Continue as soon as a majority has "
                "responded.",
                "reads_one_copy": "A partitioned node returned a stale value from its own replica. A replica cannot "
                "tell that it has missed a write. Query a majority on every read, and do not respond if you cannot "
                "reach one.",
                "writes_one_copy": "Your node acknowledged a write that a later read did not find. If a write is "
                "stored on fewer than a majority of the replicas, a read quorum can miss it. Wait until a majority "
                "has stored the value before you send `WriteOk`.",
                "takes_any_answer": "Your read returned a stale value although a reachable replica had the newer one. "
                "Some replicas in a read quorum may be outdated, including the one that responds first. A read finds "
                "the newest value only if each write has a higher version than the last, and the highest version in "
                "the quorum wins. Look at the versions in this run to see which of the two fails.",
                "counts_alone": "A write was lost when it went through a node that had missed earlier writes. If a "
                "node derives the new version from its own replica, the version can be too low, and the other "
                "replicas ignore the write. Query a majority first, and choose a version above the highest one.",
                "accepts_older_version": "A delayed message about an old write reached a replica that already had a "
                "newer value, and a later read returned the old one. The message that arrives last is not always the "
                "newest. Let a replica replace its entry only if the incoming version is higher, and acknowledge the "
                "message either way.",
                "clock_for_a_version": "Your store lost an acknowledged write when the nodes' clocks were skewed. "
                "With timestamps as versions, a write from a node with a fast clock overrides later writes from other "
                "nodes. Use a counter that is higher than any version reported by a majority.",
                "forgets_at_restart": "An acknowledged write was lost when all nodes restarted. A crash erases any "
                "replica that exists only in memory. Save each value and its version before you acknowledge it, and "
                "load them in `on_start`.",
                "equal_versions": "Reads were inconsistent after several concurrent writes. Concurrent writes can "
                "choose the same version, and replicas then store different values under that version. Add a "
                "tie-breaker that is unique to each write. The node's name is not enough, because one node can "
                "coordinate two writes at once.",
                "no_write_back": "One read returned a new value, and a later read returned the old one. The new value "
                "came from an unfinished write that had not reached a majority, so the second read missed it. Before "
                "a read responds, write the newest version back to a majority and wait for the acknowledgements.",
            },
            stages={
                "Write and read": StagePlan(
                    "basics",
                    ["x is written through n1 and read through n3"],
                    requirements=[1, 2, 3],
                    question="`query_newest` and `on_query` are the two ends of one request to a majority. What "
                    'differs when the request is a `Store` of `x = 2`? What must `self.entries["x"]` then look like '
                    "for a read at n3 to find the 2?",
                    passage="The ABD algorithm",
                    hint="In `on_write`, pass a `Store` with the version `[1, 0]` to `call_majority`, and put its "
                    "version and value into `self.entries` in `on_store`. In `on_read`, reply with the value that "
                    "`query_newest` finds. Every handler must reply, with `WriteOk`, `StoreOk` or `ReadOk`.",
                ),
                "Overwrite a key": StagePlan(
                    "idea",
                    [
                        "two keys are written and then read on every node",
                        "one node is down",
                        "a partitioned node receives a read",
                        "a read quorum includes a stale replica",
                        "a node is partitioned right after acknowledging a write",
                        "an outdated node coordinates a write",
                        "a duplicate of an old write arrives late",
                        "the clocks are skewed by a minute",
                        "clients write zero and an empty string",
                        "two keys are written concurrently",
                    ],
                    requirements=[3, 4],
                    question="Find the old and the new value in the failing run. Which version does each carry, and "
                    "in which order do they reach each replica?",
                    passage="The ABD algorithm",
                    hint="Begin a write with `query_newest`, and add one to the counter that it finds. A replica "
                    "stores only a higher version than its own, but always replies.",
                ),
                "Survive restarts": StagePlan(
                    "idea",
                    ["all nodes crash and restart"],
                    requirements=[3],
                    question="n2 replies `StoreOk` for `x = 2`, crashes, and runs `on_start` again. What does its "
                    '`entry("x")` return now? At which line of `on_store` did the coordinator begin to rely on that '
                    "value?",
                    passage="The ABD algorithm",
                    hint="Save `self.entries` with `ctx.save` before you reply with `StoreOk`, and load them with "
                    "`ctx.load` in `on_start`.",
                ),
                "Make reads agree": StagePlan(
                    "idea",
                    [
                        "an unfinished write reaches only one replica",
                        "three clients write concurrently, two of them through the same node",
                        "a node crashes while saving, and each node is partitioned in turn",
                        "crashes, partitions and message faults occur at random",
                    ],
                    requirements=[3],
                    question="An unfinished write has left `new` on n1 only, and a read from n1 and n2 is about to "
                    "return it. What must be true first, so that a later read from n2 and n3 agrees? And if two "
                    "concurrent writes at n1 both find `[2, 0]`, how can a replica tell their versions apart?",
                    passage="Why overlapping quorums are not enough",
                    hint="Before a read replies, store the version and the value that it found on a majority. "
                    "Concurrent writes can choose the same counter, so use a random number as the second part of "
                    "each version.",
                    weight=4,
                ),
            },
        ),
        Exercise(
            id="07.3",
            title="Vector clocks and siblings",
            points=3,
            takes=("write", "merge"),
            checked_by="labsupport.lessons.l07_key_value.checks.siblings:SiblingsCheck",
            requirements=(
                Requirement(
                    1,
                    "`write` returns one version. To compute its clock, take each writer's highest counter in `seen`, "
                    "and then increase the counter of `writer` by one.",
                    [
                        "forgets_what_it_saw",
                        "does_not_count_its_write",
                        "sees_one_sibling_only",
                        "leaves_out_a_writer",
                        "adds_clocks_up",
                    ],
                ),
                Requirement(
                    2,
                    "`merge` returns a list, in any order, of the versions from both lists that are not replaced by a "
                    "newer version. Concurrent versions are all kept.",
                    [
                        "keeps_what_was_seen",
                        "last_to_arrive_wins",
                        "drops_a_sibling",
                        "compares_sums",
                        "replaces_all_or_nothing",
                    ],
                ),
                Requirement(3, "`merge` returns no version twice.", ["repeats_a_version"]),
                Requirement(4, "Neither function modifies the clocks that it receives."),
            ),
            misconceptions={
                "forgets_what_it_saw": "Your `write` left out the counters of the version that the writer had read. "
                "The new version then looks concurrent with the old one and never replaces it. Start the new clock "
                "from the clocks in `seen`.",
                "does_not_count_its_write": "Your `write` did not increase the writer's own counter. The new clock "
                "equals the old one, so replicas would discard the write as a duplicate. Add one to the counter of "
                "`writer`.",
                "sees_one_sibling_only": "Your `write` used the clock of only one sibling. The writer has read all "
                "versions in `seen`, so the new version must replace all of them. Take each writer's highest counter "
                "across all of the clocks.",
                "leaves_out_a_writer": "Your `write` left out a writer that appears in only some of the siblings. The "
                "new version is then concurrent with a sibling that it should replace. Include every writer from "
                "every clock in `seen`.",
                "adds_clocks_up": "Your `write` added the counters of the siblings together. Siblings share part of "
                "their history, so the sum counts the same writes twice. Take the maximum of each counter instead.",
                "keeps_what_was_seen": "Your `merge` kept a version that a newer version replaces. If old versions "
                "are never removed, every read returns the key's whole history. Drop a version when another version's "
                "clock descends from its clock.",
                "last_to_arrive_wins": "Your `merge` replaced a newer version with an older one that arrived later. "
                "Messages can be delayed, so the order of arrival does not show which version is newer. Compare the "
                "vector clocks instead.",
                "repeats_a_version": "Your `merge` returned the same version twice. Replicas often receive a version "
                "that they already have, and it must not become its own sibling. Keep only one of any versions with "
                "equal clocks.",
                "drops_a_sibling": "Your `merge` discarded one of two concurrent versions. Neither writer had seen "
                "the other's update, so this loses an acknowledged write. Keep both versions when neither clock "
                "descends from the other.",
                "compares_sums": "Your `merge` treated the version with more writes as newer, although the two "
                "versions were concurrent. A higher total does not mean that one version includes the other's writes. "
                "Compare the clocks counter by counter.",
                "replaces_all_or_nothing": "Your `merge` kept a sibling that the incoming version replaces. A new "
                "version can descend from one sibling and still be concurrent with another. Compare it with each "
                "sibling separately.",
            },
            stages={
                "Write": StagePlan(
                    "basics",
                    [
                        "Ann and Bob write their carts",
                        "writer B has read one version",
                        "writer B has read two siblings",
                        "writer B has read nothing",
                        "writer B has read siblings from different writers",
                        "100 random writes",
                    ],
                    requirements=[1],
                    question="Ann has read the clocks `{'ann': 2}` and `{'ann': 1, 'bob': 1}`. If you build her new "
                    "clock one entry at a time, what do you do when `'ann'` appears again? What do you start from for "
                    "a name that has not appeared yet?",
                    passage="Vector clocks and siblings",
                    hint="Fill a new dictionary with each writer's highest counter in `seen`. Add one to the counter "
                    "of `writer`, and return the dictionary with the value.",
                ),
                "Merge": StagePlan(
                    "idea",
                    [
                        "a newer version arrives",
                        "an older version arrives late",
                        "a concurrent version arrives",
                        "a concurrent version has the same value",
                        "one sibling has a longer history",
                        "a new version replaces both siblings",
                        "a new version replaces one of two siblings",
                        "random merges without duplicates",
                    ],
                    requirements=[2],
                    question="`{'ann': 2}` replaces `{'ann': 1}`, but not `{'ann': 1, 'bob': 1}`. Which comparison of "
                    "counters fails in the second case? When you test each version against all versions in both lists, "
                    "what keeps it from replacing itself?",
                    passage="Vector clocks and siblings",
                    hint="Write a helper that tests whether one clock descends from another: each of its counters is "
                    "at least as high, and a missing writer counts as 0. Keep each version from both lists unless a "
                    "different clock descends from its clock.",
                ),
                "Avoid duplicates and side effects": StagePlan(
                    "hardening",
                    ["a duplicate version arrives", "100 random merges", "no call modifies its clocks"],
                    requirements=[3, 4],
                    question="In `merge([eggs], [eggs])`, neither version replaces the other: what does your result "
                    'already hold when you reach the second? In `write([milk], "bob", "tea")`, is the dictionary '
                    "that you change a new one, or that of `milk`?",
                    passage="Vector clocks and siblings",
                    hint="Add a version to the result only if it is not there yet. Copy a clock before you change it.",
                ),
            },
        ),
        Exercise(
            id="07.4",
            title="PN-Counter",
            points=3,
            takes=("Counter",),
            checked_by="labsupport.lessons.l07_key_value.checks.counter:CounterCheck",
            requirements=(
                Requirement(
                    1, "Every node responds to `Add` and `Read` within 0.1 seconds.", ["asks_the_others_first"]
                ),
                Requirement(
                    1, "A partitioned node also responds within 0.1 seconds.", ["asks_the_others_first"], stage=4
                ),
                Requirement(
                    2,
                    "Within 5 seconds of the last `Add`, every node returns the sum of all deltas.",
                    ["merges_by_sum", "one_number_for_all", "sends_once"],
                    stage=2,
                ),
                Requirement(2, "A node counts its own additions.", known_as=["own additions"]),
                Requirement(2, "The sum includes negative deltas.", ["only_grows"], stage=3),
                Requirement(
                    2,
                    "The nodes also converge within 5 seconds of the end of a partition, which drops messages.",
                    ["sends_once"],
                    stage=4,
                ),
                Requirement(
                    3,
                    "Duplicated and reordered messages between your nodes do not change the result.",
                    ["sends_increments"],
                ),
            ),
            misconceptions={
                "merges_by_sum": "Your counter's value was too high. If a node adds each received total to its "
                "count, it counts the same updates again with every message. Merge by keeping the maximum of each "
                "node's total.",
                "one_number_for_all": "Your counter was wrong after several nodes had accepted updates. Every node "
                "must count each update exactly once. For example, if two nodes each count 5 and merge a single total "
                "by taking the maximum, the result is 5 instead of 10. Keep one total per node, merge each by taking "
                "the maximum, and return their sum.",
                "only_grows": "Your counter was wrong after negative deltas. If a total can fall, a merge that takes "
                "the maximum undoes the subtraction. Track increments and decrements in two separate sets of totals "
                "that only grow, merge both, and subtract one sum from the other.",
                "sends_increments": "Your counter was wrong when messages were duplicated. If a node adds what a "
                "message carries, it adds a duplicate too. Send running totals and merge them by taking the maximum, "
                "so that duplicates have no effect.",
                "sends_once": "Your nodes did not converge within 5 seconds of the end of a partition. A partition "
                "drops messages, so a peer misses an update unless it is sent again soon afterward. Send the current "
                "totals to all peers periodically.",
                "asks_the_others_first": "A partitioned node did not respond to a client in time. A node that waits "
                "for its peers is unavailable whenever it cannot reach them. Handle `Add` and `Read` from local "
                "state, and replicate in the background.",
                "forgets_totals_in_a_crash": "Your node lost acknowledged updates when it restarted. A node that "
                "counts from zero again has its new total replaced by the older, higher one in the next merge. Save "
                "the totals before you acknowledge an update, and load them in on_start.",
            },
            stages={
                "Count locally": StagePlan(
                    "basics",
                    ["n1 adds 3 and is read"],
                    requirements=[1, 2],
                    question="In the first row of the G-Counter's table, n1 has handled `Add(3)`. How would that row "
                    "look as `self.increments`, which starts empty? How do you get the column Value from such a "
                    "dictionary?",
                    passage="Conflict-free replicated data types",
                    hint="Add the delta to this node's entry in `self.increments`, under the key `ctx.me`. A read "
                    "returns the sum of all entries. Reply with `AddOk` and `ReadOk`.",
                ),
                "Merge": StagePlan(
                    "idea",
                    ["one node is updated, and the others are read", "three clients add concurrently"],
                    requirements=[2],
                    question='n1 holds `{"n1": 3}`, and n2 holds `{"n2": 5}`. How do the lesson\'s `HighScore` '
                    "nodes learn each other's points? What differs in `on_score` when the state is a dictionary "
                    "instead of one number?",
                    passage="Conflict-free replicated data types",
                    hint="After each `Add`, send your `Totals` to every peer. In `on_totals`, keep the higher of the "
                    "two totals for each node.",
                ),
                "Subtract": StagePlan(
                    "idea",
                    ["some deltas are negative"],
                    requirements=[2],
                    question="n1 adds 5 and then -1, so its total falls to 4. What does a peer that already holds the "
                    "5 keep when it merges? How could n1 record the -1 without any total falling?",
                    passage="Conflict-free replicated data types",
                    hint="Add the size of a negative delta to `self.decrements`, and merge these totals in the same "
                    "way. A read subtracts their sum.",
                ),
                "Survive network faults": StagePlan(
                    "idea",
                    [
                        "messages are reordered",
                        "every message is duplicated",
                        "a node is partitioned and then reconnects",
                        "a partitioned node receives requests",
                        "a partition heals a minute after the last update",
                    ],
                    requirements=[1, 2, 3],
                    question="The `Totals` that n2 sent after its last `Add` was lost in the partition. What makes n2 "
                    "send anything once the network has healed? Why did the `HighScore` nodes agree although half of "
                    "their messages were lost?",
                    passage="Conflict-free replicated data types",
                    hint="Send your totals from a repeating timer, so that a later message makes up for a lost one. "
                    "If you merge by taking the maximum, old messages do no harm.",
                    weight=4,
                ),
            },
        ),
    ),
)
