"""The exercises of lesson 11, Two-phase commit, Paxos and ZAB, with their feedback texts and hints."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Two-phase commit, Paxos and ZAB",
    notebook="11_paxos_zab",
    exercises=(
        Exercise(
            id="11.1",
            title="Single-decree Paxos",
            points=5,
            takes=("Paxos",),
            checked_by="labsupport.lessons.l11_paxos_zab.checks.paxos:PaxosCheck",
            requirements=(
                Requirement(
                    1,
                    "All clients receive the same value, including clients that send their proposal after a value has "
                    "been chosen.",
                    [
                        "ignores_what_was_accepted",
                        "not_the_highest_ballot",
                        "tells_too_soon",
                        "two_are_a_majority",
                        "proposes_twice",
                        "accepts_lower_ballots",
                    ],
                ),
                Requirement(
                    1,
                    "All clients receive the same value even when ballots overlap.",
                    [
                        "not_the_highest_ballot",
                        "accepts_lower_ballots",
                        "accepting_is_no_promise",
                        "two_nodes_one_ballot",
                    ],
                    stage=4,
                ),
                Requirement(
                    1,
                    "All clients receive the same value even when responses are delayed or duplicated.",
                    ["counts_messages", "counts_old_promises", "proposes_twice"],
                    stage=5,
                ),
                Requirement(2, "A client receives a value that one of the clients proposed."),
                Requirement(
                    3,
                    "All clients receive the same proposed value even when any number of nodes crash and restart with "
                    "only the state that they have saved.",
                    ["forgets_at_restart", "forgets_its_promise", "ballot_used_again"],
                ),
                Requirement(
                    4,
                    "While a majority of the nodes is running and connected, a client of one of those nodes receives "
                    "its reply within five seconds.",
                    ["waits_for_all", "asks_again_too_soon"],
                ),
                Requirement(
                    5,
                    "The limit of five seconds also applies when several clients propose at once, at the same node or "
                    "at different nodes.",
                    ["answers_one_client", "duels_for_ever"],
                ),
                Requirement(
                    6,
                    "A node that received a proposal during a partition replies after the partition has healed, "
                    "without a retry from the client.",
                    ["asks_only_once"],
                ),
            ),
            misconceptions={
                "waits_for_all": "Your proposer did not finish while one of three nodes was down. If a phase waits "
                "for every acceptor, a single crash stops the protocol. Continue as soon as a majority has responded, "
                "in both phases.",
                "answers_one_client": "Two clients sent a proposal to the same node, and one of them got no reply. A "
                "node can have several pending requests at once. Keep all of them in `waiting`, and reply to each "
                "when a value is chosen.",
                "asks_only_once": "Your proposer did not finish after the partition healed. Its messages were lost "
                "during the partition, and nothing resends them automatically. Set a timer, and retry with a higher "
                "ballot for as long as a client is waiting.",
                "asks_again_too_soon": "Your proposer did not finish when each message took 20 ms. The two phases "
                "need four message delays, and a proposer that starts a new ballot sooner preempts itself. Wait well "
                "over 80 ms before you retry.",
                "duels_for_ever": "Your proposers did not finish when several of them started at the same time. This "
                "is the livelock of dueling proposers: each new ballot invalidates the previous one before its phase "
                "2 completes. Retry after a random delay that is much longer than the two phases.",
                "ignores_what_was_accepted": "Your proposer used its own value although another value had already "
                "been chosen. The promises of a majority always report a chosen value, and ignoring it lets a second "
                "value be chosen. Use the client's value only if no promise reports an accepted proposal.",
                "not_the_highest_ballot": "The promises reported two accepted values, and your proposer picked the "
                "wrong one. If any value has been chosen, it is the one with the highest ballot, regardless of how "
                "many promises report it or which arrives first. Propose the value of the highest-numbered accepted "
                "proposal.",
                "tells_too_soon": "Your node reported a value to a client before a majority had accepted it. Until "
                "then, a later ballot can still choose a different value. Reply only after a majority of the "
                "acceptors has accepted the same ballot.",
                "counts_messages": "Your proposer went ahead before a majority had responded to its current ballot. "
                "Duplicates and responses to earlier ballots can make a minority look like a majority. Keep a set of "
                "distinct acceptors for each phase, reset it for every ballot, and ignore responses to other ballots.",
                "two_are_a_majority": "Your proposer treated two of five acceptors as a majority. The other three can "
                "choose a different value without ever contacting those two. Require more than half of the cluster, "
                "whose size is `len(ctx.peers) + 1`.",
                "proposes_twice": "A late promise made your proposer send a second value under the same ballot. Paxos "
                "is safe only if each ballot has a single value. Select the value once, when the promises first reach "
                "a majority, and do not change it for that ballot.",
                "counts_old_promises": "Your proposer counted a promise that was made for an earlier ballot. The "
                "acceptor may have accepted a value since then, which the old promise does not report. Ignore a "
                "promise unless it names your current ballot.",
                "accepts_lower_ballots": "Your acceptor accepted a proposal with a lower ballot than it had promised. "
                "The proposer of the higher ballot relied on that promise, so two values can be chosen. Accept a "
                "proposal only if its ballot is at least as high as the promised ballot.",
                "accepting_is_no_promise": "Your acceptor accepted a ballot for which it had seen no Prepare, and "
                "then accepted a lower ballot. The older proposal overwrote a value that was already chosen. When you "
                "accept a proposal, also raise the promised ballot to that proposal's ballot.",
                "forgets_at_restart": "Your acceptor lost its accepted proposal in a crash. The next proposer then "
                "does not learn about the chosen value and chooses another one. Save the accepted ballot and value "
                "before you respond, and load them at startup.",
                "forgets_its_promise": "Your acceptor lost its promise in a crash and then accepted a lower ballot. A "
                "proposer had relied on that promise, so two values were chosen. Save the promised ballot before you "
                "respond in either phase, and load it at startup.",
                "two_nodes_one_ballot": "Two of your proposers used the same ballot for different values. Acceptors "
                "cannot tell such proposals apart and may accept both. Make ballots unique by pairing a round number "
                "with the proposer's name.",
                "ballot_used_again": "After a restart, your proposer reused a ballot for a different value. Old "
                "responses then count for the new attempt, and later proposers cannot tell which value is newer. Save "
                "the round number before you send Prepare, and continue above it after a restart.",
            },
            stages={
                "Choose a value": StagePlan(
                    "basics",
                    ["the example: a client proposes red", "every message takes 20 ms"],
                    requirements=[2, 4],
                    question='n1 has broadcast `Prepare([1, "n1"])`, and each promise arrives in a separate call of '
                    "`on_promise`. How does the supplied `on_accepted` know when it has heard from enough nodes? Which "
                    "attribute from `start_ballot` can serve that purpose in phase 1?",
                    passage="Paxos",
                    hint="Respond to Prepare with a Promise, and to Accept with Accepted, using `ctx.send` and the "
                    "request's ballot. In `on_promise`, record `message.accepted` in `self.promises` under the sender, "
                    "and broadcast Accept when `is_majority` holds for those promises.",
                ),
                "Keep the chosen value": StagePlan(
                    "idea",
                    ["three clients propose one after another", "one of three nodes is down"],
                    requirements=[1],
                    question='n2 has accepted red, and then receives `Prepare([2, "n3"])`. What does your n2 report '
                    "in its promise? If it reported red, where would your `on_promise` still take `value` from?",
                    passage="Paxos",
                    hint="Store the ballot and the value in `on_accept`, so that later promises report them. If any "
                    "promise reports a proposal, send the value of the one with the highest ballot.",
                    weight=2,
                ),
                "Outlast a partition": StagePlan(
                    "idea",
                    [
                        "a partitioned node receives a proposal",
                        "a value is chosen, and the next proposer is a node that has not seen it",
                        "a proposer can reach only two of five acceptors",
                        "a proposer's ballot is far below the promised ballot",
                    ],
                    requirements=[6],
                    question="n1 broadcasts `Prepare` during a partition, and no other node receives it. After the "
                    "partition, no message arrives at n1, and the client does not retry. What could make n1 run any "
                    "code again?",
                    passage="Paxos on an unreliable network",
                    hint="With each ballot, set a timer for a random delay, such as 0.2 to 0.8 seconds. When it "
                    "expires and a client is still waiting, start another ballot.",
                ),
                "Keep promises": StagePlan(
                    "idea",
                    [
                        "two clients propose at the same node",
                        "a proposer crashes before another node accepts its value",
                        "the promises report two different accepted values",
                        "a delayed Accept reaches an acceptor that has promised a higher ballot",
                        "five proposers start at the same time",
                        "two proposers compete for the same acceptor",
                        "a client proposes at a node that has just rejoined after a long partition",
                    ],
                    requirements=[1, 5],
                    question='n2 promises `[2, "n3"]`, and then a delayed `Accept([1, "n1"], "red")` arrives. '
                    "What does your n2 respond? What would the lesson's `Acceptor` have remembered and tested in each "
                    "phase?",
                    passage="Paxos",
                    hint="Follow the lesson's `Acceptor` in both phases: send Reject for a ballot below "
                    "`promised_ballot`, and otherwise raise `promised_ballot` to it.",
                    weight=3,
                ),
                "Survive stale responses": StagePlan(
                    "idea",
                    [
                        "a partitioned node receives a proposal, and every message is duplicated",
                        "a minority of the acceptors responds repeatedly",
                        "a Promise for an earlier ballot arrives after its sender has accepted a value",
                        "a Promise arrives during phase 2 and reports another value",
                        "a majority accepts a value, but under different ballots",
                        "an Accepted message arrives after the proposer has moved to another ballot and value",
                        "the response to a low ballot arrives after its proposer has accepted a higher one",
                    ],
                    requirements=[1],
                    question='n1 has moved on to ballot `[2, "n1"]`: what do your handlers do with a late `Promise` '
                    'or `Accepted` for `[1, "n1"]`? It then broadcasts `Accept` with red, and one more promise for '
                    "the same ballot reports blue. What does it broadcast now?",
                    passage="Paxos on an unreliable network",
                    hint="Count a Promise or an Accepted only if it names `self.ballot`. Use a flag so that each "
                    "ballot broadcasts Accept only once.",
                ),
                "Survive restarts": StagePlan(
                    "idea",
                    [
                        "the acceptors of the chosen value crash and restart",
                        "a delayed Accept reaches an acceptor that restarted after promising a higher ballot",
                        "an acceptor accepts a ballot without its Prepare and then receives an older Accept",
                        "a proposer restarts and receives duplicates of old promises",
                        "a proposer restarts in the middle of phase 2",
                        "random crashes, partitions and message faults",
                        "the chosen value is an empty string",
                        "the promises report two values from the same round",
                        "an acceptor accepts the same value again under a higher ballot",
                        "random faults, after which only a majority recovers",
                        "a proposer is overtaken in each phase, and then continues",
                        (
                            "an acceptor of the chosen value receives an older ballot, and then reports to the next "
                            "proposer"
                        ),
                        "a Promise that reports the proposed value arrives again during phase 2",
                    ],
                    requirements=[3],
                    question='n2 accepts red under `[2, "n3"]` and restarts. What does its next promise report, and '
                    'would it still refuse `[1, "n1"]`? If n3 restarts just after sending its `Prepare`, what keeps '
                    "it from using round 2 again?",
                    passage="Paxos on an unreliable network",
                    hint="Save the round, the promised ballot and the accepted proposal before you send a message that "
                    "depends on them. Load all three in `on_start`.",
                ),
            },
        ),
        Exercise(
            id="11.2",
            title="Leader recovery in ZAB",
            points=4,
            takes=("Zab",),
            checked_by="labsupport.lessons.l11_paxos_zab.checks.recovery:RecoveryCheck",
            requirements=(
                Requirement(
                    1,
                    "A write that was acknowledged to a client survives a leader change.",
                    ["own_log_wins", "tells_only_what_counts"],
                ),
                Requirement(
                    1,
                    "Acknowledged writes survive an old leader's log and messages.",
                    ["still_follows_the_old_leader"],
                    stage=3,
                ),
                Requirement(
                    1,
                    "Acknowledged writes survive repeated leader changes, even when nodes crash and restart.",
                    stage=4,
                ),
                Requirement(
                    2,
                    "A value that a read has returned stays in the log at the same position. Reads never return "
                    "uncommitted values.",
                    ["puts_logs_together", "last_change_decides", "counts_too_soon"],
                ),
                Requirement(
                    3,
                    "If the node that received `Lead` can reach a majority, it accepts writes within one second.",
                    ["waits_for_all", "counts_from_its_own_epoch"],
                ),
                Requirement(
                    4,
                    "Within one second, every node that is connected to the new leader returns the same committed "
                    "values as the leader.",
                    ["leaves_followers_behind", "keeps_its_own_changes"],
                ),
                Requirement(
                    5,
                    "Two nodes never lead in the same epoch, even if their recoveries overlap.",
                    ["keeps_the_old_epoch"],
                ),
            ),
            misconceptions={
                "waits_for_all": "Your leader did not accept writes while one of three nodes was down. If recovery "
                "waits for every follower, a single crash makes the service unavailable. Complete each step as soon "
                "as a quorum has responded.",
                "leaves_followers_behind": "A follower that had been partitioned did not return the committed writes "
                "after recovery. A follower needs both the leader's log and its commit index before it can serve "
                "those writes. Send the log to every reachable follower, and send Commit once a quorum has "
                "acknowledged it.",
                "own_log_wins": "Your new leader started from a log that lacks a committed write. The election can "
                "pick a node that missed writes, so the leader's own log is not enough. Collect the logs of a quorum "
                "and adopt the most recent one, comparing first by current epoch and then by length.",
                "counts_from_its_own_epoch": "Your leader could not take over after it had missed several epochs. The "
                "other nodes reject a new epoch that is not higher than the one they have accepted. Ask a quorum for "
                "their accepted epochs first, and propose an epoch above the highest.",
                "keeps_its_own_changes": "Your follower kept uncommitted entries that the new leader's log does not "
                "contain. Its log then differs from the leader's at the same indexes. During synchronization, replace "
                "the follower's whole log with the leader's, even if the leader's log is shorter.",
                "puts_logs_together": "After recovery, the leader's log no longer began with the entries that clients "
                "had read. This happens when logs are merged, because uncommitted entries push committed ones to "
                "other indexes. Adopt exactly one of the logs, unchanged.",
                "takes_an_old_log_for_new": "Your recovery preferred an outdated log because its node had accepted a "
                "recent epoch. Accepting an epoch is only a promise and does not bring the log up to date. Change "
                "`current_epoch` only when the node stores the new leader's log, and compare logs by `current_epoch`.",
                "tells_only_what_counts": "Your recovery lost a write that the followers stored but did not know to "
                "be committed. The old leader can crash after it replies to the client and before its Commit arrives. "
                "Report and adopt the whole log, including the entries after `commit_index`.",
                "follows_an_older_leader": "Your follower accepted a delayed message from an older leader after it "
                "had joined a newer epoch. The old log then replaced committed writes. Accept a leader's log only if "
                "its epoch equals `accepted_epoch`.",
                "longest_log_wins": "Your new leader adopted a longer log from an older epoch. A partitioned leader "
                "can append many entries that never commit, while it misses the committed writes of later epochs. "
                "Compare logs by `current_epoch` first, and by length only if the epochs are equal.",
                "last_change_decides": "Your new leader adopted a log that lacks an entry that a client had read. "
                "This happens when logs are compared by the epoch of their last entries, because a later leader can "
                "commit old entries without adding any. Compare logs by each node's `current_epoch` instead.",
                "keeps_the_old_epoch": "Two of your leaders used the same epoch. Followers cannot tell their "
                "proposals apart, so the logs diverge. Every recovery needs a new epoch that a quorum accepts, and a "
                "node may acknowledge only an epoch that is strictly higher than its `accepted_epoch`.",
                "still_follows_the_old_leader": "Your follower reported its log to the new leader and then accepted "
                "another write from the old leader. That write can commit although the new leader's log lacks it. "
                "Raise `accepted_epoch` before you report the log, so that proposals from older epochs are rejected.",
                "forgets_at_restart": "After a restart, your node no longer had the log and the current epoch that it "
                "had received from the new leader. The next recovery can then select an outdated log. Save "
                "`current_epoch` and `log` in a single write before you acknowledge them.",
                "forgets_its_promise": "Your node forgot its accepted epoch in a crash and followed an older leader "
                "again. The new leader had relied on that promise, so a committed write can be lost. Save "
                "`accepted_epoch` before you acknowledge a new epoch.",
                "counts_too_soon": "Your new leader served an entry before a quorum stored it. When that leader "
                "crashed, the entry disappeared although a client had read it. Advance `commit_index` only after a "
                "quorum has acknowledged the new leader's log.",
            },
            stages={
                "Take office": StagePlan(
                    "basics",
                    ["the example: n1 takes office and acknowledges a write"],
                    requirements=[3],
                    question="Compare the two missing round trips with the supplied one for `GetFollowerInfo`: which "
                    "request and response does each use? For a write in epoch 1 to pass the tests in "
                    "`Broadcast.on_write` and `on_proposal`, which attributes must be 1, and on which nodes?",
                    passage="Leader recovery: discovery and synchronization",
                    hint="Make two more quorum calls, with NewEpoch and with NewLeader, which can carry the leader's "
                    "own log for now. Each handler records the epoch and replies. Finally, set `leader_epoch`.",
                ),
                "Recover the log": StagePlan(
                    "idea",
                    [
                        "the first leader takes over and accepts writes",
                        "one of three nodes is down",
                        "a follower rejoins after missing two writes",
                        "the new leader has missed a committed write",
                        "the new leader has missed several epochs",
                        "the old leader rejoins with an uncommitted entry",
                        "the leader crashes before its Commit reaches the followers",
                        "a new leader crashes before any follower has its log",
                        "a long log with repeated values passes through many epochs",
                    ],
                    requirements=[1, 2, 4],
                    question="n3 takes over with an empty log, and n2's `AckEpoch` contains `a`. Which log does your "
                    "`NewLeader` carry, and what does its receiver do with it? Once every log holds `a`, why would "
                    "`on_read` still return `[]`?",
                    passage="Leader recovery: discovery and synchronization",
                    hint="Select the AckEpoch with the highest current epoch, and then the longest log, and let every "
                    "node adopt that log. After a quorum has acknowledged it, set `commit_index` and send Commit "
                    "to the peers.",
                ),
                "Fence off old leaders": StagePlan(
                    "idea",
                    [
                        "a partitioned leader receives Lead again, and then another node does",
                        "the new leader has never heard from the old leader, which is still running",
                        "the quorum includes an old leader with a long uncommitted log",
                        "the old leader proposes a write during the new leader's recovery",
                        "an old leader's messages arrive in a later epoch",
                        "a node is partitioned during its recovery and resumes after another leader has taken over",
                        "a node accepts a new epoch but never receives that epoch's log",
                        "two former leaders have different uncommitted entries",
                        "random leader changes and partitions",
                        "an old leader rejoins with a shorter or longer log, and the writes continue",
                    ],
                    requirements=[1, 5],
                    question="n2 has acknowledged `NewEpoch(2)` from n3. What does your n2 do when n1 also sends "
                    "`NewEpoch(2)`? What happens to its log when a delayed `NewLeader` of epoch 1 arrives?",
                    passage="Leader recovery: discovery and synchronization",
                    hint="Accept a NewEpoch only if its epoch is higher than `accepted_epoch`, and a NewLeader only if "
                    "its epoch equals `accepted_epoch`. To refuse a request, do not reply.",
                ),
                "Survive restarts": StagePlan(
                    "idea",
                    [
                        "the quorum includes an old leader with a long uncommitted log, and both nodes have restarted",
                        "a follower crashes during synchronization",
                        "the old leader proposes a write after a follower has restarted during recovery",
                        "an old leader's messages arrive at a follower that has restarted in a later epoch",
                        "a follower crashes right after it receives the new leader's log",
                        "a follower crashes right before it saves the new leader's log",
                        "two recoveries overlap, and each is delayed at each of its steps",
                        "random faults during recoveries, after which only a majority recovers",
                    ],
                    requirements=[1],
                    question="A follower acknowledges a `NewLeader` of epoch 2 whose log holds `a`, and then restarts. "
                    "Which three values does `Broadcast.on_start` load? Which of them are as they were before the "
                    "crash?",
                    passage="Leader recovery: discovery and synchronization",
                    hint="In `on_new_leader`, save `current_epoch` and `log` with a single call of `ctx.save`, before "
                    "you reply.",
                ),
            },
        ),
    ),
)
