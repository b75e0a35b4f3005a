"""The milestones of lesson 17, Project: Raft from an empty file, with their feedback texts and hints."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement, as_milestones
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Project: Raft from an empty file",
    notebook="17_raft_project",
    project_file="raft.py",
    exercises=as_milestones(
        Exercise(
            id="17.1",
            title="Leader election",
            points=5,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.election:ElectionCheck",
            requirements=(
                Requirement(1, "A server sends nothing to the nodes of another group.", ["ignores_initial_members"]),
                Requirement(
                    1,
                    "The members of the group are `self.initial_members`, or all nodes if that is `None`.",
                    known_as=["members"],
                ),
                Requirement(
                    2,
                    "A follower that hears from no leader for a randomized election timeout starts an election. A "
                    "candidate is not a leader, so a denied `RequestVote` does not postpone that election.",
                    ["identical_timeouts", "election_timer_stopped"],
                    known_as=["election timeout"],
                ),
                Requirement(
                    3,
                    "A server votes for at most one candidate per term. A candidate's `RequestVote` counts as its "
                    "vote for itself.",
                    ["grants_second_vote"],
                    known_as=["one vote"],
                ),
                Requirement(
                    4,
                    "A server sends `AppendEntries` in a term only after more than half of the members have voted for "
                    "it in that term. Duplicated votes and votes from earlier terms do not count.",
                    ["miscounts_votes"],
                    known_as=["quorum"],
                ),
                Requirement(4, "A term therefore has at most one leader.", known_as=["one leader"]),
                Requirement(5, "While nothing fails, no other election starts.", ["needless_elections"]),
                Requirement(
                    5,
                    "The leader sends every follower an `AppendEntries` every 20 to 100 ms when it is idle, and the "
                    "follower answers each with an `AppendEntriesResponse`.",
                    known_as=["heartbeats"],
                ),
                Requirement(
                    6,
                    "A server rejects a request from an earlier term, and its response carries the current term.",
                    ["accepts_stale_term"],
                    known_as=["stale request"],
                ),
                Requirement(
                    6,
                    "Every message carries its sender's current term, which never decreases.",
                    ["lowers_its_term"],
                    known_as=["term order", "current term"],
                ),
                Requirement(
                    7,
                    "A leader steps down when it learns of a later term from an `AppendEntries` or from a response. "
                    "It is then a follower, and starts an election if it hears from no leader.",
                    ["never_steps_down"],
                    known_as=["step down"],
                ),
                Requirement(8, "A connected majority elects a leader within 10 s.", known_as=["election"]),
            ),
            misconceptions={
                "identical_timeouts": "All your servers started every election at the same moment. Each then votes "
                "for itself, so no candidate wins, term after term. Choose a new random timeout with `ctx.random` "
                "whenever you set the election timer.",
                "needless_elections": "A server started an election while the leader was running and connected. Each "
                "election interrupts the service. Send heartbeats several times per election timeout, restart a "
                "follower's timer at each one, and do not let the leader itself campaign.",
                "never_steps_down": "Your old leader kept sending heartbeats after it had rejoined servers with a "
                "later term. It can commit nothing, so its clients wait forever. Become a follower whenever a request "
                "or a response carries a higher term, and stop the heartbeats then.",
                "election_timer_stopped": "Your leader stepped down, and then never started another election. If "
                "it has the most up-to-date log of a majority, no other server can win either. Start the election "
                "timer whenever a server becomes a follower, also when a response has deposed it.",
                "ignores_initial_members": "Your server sent a message to a node outside its group. `ctx.peers` lists "
                "every node on the network, including those of other groups. Take the members from "
                "`self.initial_members`, and fall back on `ctx.me` and `ctx.peers` only if it is None.",
                "grants_second_vote": "Your server voted for two candidates in one term. Both can then collect a "
                "majority. Remember the vote, including a candidate's vote for itself, and clear it only when the "
                "term increases, not when the server becomes a follower or hears from a leader.",
                "miscounts_votes": "Your candidate became the leader without votes from a majority in that term. "
                "Another candidate can then win the same term. Keep a set of voters for each election, add a voter "
                "only if its response grants the vote in the current term, and require more than half of the members.",
                "lowers_its_term": "Your server sent a message with a lower term than it had used before. It can then "
                "follow a deposed leader or vote again in an old term. Adopt a message's term only if it is higher "
                "than yours, and put your own current term into every response.",
                "accepts_stale_term": "Your server accepted a request from an earlier term. Its sender is a deposed "
                "leader or an outdated candidate, which takes the response as support. Reject such a request, and "
                "include your current term so that the sender steps down.",
                "leads_without_quorum": "Your leader kept sending heartbeats although no majority had responded for "
                "seconds. It can commit nothing, and its heartbeats keep the other servers from electing a successor. "
                "Add CheckQuorum: step down if no majority has responded within an election timeout.",
            },
            passage="Elections",
            hints=(
                "Three followers start, and no message is in flight. In the diagram in “Elections”, what makes n1 act "
                "first? Once n2 has voted for it, what keeps n2 and n3 from starting elections of their own?",
                "Which rule applies to every request and every response before anything else? What must a candidate "
                "know about a response before it counts it?",
                "Keep a role, a term, a vote and a set of voters. Begin each handler with one method that adopts a "
                "higher term, clears the vote and makes the server a follower. Use one timer with a random delay for "
                "elections, and another for the leader's heartbeats. Count only the votes that were granted in the "
                "current term, and restart the election timer when you grant a vote or hear from the leader.",
            ),
        ),
        Exercise(
            id="17.2",
            title="Log replication",
            points=8,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.replication:ReplicationCheck",
            stages={
                "One leader": StagePlan(
                    "basics",
                    [
                        "a client uses the default key-value store",
                        "concurrent requests go to a custom state machine",
                        "a client sends a request to a follower",
                        "a group has a single server",
                        "two groups share a network",
                        "several clients send the same compare-and-set at once",
                    ],
                    requirements=[1, 2, 3, 6, 9],
                    question="The leader of three servers has appended a client's write at index 1, and n2 responds "
                    "with `match_index=1`. What must the leader track to conclude that a majority has the entry? That "
                    "response arrives in another handler, so how does it find the waiting client?",
                    passage="Replication",
                    hint="Append each command to the leader's log, and store its request under the entry's term and "
                    "index. Keep a next index and a match index for each follower, and send the entries from the next "
                    "index on. Once a majority has an entry, commit it, apply it and respond. A follower applies "
                    "entries up to `leader_commit`, and refuses clients.",
                ),
                "Leader changes": StagePlan(
                    "idea",
                    [
                        "an isolated leader receives requests",
                        "a follower that lacks committed entries campaigns first",
                        "a server with a longer but older log campaigns first",
                        "a request with a high commit index ends before a follower's uncommitted entries",
                        "a server with uncommitted entries rejoins an idle leader",
                        "a leader is deposed while its entry is still being replicated",
                        "a new leader receives a read before it knows the commit index",
                        "a candidate, and a follower that has missed the election, receive requests",
                        "a deposed leader receives commands that would not change its outdated store",
                    ],
                    requirements=[4, 5, 7, 8],
                    question="An isolated leader holds Ann's write at index 2 in term 1, while its successor commits "
                    "another entry there in term 2. When it rejoins, which fields of `AppendEntries` reveal the "
                    "conflict? Which entry must survive, and what could go wrong if the old leader won the next "
                    "election?",
                    passage="Replication",
                    hint="Vote only for a log that is at least as up to date as yours. A follower checks the "
                    "preceding entry, replaces conflicting entries, and commits no further than the request's last "
                    "entry. After a rejection, the leader retries from an earlier index. Put reads into the log, and "
                    "answer a request only from the entry with its term and index.",
                ),
                "Old messages and earlier terms": StagePlan(
                    "idea",
                    [
                        "a server's uncommitted entries are replaced, and it becomes the leader",
                        "old AppendEntries messages arrive again",
                        "an entry is overwritten on its leader, and then committed from a follower's log",
                        "a re-elected leader replicates entries of its earlier term (figure 8)",
                        "a re-elected leader receives acknowledgements from its earlier term",
                        "a leader of four or five keeps only one follower, whose messages arrive twice",
                        "a leader is deposed twice, and receives a read and the responses from its first term",
                        "a server with conflicting entries receives other parts of the leader's log",
                        "an idle leader repairs 40 conflicting entries",
                        "clients send random commands to the key-value store",
                        "the connected majority changes at random",
                        "three servers under random requests and network faults",
                        "two, four or five servers under random requests and network faults",
                    ],
                    requirements=[5, 6],
                    question="In the Example's last row, the follower already has `a` with the same term: what does "
                    "your code do to `b`? The leader of term 4 receives a success from term 2: does a match index "
                    "move? A majority stores its entry from term 2: could a server whose log ends in term 3 still win "
                    "and overwrite it?",
                    passage="Replication",
                    hint="Ignore responses from earlier terms, and truncate a log only at a conflict. Count replicas "
                    "only for entries of the current term.",
                    weight=2,
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Every server applies the committed commands, once each and in log order, to the state machine "
                    "that `self.state_machine()` has created. It passes `apply` nothing but clients' commands.",
                    known_as=["apply"],
                ),
                Requirement(
                    1,
                    "Every server applies the committed commands, once each and in log order, to the state machine "
                    "that `self.state_machine()` has created.",
                    known_as=["one order"],
                ),
                Requirement(
                    2,
                    "The leader responds to a request with that command's own result, and only after its entry is "
                    "committed.",
                    ["result_of_another_entry"],
                    known_as=["own result"],
                ),
                Requirement(
                    2,
                    "The leader responds to a request with that command's own result, and only after its entry is "
                    "committed. It serves many requests concurrently. A group of one server works too.",
                    known_as=["completion"],
                ),
                Requirement(
                    3,
                    "A follower refuses a request, and gives the leader's name as the hint if it knows it.",
                    known_as=["refusal"],
                ),
                Requirement(3, "A refused command is never applied.", ["false_refusal"], known_as=["true refusal"]),
                Requirement(
                    4,
                    "A server votes only for a candidate whose log is at least as up to date as its own.",
                    ["ignores_election_restriction"],
                    known_as=["restriction"],
                ),
                Requirement(4, "`RequestVote` describes the end of the candidate's log.", known_as=["log end"]),
                Requirement(
                    4,
                    "A leader therefore has every entry that an earlier term committed.",
                    known_as=["complete leader"],
                ),
                Requirement(
                    5,
                    "A follower reports a `match_index` only up to where its log is known to match the leader's, and "
                    "commits no further.",
                    ["false_acknowledgement", "commits_unverified_entries"],
                    known_as=["acknowledgement"],
                ),
                Requirement(
                    5,
                    "A follower removes entries only from the first conflict on.",
                    ["truncates_matching_entries"],
                    known_as=["kept entries"],
                    stage=3,
                ),
                Requirement(
                    5,
                    "Logs that share an entry's index and term are identical up to that entry.",
                    known_as=["matching logs"],
                ),
                Requirement(
                    6,
                    "The leader commits an entry of its own term when a majority, including itself, has acknowledged "
                    "it in this term. `leader_commit` never exceeds what is committed.",
                    ["commits_without_majority"],
                    known_as=["commit"],
                ),
                Requirement(
                    6,
                    "The leader commits an entry of an earlier term only together with an entry of its own term.",
                    ["commits_earlier_term"],
                    known_as=["earlier term"],
                    stage=3,
                ),
                Requirement(
                    7,
                    "Reads are linearizable, also at a leader that has been replaced or has only recently been "
                    "elected.",
                    ["serves_stale_read"],
                    known_as=["fresh read"],
                ),
                Requirement(
                    8,
                    "The leader repairs the log of a follower that is behind or has conflicting entries within 10 s, "
                    "even if 40 entries differ.",
                    known_as=["repair"],
                ),
                Requirement(
                    9, "The server answers Maelstrom's `read`, `write` and `cas` messages.", known_as=["maelstrom"]
                ),
            ),
            misconceptions={
                "false_acknowledgement": "Your follower reported a match index for entries that it has not received "
                "from this leader. The leader counts those entries toward a majority. Accept a request, even a "
                "heartbeat, only if the entry at `prev_log_index` has the term `prev_log_term`, and report "
                "`prev_log_index` plus the number of entries in the request, not the length of your log.",
                "commits_without_majority": "Your leader treated an entry as committed before a majority had "
                "acknowledged it in the current term. The next leader may lack that entry. Start every term with all "
                "match indexes at 0, raise one only to the index that a response of this term acknowledges, and apply "
                "an entry only once more than half of the members store it.",
                "commits_earlier_term": "Your leader committed an entry of an earlier term by counting its replicas. "
                "As figure 8 of the paper shows, another server can still win an election and overwrite that entry. "
                "Count replicas only for entries of the current term, which commit all earlier entries with them.",
                "serves_stale_read": "Your server answered a read from a state that lacked a completed write. A server "
                "that considers itself the leader may have been replaced, or may not know the commit index yet. Put "
                "reads into the log, or use ReadIndex: wait until an entry of your term is committed, a majority has "
                "responded to messages sent after the read arrived, and the committed entries are applied.",
                "false_refusal": "Your server refused a request whose command was applied anyway. The client takes a "
                "refusal as proof that nothing happened, and may send the command again. Once an entry is in the log, "
                "another leader can commit it, even if it is overwritten in your log. Leave its request "
                "unanswered when you step down or truncate the log.",
                "commits_unverified_entries": "Your follower applied an entry that the leader's request did not "
                "cover. Entries after the request's last one may be left over from an earlier leader. Advance the "
                "commit index to at most `prev_log_index` plus the number of entries, not to the end of your log.",
                "result_of_another_entry": "Your server answered a client with the result of a different command. A "
                "later leader had put its own entry at the index for which the client was waiting. Remember the term "
                "together with the index, and respond only if the applied entry has both.",
                "ignores_election_restriction": "Your server voted for a candidate whose log is less up to date than "
                "its own. That candidate may lack committed entries, and as the leader it would overwrite them. For "
                "every request, even a repeated one, compare the terms of the last entries first, and the last indexes "
                "only if those terms are equal.",
                "truncates_matching_entries": "Your follower lost acknowledged entries when an old AppendEntries "
                "message arrived again. The leader had already counted them toward a majority. Truncate the log only "
                "from the first entry whose term differs from that in the request.",
            },
        ),
        Exercise(
            id="17.3",
            title="Persistence",
            points=5,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.persistence:PersistenceCheck",
            requirements=(
                Requirement(
                    1,
                    "After a restart, a server never sends a lower term than it has sent before.",
                    ["term_not_durable"],
                    known_as=["durable term"],
                ),
                Requirement(
                    2,
                    "After a restart, a server does not vote for a second candidate in a term. This includes a term "
                    "in which it was a candidate itself.",
                    ["vote_not_durable"],
                    known_as=["durable vote"],
                ),
                Requirement(
                    3,
                    "An entry that a follower has acknowledged, or that the leader has counted toward a majority, "
                    "survives a restart. So does the removal of conflicting entries.",
                    ["log_not_durable"],
                    known_as=["durable log"],
                ),
                Requirement(
                    4,
                    "A restarted server rebuilds its state machine, which then reflects every committed command "
                    "exactly once.",
                    ["state_not_rebuilt"],
                    known_as=["rebuilt state"],
                ),
                Requirement(5, "The requirements of 17.1 and 17.2 still hold."),
            ),
            misconceptions={
                "term_not_durable": "Your server used a lower term after a restart than before it. It then follows "
                "deposed leaders and can vote again in old terms. Save the term whenever it changes, also when a "
                "message raises it, and load it in `on_start`.",
                "vote_not_durable": "Your server voted, restarted, and voted for another candidate in the same term. "
                "Both candidates can then win. Save the vote together with the term, also when a candidate votes for "
                "itself, and load both in `on_start`.",
                "log_not_durable": "After a restart, your server lacked an entry that had been counted toward a "
                "majority. A leader without that entry can then be elected. Save the log whenever a follower or the "
                "leader appends to it, and load it in `on_start`.",
                "state_not_rebuilt": "After a restart, your state machine did not reflect each committed entry "
                "exactly once. A crash erases the state machine, so it must be rebuilt from the log. Start with a new "
                "state machine and no applied entries, and apply the entries again as you learn that they are "
                "committed.",
                "sends_before_saving": "Your server sent a vote, an acknowledgement or a result, and crashed before "
                "it had saved the corresponding state. The receiver relies on a promise that the server has "
                "forgotten. Save first, with one call for values that belong together, and send afterward. If you "
                "delay saves, acknowledge and count only the entries that are already on disk.",
            },
            passage="Persistence",
            hints=(
                "n2 votes for n1 in term 1, acknowledges entry 1, and restarts. What does your `on_start` give it as "
                "its term, its vote and its log? Which of those contradict a message that it has sent?",
                "At each line that sends a message, which of the term, the vote and the log differ from the disk?",
                "Find every place that changes the term, the vote or the log, and save there before any message is "
                "sent. At startup, load those three, and begin as a follower with an empty state machine.",
            ),
        ),
        Exercise(
            id="17.4",
            title="Client sessions",
            points=4,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.sessions:SessionCheck",
            requirements=(
                Requirement(
                    1,
                    "A request with a `client_id` is applied at most once, also if it is retried before its first "
                    "attempt has committed, at another leader, or after restarts.",
                    ["applies_retry", "deduplicates_before_the_log", "sessions_not_replicated"],
                    known_as=["at most once"],
                ),
                Requirement(
                    2,
                    "A retry of the client's latest request gets the original result, even if that is `None`.",
                    ["result_not_cached"],
                    known_as=["original result"],
                ),
                Requirement(
                    2, "If the first attempt was lost or overwritten, the retry is applied.", known_as=["lost attempt"]
                ),
                Requirement(
                    3,
                    "A request is never applied after a request of the same session with a higher number. It does not "
                    "matter whether or how you respond to it.",
                    ["applies_old_request"],
                    known_as=["session order"],
                ),
                Requirement(
                    4,
                    "The sessions of different clients are independent. Every request without a `client_id` is "
                    "applied as before.",
                ),
            ),
            misconceptions={
                "applies_retry": "Your group applied a retried request a second time. A client cannot tell a lost "
                "request from a lost response, so it has to retry. Record each client's latest sequence number and "
                "result, even a result of None, and skip the command when that number appears again.",
                "result_not_cached": "Your group answered a retry with something other than the original result. The "
                "client never received the first response, so it still needs that result. Store the result in the "
                "session, and return it for every retry.",
                "deduplicates_before_the_log": "Your group applied a request twice when its retry arrived before the "
                "first entry had been applied. The session did not show the request yet, so both attempts entered the "
                "log. Consult the session when you apply an entry, not only when a request arrives.",
                "sessions_not_replicated": "A new leader applied a retry of a request that its predecessor had "
                "completed. Only the old leader knew the session. Put the client ID and the sequence number into the "
                "log entry, and update the session on every server that applies it.",
                "applies_old_request": "Your group applied a delayed request after a later request of the same "
                "session. It can then undo the client's newer write. Skip every request whose sequence number is not "
                "higher than the session's, not only one with an equal number.",
            },
            passage="Client sessions",
            hints=(
                "In “Client sessions”, one retry is recognized and the other is not. Where was the first attempt when "
                "the retry arrived in your failing run, and what did that server know about it?",
                "If the log contains the same request twice, at which point can every server make the same decision "
                "to skip the second entry?",
                "Copy the client ID and the sequence number into the entry. When you apply the entry, compare its "
                "number with the client's session. Execute a higher number and store its result, answer an equal "
                "number from the session, and ignore a lower one.",
            ),
        ),
        Exercise(
            id="17.5",
            title="Snapshots",
            points=6,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.snapshots:SnapshotCheck",
            requirements=(
                Requirement(
                    1,
                    "Every server, leader or follower, compacts its own log. When the group is idle, a server's disk "
                    "holds at most `2 * self.snapshot_threshold` commands, whether or not other servers are behind.",
                    ["log_not_compacted"],
                    known_as=["compaction"],
                ),
                Requirement(
                    2,
                    "A restarted server recovers from its snapshot and the remaining entries, also after a crash at "
                    "any save.",
                    known_as=["recovery"],
                ),
                Requirement(
                    3,
                    "The leader sends `InstallSnapshot` to a follower that needs discarded entries.",
                    ["snapshot_not_sent"],
                ),
                Requirement(
                    3,
                    "The follower saves the snapshot before it acknowledges it, and keeps the entries after it if, "
                    "and only if, its log contains the snapshot's last entry, with the same term.",
                    known_as=["installation"],
                ),
                Requirement(
                    4,
                    "Sessions survive in snapshots, both across a restart and in `InstallSnapshot`.",
                    ["sessions_not_in_snapshot"],
                ),
                Requirement(
                    5,
                    "Elections and the consistency check work when no entry follows the snapshot.",
                    ["log_end_forgotten"],
                ),
                Requirement(
                    6,
                    "A delayed or duplicated `InstallSnapshot` or `AppendEntries` never makes a server lose state or "
                    "acknowledged entries.",
                    ["installs_stale_snapshot"],
                    known_as=["kept state"],
                ),
            ),
            misconceptions={
                "log_not_compacted": "Your server kept old entries on its disk. The disk then grows without limit, and "
                "so does the time for a restart. On followers as well as on the leader, take a snapshot when "
                "`self.snapshot_threshold` applied entries have accumulated, even if another server lags, and "
                "overwrite the saved entries.",
                "log_end_forgotten": "With no entry after its snapshot, your server treated its log as older than it "
                "is in an election. A server without committed entries can then win. As a candidate and as a voter, "
                "fall back on the index and the term of the last entry that the snapshot covers.",
                "snapshot_not_sent": "Your leader never sent a snapshot to a follower that needed discarded entries. "
                "That follower can never catch up. Send `InstallSnapshot` when the follower's next index is not "
                "beyond the snapshot's last index.",
                "sessions_not_in_snapshot": "Your group applied a retry again after a server had loaded a snapshot. "
                "The entries from which the sessions were built are gone. Include the sessions in the snapshot, and "
                "restore them both at startup and when an InstallSnapshot message arrives.",
                "installs_stale_snapshot": "An InstallSnapshot message made your follower lose newer entries "
                "or newer state. The leader still counts on them. Ignore a snapshot that does not go beyond what you "
                "have applied, and keep the entries after a snapshot whose last entry matches your log.",
            },
            passage="Snapshots",
            hints=(
                "In the figure in “Snapshots”, entries 1 to 5 are gone. Where does your code look for entry 6, and for "
                "the term of entry 5? What can it send to a follower whose next index is 3?",
                "Which of your lines assume that the entry with index i is at position i - 1 of a list? Besides the "
                "state machine, what else have you derived from the entries that you are about to discard?",
                "First move all index arithmetic into a few methods that know the snapshot's last index and term. "
                "Then save the snapshot and the shortened log in one call. Finally, send the snapshot to followers "
                "that are too far behind, and treat compacted entries in a request as matching. Include the sessions "
                "in the snapshot, and ignore a snapshot that is not ahead of your state.",
            ),
        ),
        Exercise(
            id="17.6",
            title="Membership changes",
            points=7,
            takes=("RaftNode",),
            checked_by="labsupport.lessons.l17_raft_project.checks.membership:MembershipCheck",
            requirements=(
                Requirement(
                    1,
                    'A configuration entry has the key `"members"`, with the list of all new members. No other entry '
                    "has that key.",
                    known_as=["configuration entry"],
                ),
                Requirement(
                    2,
                    "For elections and commits, a server uses the last configuration in its log, committed or not, "
                    "and counts only that configuration's members. This also holds after a truncation, a restart or a "
                    "snapshot. A snapshot stores the configuration as of its last index.",
                    [
                        "counts_wrong_members",
                        "configuration_not_restored",
                        "configuration_not_in_snapshot",
                        "configuration_not_rolled_back",
                    ],
                    known_as=["configuration"],
                ),
                Requirement(
                    3,
                    "The leader responds with `MembershipChanged` and the new members once the entry is committed. A "
                    "request that changes nothing succeeds too, as soon as the current configuration is committed.",
                    known_as=["change response"],
                ),
                Requirement(
                    4,
                    "The leader appends a configuration entry only if the previous one is committed and it has "
                    "committed an entry of its own term. Until then, it refuses with `Error(11)` or lets the request "
                    "wait.",
                    ["overlapping_changes", "changes_before_first_commit"],
                    known_as=["one change"],
                ),
                Requirement(
                    4, "A retried change must succeed even if no client sends a command.", known_as=["retried change"]
                ),
                Requirement(
                    5,
                    "A server that has never been in a configuration starts no election.",
                    ["outsider_campaigns"],
                    known_as=["outsider"],
                ),
                Requirement(
                    6,
                    "A server handles `AppendEntries`, `InstallSnapshot` and `RequestVote` from any server, whether "
                    "or not the sender is in its configuration.",
                ),
                Requirement(
                    7, "A leader that removes itself steps down once that entry is committed.", ["removed_leader_stays"]
                ),
                Requirement(
                    8,
                    "A removed server that keeps requesting votes causes no election among the members while their "
                    "leader is healthy.",
                    ["removed_server_disrupts"],
                ),
            ),
            misconceptions={
                "outsider_campaigns": "A server that had never been added to the group started an election. Its "
                "rising term disturbs the group. Let the election timer expire without effect until the server "
                "appears in a configuration.",
                "removed_server_disrupts": "A removed server's requests for votes deposed the leader. That server "
                "gets no heartbeats, so it campaigns again and again. Ignore `RequestVote`, including its term, while "
                "you lead or have recently heard from a leader, or implement pre-vote.",
                "counts_wrong_members": "Your leader committed its own removal without a majority of the new "
                "configuration. The remaining servers can then elect a leader that lacks the entry. Use a "
                "configuration as soon as it is in the log, and count the leader only if it is a member.",
                "removed_leader_stays": "Your leader kept sending heartbeats after its removal was committed. They "
                "prevent the remaining members from electing one of their own. Step down once the configuration "
                "without this server is committed, and do not campaign again.",
                "overlapping_changes": "Your leader appended a configuration while the previous one was uncommitted. "
                "Servers can then use configurations that differ by two members, whose majorities need not overlap. "
                "Refuse a change with error 11 until the previous one is committed.",
                "changes_before_first_commit": "Your new leader appended a configuration before it had committed an "
                "entry of its term. An earlier leader's uncommitted change may still exist elsewhere, and the two "
                "configurations can have disjoint majorities. Commit a no-op entry first.",
                "configuration_not_restored": "After a restart, your server counted votes with an outdated "
                "configuration. A minority of the real members can then elect a leader. At startup, take the members "
                "from the last configuration entry in the log, and use `initial_members` only if there is none.",
                "configuration_not_in_snapshot": "Your server returned to an outdated configuration after its "
                "configuration entries had been compacted. A minority of the real members can then elect a leader. "
                "Store in each snapshot the configuration as of its last index, and use it if the log has none.",
                "configuration_not_rolled_back": "Your server kept using a configuration whose entry a later leader "
                "had overwritten. It then counts majorities of a group that does not exist. Derive the members from "
                "the log again after every truncation.",
            },
            passage="Membership changes",
            hints=(
                "n2 stores the entry that adds n4, and a new leader then overwrites it. How many votes does n2 need "
                "before and after that? Where could it look up the members so that both answers are right?",
                "In which ways can the last configuration entry of a log change? Does every majority that you count "
                "use the members at that moment?",
                "Write one method that finds the latest configuration in the log and falls back on the snapshot, and "
                "call it wherever you need the members. A change is an ordinary entry that the leader appends only if "
                "no change is pending and it has committed an entry of its term. Use pre-vote or leader stickiness, "
                "so that a removed server cannot depose the leader.",
            ),
        ),
    ),
)
