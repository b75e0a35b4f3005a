"""The exercises of lesson 10, Consensus with Raft, with their feedback texts and hints."""

from labsupport.checks.exercise import Activity, Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Consensus with Raft",
    notebook="10_raft",
    activities=(Activity("test", "Write a property that exposes two wrong Rafts"),),
    exercises=(
        Exercise(
            id="10.1",
            title="Leader election",
            points=4,
            takes=("Elections",),
            checked_by="labsupport.lessons.l10_raft.checks.elections:ElectionCheck",
            requirements=(
                Requirement(
                    1,
                    "When any message carries a higher term, the server adopts that term, clears its vote and becomes "
                    "a follower.",
                    ["one_vote_for_ever", "ignores_later_terms"],
                    known_as=["term"],
                ),
                Requirement(
                    2,
                    "Every call of `start_election` makes the server a candidate in a new term, in which it votes for "
                    "itself and requests the other servers' votes.",
                    ["asks_once", "same_term_again"],
                    known_as=["new term"],
                ),
                Requirement(
                    3,
                    "The server grants its vote unless it has voted for a different candidate in that term.",
                    ["votes_twice"],
                    known_as=["one vote"],
                ),
                Requirement(
                    3,
                    "The server denies a request whose term is stale, or whose candidate's log is not up to date.",
                    ["votes_in_the_past", "any_log_will_do"],
                    known_as=["vote"],
                    stage=2,
                ),
                Requirement(
                    4,
                    "The server answers each request with a `RequestVoteResponse` that carries its own current term.",
                    known_as=["response"],
                ),
                Requirement(
                    5,
                    "The term and the vote are saved before the server sends a message that depends on them.",
                    ["tells_before_it_saves"],
                ),
                Requirement(
                    6,
                    "The server resets its election timer when it grants a vote, and at no other point in your code. "
                    "A candidate whose log is too old to win must not be able to delay the other servers' elections.",
                    ["any_message_calms_it"],
                    known_as=["timer"],
                ),
                Requirement(
                    7,
                    "A candidate becomes the leader as soon as more than half of the cluster, including itself, has "
                    "granted it a vote in the current term. Denied, duplicated and stale votes do not count.",
                    ["two_are_enough", "waits_for_all", "counts_refusals", "counts_a_vote_twice", "counts_old_votes"],
                    known_as=["majority"],
                ),
                Requirement(
                    8,
                    "A server that is not a candidate does not count votes. A vote can still arrive after the "
                    "candidate has crashed and restarted.",
                    ["follower_counts_votes"],
                    known_as=["only candidates"],
                ),
            ),
            misconceptions={
                "votes_twice": "Your node voted for two candidates in the same term. Both can then collect a "
                "majority, and the term has two leaders. Grant a vote only if `voted_for` is None or already names "
                "this candidate, and clear it only when the term increases. A candidate has already voted for itself.",
                "one_vote_for_ever": "Your node denied a vote in a new term after it had voted in an earlier one. If "
                "nodes keep their old votes, no later election can succeed. Reset `voted_for` to None whenever the "
                "node moves to a higher term.",
                "votes_in_the_past": "Your node granted a vote to a candidate whose term is lower than its own. A "
                "node remembers its vote only for the current term, so this could be its second vote in the old term. "
                "Deny every request with a stale term.",
                "tells_before_it_saves": "Your node acted on a vote that was not yet saved on disk. After a crash it "
                "forgot that vote and voted again in the same term, which can elect two leaders. Save the term and "
                "the vote with `set_term_and_vote` before you send a response or request votes.",
                "any_log_will_do": "Your node voted for a candidate whose log is less up to date than its own. That "
                "candidate may lack committed entries, and as leader it would overwrite them. Grant a vote only if "
                "`is_up_to_date` returns True for the request.",
                "two_are_enough": "Your candidate became leader with two votes in a cluster of four or five nodes. "
                "The remaining nodes can elect a second leader with the same number of votes. Require votes from more "
                "than half of the cluster, whose size is `len(ctx.peers) + 1`.",
                "waits_for_all": "Your candidate did not become leader even with four of five votes. If an election "
                "needs every vote, one crashed node makes the whole cluster unavailable. Become leader as soon as a "
                "majority, including the candidate itself, has granted its vote.",
                "counts_refusals": "Your candidate counted responses that denied the vote. Those nodes may have voted "
                "for another candidate, so the term can end up with two leaders. Count a response only if "
                "`vote_granted` is true.",
                "counts_a_vote_twice": "Your candidate counted one node's vote more than once. The network can "
                "duplicate a response, so the number of responses can reach a majority while the number of voters "
                "does not. Keep a set of the nodes that voted for you.",
                "counts_old_votes": "Your candidate counted a vote from an earlier term. In the current term, that "
                "voter may have voted for another candidate. Start each election with only the candidate's own vote, "
                "and ignore responses whose term is not the current term.",
                "follower_counts_votes": "Your node tried to count a vote that it had requested before a crash. It "
                "restarts as a follower in the same term, so the vote's term still matches, but its election is over. "
                "Count a vote only while the node's role is candidate.",
                "asks_once": "Your node started one election and never tried again. Votes can be split and messages "
                "can be lost, so the cluster may stay without a leader forever. Start a new election every time "
                "`start_election` is called, even if the node is already a candidate.",
                "same_term_again": "Your node started another election in the same term. Nodes that have voted in "
                "that term cannot change their votes, so a split vote is never resolved. Increment the term at the "
                "start of every election.",
                "ignores_later_terms": "Your node received a message with a higher term but did not become a follower "
                "in that term. A higher term means that a newer election has begun and that another leader may exist. "
                "Check the term of every request and response first. If it is higher, adopt it, clear the vote and "
                "become a follower.",
                "any_message_calms_it": "Your node reset its election timer for a candidate that it rejected. A "
                "candidate that cannot win can then keep the eligible nodes from ever starting an election. Reset the "
                "timer only when you grant a vote; the supplied code resets it for messages from the leader.",
            },
            stages={
                "Vote once per term": StagePlan(
                    "basics",
                    [
                        "the example: n1 receives three vote requests",
                        "two candidates request a vote in the same term",
                        "a candidate repeats its RequestVote",
                        "a node that has voted receives a RequestVote for the next term",
                        "a second candidate requests a vote after the winner's first heartbeat",
                    ],
                    requirements=[1, 3, 4],
                    question='In the Example\'s last row, `observe_term` receives term 3 while `voted_for` is `"n2"`. '
                    "What should `voted_for` be when it returns? How can `on_request_vote` then tell this row from the "
                    "second?",
                    passage="Leader election",
                    hint="In `observe_term`, a higher term makes the server a follower, which adopts that term with "
                    "no vote through `set_term_and_vote`. In `on_request_vote`, grant and record the vote if "
                    "`voted_for` is None or the sender, and respond in either case.",
                ),
                "Deny outdated candidates": StagePlan(
                    "idea",
                    ["a RequestVote arrives with a stale term", "a candidate's log is not up to date"],
                    requirements=[3],
                    question="Your server is in term 3 and has not voted. What does it answer to a delayed "
                    "`RequestVote` from term 2? For a request from term 3, which of your lines would notice that the "
                    "candidate's log is behind?",
                    passage="Leader election",
                    hint="Add two conditions to the vote: the request's term equals `current_term`, and "
                    "`is_up_to_date` returns True.",
                ),
                "Start an election": StagePlan(
                    "idea",
                    [
                        "a candidate receives a rival's RequestVote",
                        "a node crashes after voting",
                        "an election times out without a winner",
                    ],
                    requirements=[2, 5],
                    question="In the table “One election”, n2 times out in term 1. Which three values change in its "
                    "column? If n2 then restarts and n3 requests its vote in term 2, which of them must it still know?",
                    passage="Leader election",
                    hint="In `start_election`, set the role to candidate. Then move to the next term and vote for "
                    "`ctx.me` with `set_term_and_vote`, which saves both.",
                ),
                "Count the votes": StagePlan(
                    "idea",
                    [
                        "three healthy nodes elect a leader",
                        "a candidate has two votes in a cluster of four or five",
                        "all other nodes deny their vote",
                        "a candidate has three votes in a cluster of five",
                        "the network duplicates a vote",
                        "a candidate has received a vote for an earlier term",
                        "a candidate receives a response with a higher term",
                        "a leader receives a message with a higher term",
                        "one of five nodes is down and another is partitioned",
                        "a node is compared with the rules of voting during a random conversation",
                    ],
                    requirements=[7],
                    question="n1 campaigns for term 2 in a cluster of five. It receives n2's vote twice, a denial from "
                    "n3, and n4's vote for term 1. Which servers support n1 now, and what must it remember between "
                    "responses to know that?",
                    passage="Leader election",
                    hint="Start each election with a set that holds only `ctx.me`. Add each server that grants its "
                    "vote in the current term, and call `become_leader` when the set holds more than half of the "
                    "cluster.",
                    weight=2,
                ),
                "Handle timers and restarts": StagePlan(
                    "hardening",
                    [
                        "granting a vote resets the election timer",
                        "an unelectable candidate keeps requesting votes",
                        "random crashes, partitions and message loss",
                        "a node is compared with the rules during a random conversation",
                        "a cluster suffers a random mix of faults, and only a majority recovers",
                    ],
                    requirements=[6, 8],
                    question="A follower grants n2 its vote 1 ms before its own election timer expires: what does your "
                    "follower do next? A candidate of term 2 restarts as a follower: which of your tests stops a late "
                    "vote for term 2?",
                    passage="Leader election",
                    hint="Call `reset_election_timer` only where you grant a vote. Count a response only while the "
                    "role is candidate.",
                ),
            },
        ),
        Exercise(
            id="10.2",
            title="Log replication and commit",
            points=5,
            takes=("Replication",),
            checked_by="labsupport.lessons.l10_raft.checks.replication:ReplicationCheck",
            requirements=(
                Requirement(
                    1,
                    "`is_up_to_date` returns True exactly when the candidate's log is at least as up to date as this "
                    "server's whole log, including its uncommitted entries.",
                    ["longer_is_newer", "only_terms_count"],
                    known_as=["vote", "one vote"],
                ),
                Requirement(
                    2,
                    "`handle_append_entries` returns `None` if a request or heartbeat fails the consistency check.",
                    ["does_not_look_back", "trusts_heartbeats"],
                    known_as=["consistency check"],
                ),
                Requirement(3, "`handle_append_entries` appends the entries that the follower lacks."),
                Requirement(
                    3,
                    "If an existing entry conflicts with a new one, the follower first discards that entry and all "
                    "later ones. It never discards entries without a conflict.",
                    ["keeps_the_tail", "cuts_always"],
                    known_as=["log"],
                    stage=2,
                ),
                Requirement(
                    4,
                    "`handle_append_entries` returns the highest index that this request proves to match the leader's "
                    "log.",
                    ["claims_its_own"],
                    known_as=["match index"],
                ),
                Requirement(
                    5,
                    "The follower raises `commit_index` to `leader_commit`, but not beyond the index that it returns.",
                    ["commits_unseen"],
                    known_as=["append_entries", "request_vote_response"],
                ),
                Requirement(
                    6,
                    "`advance_commit_index` raises `commit_index` as far as Raft's commit rule allows, so that no "
                    "later leader can overwrite a committed entry. The leader counts toward the majority, and the "
                    "cluster has three to five servers.",
                    ["counts_old_entries", "counts_what_it_sent", "two_copies_are_enough"],
                ),
                Requirement(7, "`commit_index` never decreases."),
            ),
            misconceptions={
                "longer_is_newer": "Your node voted for a candidate whose log is longer but ends in an earlier term. "
                "A partitioned leader can append many entries that never commit, while it misses the committed "
                "entries of later terms. Compare the terms of the last entries first, and compare their indexes only "
                "if the terms are equal.",
                "only_terms_count": "Your node voted for a candidate whose log ends in the same term as its own but "
                "is shorter. The entries that the candidate lacks may be committed. If the last terms are equal, "
                "require the candidate's last index to be at least as high as yours.",
                "does_not_look_back": "Your follower accepted entries although its log does not contain the entry "
                "that precedes them. Its log can then have a gap or an entry that the leader does not have, which "
                "breaks the Log Matching property. Return None unless your entry at `prev_log_index` exists and has "
                "the term `prev_log_term`.",
                "trusts_heartbeats": "Your follower accepted a heartbeat that fails the consistency check. The leader "
                "then believes that the logs match, and the follower may commit entries that the leader does not "
                "have. Run the consistency check for every request, even if `entries` is empty.",
                "claims_its_own": "Your follower reported a match index beyond the entries that the request verified. "
                "Later entries may come from an old leader, so the current leader could commit without a real "
                "majority. Return `prev_log_index` plus the number of entries in the request.",
                "commits_unseen": "Your follower advanced its commit index beyond the entries that the request "
                "verified. `leader_commit` refers to the leader's log, and the follower's entries at the same indexes "
                "may be different. Never advance `commit_index` past the highest index that this request proves to "
                "match.",
                "keeps_the_tail": "Your follower replaced a conflicting entry but kept the entries after it. Those "
                "entries belong to the old leader's log and cannot follow the new leader's entry. At the first "
                "conflict, discard that entry and every later one.",
                "cuts_always": "Your follower truncated its log although nothing conflicted. A delayed AppendEntries "
                "can then erase entries that the leader has already counted as replicated. Truncate only from the "
                "first index where the terms differ.",
                "counts_old_entries": "Your leader committed an entry from an earlier term because a majority stores "
                "it. As figure 8 shows, a node whose last entry has a later term can still win an election and "
                "overwrite that entry. Advance `commit_index` only to an entry from the current term, which commits "
                "the earlier entries too.",
                "counts_what_it_sent": "Your leader committed an entry that no follower had acknowledged. Its "
                "requests may have been lost, so the entry may exist only on the leader. Count replicas with "
                "`match_index`; `next_index` only records what has been sent.",
                "two_copies_are_enough": "Your leader committed an entry that only two of four or five nodes store. "
                "That is not a majority, so the entry is not guaranteed to be in the next leader's log. Require more "
                "than half of the cluster, and count the leader's own log as one replica.",
            },
            stages={
                "Store entries": StagePlan(
                    "basics",
                    [
                        "the example: an empty follower receives two entries",
                        "a follower receives two entries and then the commit index",
                        "a request repeats one entry and adds another",
                    ],
                    requirements=[3, 4, 5],
                    question="A request has `prev_log_index=5`, two entries and `leader_commit=9`. At which indexes do "
                    "those entries belong? How much of the leader's log can the follower then be sure to have?",
                    passage="Log replication",
                    hint="Put the request's entries after `prev_log_index` with `replace_entries_after`. The logs "
                    "then match up to `prev_log_index` plus the number of entries. Return that index, and set "
                    "`commit_index` to the smaller of it and `leader_commit`.",
                ),
                "Repair the log": StagePlan(
                    "idea",
                    [
                        "AppendEntries fails the consistency check",
                        "a heartbeat fails the consistency check",
                        "the follower's log extends beyond the request",
                        "a new leader's entry conflicts with the follower's log",
                        "a delayed AppendEntries arrives after newer ones",
                    ],
                    requirements=[2, 3, 7],
                    question="A follower's log has the terms `[1, 2]`: how can it tell that `prev_log_index=2, "
                    "prev_log_term=3` does not fit? Later, it has committed `[1, 3, 3]`, and an old request arrives "
                    "with only entry 2 and `leader_commit=1`. What does your code do to entry 3, and to "
                    "`commit_index`?",
                    passage="Why comparing one entry is enough",
                    hint="Reject the request unless your entry at `prev_log_index` has the term `prev_log_term`. "
                    "Find the first new entry whose term differs from yours at the same index, and replace the "
                    "log only from there. Keep the old `commit_index` if it is higher.",
                ),
                "Restrict elections": StagePlan(
                    "idea",
                    [
                        "a candidate's log is longer but ends in an earlier term",
                        "a candidate's log ends in the same term but is shorter",
                        "a candidate lacks an entry that the voter does not know to be committed",
                        "a candidate's log is at least as up to date as the voter's",
                    ],
                    requirements=[1],
                    question="Your log has the terms `[1, 3]`, and three candidates have `[1, 2, 2]`, `[1, 3]` and "
                    "`[1, 3, 3]`. Which `last_log_term` and `last_log_index` does each send? Which of the two fields "
                    "decides in each case?",
                    passage="The election restriction",
                    hint="Compare the terms of the two last entries. Their indexes decide only if the terms are "
                    "equal. Return True also if both are equal.",
                ),
                "Commit entries": StagePlan(
                    "idea",
                    [
                        "a majority stores an entry from an earlier term (figure 8)",
                        "no follower acknowledges the leader's entry",
                        "two of four or five nodes store an entry",
                        "a majority stores three of the leader's four entries",
                        "clients send requests during crashes, partitions, message loss and duplication",
                        "a node is compared with the rules during a random conversation",
                        "a cluster suffers a random mix of faults, and only a majority recovers",
                    ],
                    requirements=[6],
                    question="Which is the highest entry that a majority stores if `indexes` is `[7, 5, 4, 2]`? In the "
                    "run of `Hasty`, the leader of term 4 had entry A on a majority, and A was still lost. What about "
                    "A could have warned that leader?",
                    passage="The commit rule",
                    hint="In the sorted list, a majority stores the index at position `len(indexes) // 2`, such as "
                    "the third highest of five. Commit that index only if it is above `commit_index` and its entry is "
                    "from the current term.",
                    weight=4,
                ),
            },
        ),
        Exercise(
            id="10.3",
            title="Persistence",
            points=2,
            takes=("Persistence",),
            checked_by="labsupport.lessons.l10_raft.checks.persistence:PersistenceCheck",
            requirements=(
                Requirement(
                    1,
                    "`load_state` restores the term and the vote, which are 0 and `None` on the first start. Loading "
                    "must not overwrite the saved state.",
                    ["forgets_its_term", "forgets_its_vote"],
                ),
                Requirement(
                    1,
                    "Besides the term and the vote, `load_state` restores the log, which is empty on the first start.",
                    ["forgets_its_log"],
                    known_as=["whole state"],
                    stage=2,
                ),
                Requirement(
                    2,
                    "`set_term_and_vote` updates both attributes and saves them atomically before it returns, under "
                    "any keys except `log` and `snapshot`.",
                    ["saves_one_by_one"],
                    known_as=["term", "vote", "one vote", "response", "new term"],
                ),
                Requirement(
                    3,
                    "`replace_entries_after` updates the log and saves it before it returns, even if the log only "
                    "becomes shorter.",
                    known_as=["log"],
                ),
                Requirement(4, "The list of entries is saved under the key `log`."),
            ),
            misconceptions={
                "forgets_its_term": "Your node restarted with a lower term than it had before the crash. It then "
                "accepts requests from a deposed leader, which can overwrite committed entries. Save the term every "
                "time it changes, and load it at startup without overwriting the saved value.",
                "forgets_its_vote": "Your node forgot its vote in a crash and voted again in the same term. Two "
                "candidates can then both collect a majority. Save the vote every time it changes, even if the term "
                "stays the same, and load it at startup.",
                "forgets_its_log": "Your node acknowledged entries that do not survive a crash. The leader counts "
                "that node toward the majority, so a committed entry can be lost. Save the whole log after every "
                "change, on leaders and followers alike, and load it at startup.",
                "saves_too_late": "Your node acknowledged entries or granted a vote before it saved the change. If it "
                "crashes in between, the leader relies on a replica that no longer exists, or the node votes twice. "
                "Finish saving before your method returns, because the supplied code responds immediately afterward.",
                "saves_one_by_one": "Your node saved its term and its vote in separate writes. A crash between the "
                "two leaves a term on disk together with the vote of a different term. Pass both values to a single "
                "`ctx.save` call, which is atomic.",
            },
            stages={
                "Keep the vote": StagePlan(
                    "idea",
                    [
                        "a node starts with an empty disk",
                        "a deposed leader contacts a restarted node",
                        "a node restarts after voting",
                        "a node crashes while saving its term and vote",
                        "a node crashes immediately before or after saving its vote",
                    ],
                    requirements=[1, 2],
                    question='Start from `Forgetful`, and call `set_term_and_vote(5, "n2", ctx)`. Where could '
                    "`load_state` find those values after a crash? What would it find if the crash came between saving "
                    'the 5 and saving `"n2"`?',
                    passage="Persistent state",
                    hint="Set both attributes, and save them with a single call of `ctx.save`. In `load_state`, load "
                    "them with the defaults 0 and None.",
                ),
                "Keep the log": StagePlan(
                    "idea",
                    [
                        "a follower stores and applies two entries",
                        "a node restarts after truncating its log",
                        "a node restarts after acknowledging entries",
                        "an entry is replaced in a log that starts after a snapshot",
                        "a leader appends a client's write",
                        "a node crashes immediately before or after saving its log",
                        "clients send requests while nodes crash often",
                        "a node is compared with the rules during a random conversation",
                        "a cluster suffers a random mix of faults, and only a majority recovers",
                    ],
                    requirements=[1, 3, 4],
                    question="Compare `Forgetful.replace_entries_after` with your `set_term_and_vote`: which step does "
                    "it lack? A `Log` cannot be saved as it is, so what will `load_state` get back from the disk, and "
                    "what does `self.log` have to be?",
                    passage="Persistent state",
                    hint="Change the log with `self.log.replace_after`, and then save `list(self.log)` under the key "
                    "`log`. In `load_state`, load that list, which is empty by default, and turn it back into a `Log`.",
                ),
            },
        ),
        Exercise(
            id="10.4",
            title="Snapshots",
            points=4,
            takes=("Snapshots",),
            checked_by="labsupport.lessons.l10_raft.checks.snapshots:SnapshotCheck",
            requirements=(
                Requirement(
                    1,
                    "`take_snapshot` removes the applied entries from the log, in memory and under the key `log` on "
                    "disk. At most 20 applied entries may remain, and every entry after `last_applied` must remain.",
                    ["never_cuts", "cuts_too_much"],
                ),
                Requirement(
                    2,
                    "A snapshot and the log that follows it are saved so that they still fit together after a crash "
                    "at any point.",
                    ["saves_one_by_one"],
                    known_as=["crash at a save"],
                ),
                Requirement(
                    3,
                    "`load_snapshot` restores `self.state`, and rebuilds `self.log` with the snapshot's last index "
                    "and term. It sets `self.last_applied` and `self.commit_index` to the snapshot's last index. It "
                    "also works if no snapshot has been saved yet.",
                    ["forgets_the_state"],
                    known_as=["restart", "commit index"],
                ),
                Requirement(
                    4,
                    "`handle_install_snapshot` ignores a snapshot that is not ahead of `self.last_applied`.",
                    ["goes_back"],
                    known_as=["old snapshot"],
                ),
                Requirement(
                    5,
                    "`handle_install_snapshot` sets `self.state`, `self.log`, `self.last_applied` and "
                    "`self.commit_index` from the received snapshot. It keeps the later entries if the log contains "
                    "the snapshot's last entry, and discards them if it does not.",
                    known_as=["install_snapshot"],
                ),
                Requirement(
                    5,
                    "It keeps the later entries if the log contains the snapshot's last entry, and discards them if "
                    "it does not.",
                    ["drops_what_it_has", "keeps_what_does_not_follow"],
                ),
                Requirement(
                    5,
                    "`handle_install_snapshot` sets `self.state`, `self.log`, `self.last_applied` and "
                    "`self.commit_index` from the received snapshot.",
                    known_as=["four attributes"],
                ),
                Requirement(
                    6,
                    "An installed snapshot and the remaining log are saved before the method returns.",
                    ["snapshot_in_memory"],
                    known_as=["restart after install"],
                ),
            ),
            misconceptions={
                "never_cuts": "Your node left the applied entries in the log on its disk. The log then grows without "
                "bound, and the snapshot saves no space. Remove the entries that the snapshot covers, and save the "
                "shortened log under the key `log`.",
                "forgets_the_last_term": "Your node lost the index or the term of the snapshot's last entry. The "
                "consistency check for the next entry needs both, so the node rejects valid requests. Store "
                "`last_included_index` and `last_included_term` with the snapshot and pass them to `Log`. Use that "
                "entry's own term, which can be lower than the current term.",
                "cuts_too_much": "Your node discarded entries that its snapshot does not cover. It had already "
                "acknowledged them, and the leader counts on them. Keep every entry after `last_applied`.",
                "forgets_the_state": "Your node restarted without the state from its snapshot. The entries that "
                "produced that state are gone, so the node cannot rebuild it. Save `state` as part of the snapshot, "
                "and restore it in `load_snapshot`.",
                "saves_one_by_one": "Your node saved the snapshot and the shortened log in separate writes. After a "
                "crash between the two, the log no longer starts where the snapshot ends. Pass both to a single "
                "`ctx.save` call, which is atomic.",
                "snapshot_in_memory": "Your node acknowledged the leader's snapshot but could not recover it after a "
                "crash. The leader counts this node as a replica of every entry in that snapshot. Save the snapshot "
                "and the remaining log before `handle_install_snapshot` returns.",
                "goes_back": "Your node installed a snapshot that is older than its own state. InstallSnapshot can be "
                "delayed like any other message, and installing it undoes applied entries. Ignore a snapshot unless "
                "its `last_included_index` is greater than `last_applied`.",
                "drops_what_it_has": "Your node discarded its whole log although the log agrees with the snapshot. It "
                "had already acknowledged the later entries, and the leader counts on them. If your log has an entry "
                "with the snapshot's last index and term, keep the entries after it.",
                "keeps_what_does_not_follow": "Your node kept entries although its log conflicts with the snapshot. "
                "Its entry at `last_included_index` has a different term, so the entries after it belong to a history "
                "that was overwritten. In that case, discard the whole log.",
            },
            stages={
                "Compact the log": StagePlan(
                    "basics",
                    [
                        "a node applies 30 entries",
                        "the consistency check refers to the snapshot's last entry",
                        "a node takes a snapshot while some entries are uncommitted",
                    ],
                    requirements=[1],
                    question="The lesson builds `compacted_log` from three arguments. What would they be for the "
                    "Example's server, which has applied 25 of its 30 entries? Where can `take_snapshot` look up each "
                    "of them?",
                    passage="Snapshots and log compaction",
                    hint="Build a new `Log` from the entries after `last_applied`, that index and its entry's term. "
                    "Save the list of its entries under the key `log`.",
                ),
                "Restart": StagePlan(
                    "idea",
                    [
                        "a node restarts from its snapshot",
                        "a node restarts with uncommitted entries after its snapshot",
                    ],
                    requirements=[3],
                    question="The Example's server restarts with entries 26 to 30 on its disk. Which indexes does it "
                    "give them, and what has become of the first 25 commands?",
                    passage="Snapshots and log compaction",
                    hint="In `take_snapshot`, also save the index, the term and the state. Load them in "
                    "`load_snapshot`, with 0, 0 and an empty dictionary as the defaults. Rebuild the `Log` with that "
                    "index and term, and set `last_applied` and `commit_index` to the index.",
                ),
                "Install a snapshot": StagePlan(
                    "idea",
                    [
                        "a lagging follower receives InstallSnapshot",
                        "InstallSnapshot covers only a prefix of the follower's log",
                        "a node crashes immediately before or after saving a snapshot that extends its log",
                        "a snapshot ends at an index where the node has an entry of an earlier or a later term",
                        "a node becomes leader right after it has installed or loaded a snapshot",
                    ],
                    requirements=[5, 6],
                    question="A snapshot ends at index 5 in term 2. One follower's log has the terms `[1, 1, 2, 2, 2, "
                    "2]`, and another's `[1, 1, 1, 1, 1, 1]`. Which may keep its entry 6, and what single lookup tells "
                    "the two apart?",
                    passage="Snapshots and log compaction",
                    hint="Keep the entries after `index` only if your entry there has the snapshot's term. Set "
                    "`state`, `log`, `last_applied` and `commit_index` from the snapshot, and then save as "
                    "`take_snapshot` does.",
                ),
                "Survive crashes and delays": StagePlan(
                    "idea",
                    [
                        "a delayed InstallSnapshot is older than the node's state",
                        "a node crashes while saving its own snapshot or the leader's",
                        "a follower catches up after a long partition while nodes crash",
                        "a delayed InstallSnapshot is newer than the node's snapshot but older than its state",
                        "a node is compared with the rules during a random conversation",
                        "a cluster suffers a random mix of faults, and only a majority recovers",
                    ],
                    requirements=[2, 4],
                    question="Your server has applied 40 entries when a delayed snapshot for index 25 arrives: what "
                    "happens to commands 26 to 40? If you save in two calls and crash between them, which index does "
                    "the first saved entry get after the restart?",
                    passage="Snapshots and log compaction",
                    hint="Return at once if `index` is at most `last_applied`. Always save the snapshot and the log "
                    "with a single call of `ctx.save`.",
                ),
            },
        ),
        Exercise(
            id="10.5",
            title="Linearizable reads and writes",
            points=3,
            takes=("Clients",),
            checked_by="labsupport.lessons.l10_raft.checks.clients:ClientCheck",
            requirements=(
                Requirement(
                    1,
                    "A client receives the result of its command only after that command's entry has been committed "
                    "and applied. Each request gets at most one reply.",
                    ["answers_too_early"],
                    known_as=["given messages"],
                    stage=2,
                ),
                Requirement(1, "Every command, including a read, gets a log entry.", known_as=["entry"]),
                Requirement(
                    2,
                    "A read reflects every write that was acknowledged before the read began, including writes that "
                    "an earlier leader acknowledged.",
                    ["reads_too_early"],
                ),
                Requirement(
                    3,
                    "A leader that cannot reach a majority returns no results, even for reads and for commands that "
                    "would change nothing.",
                    ["believes_it_leads"],
                ),
                Requirement(
                    4,
                    "Each request is appended at most once, and only by the leader. Each entry is applied only once.",
                    ["does_it_twice"],
                    known_as=["log", "state"],
                ),
                Requirement(
                    5,
                    "If another leader's entry replaces the entry of a pending request, the client does not receive "
                    "that other entry's result. Such a request needs no reply.",
                    ["answers_for_another"],
                ),
                Requirement(
                    6,
                    "A client does not receive an error for a command that may still commit.",
                    ["refuses_what_may_happen"],
                ),
                Requirement(
                    7,
                    "While the leader can reach a majority, every request is answered within one second.",
                    ["one_client_only"],
                    known_as=["progress"],
                ),
            ),
            misconceptions={
                "answers_too_early": "Your leader acknowledged a write before it was committed. If the leader crashes "
                "now, the write is lost although the client was told that it succeeded. Reply only when "
                "`handle_applied_entry` reports that the write's entry has been applied.",
                "one_client_only": "Your leader did not answer all concurrent requests within a second. This happens "
                "if it remembers only one pending request, or if it processes the requests one after another. Propose "
                "each request at once, and track every pending request by its log index.",
                "does_it_twice": "Your leader appended the same request to its log more than once. Each of these "
                "entries can commit, so the command can be applied several times. Propose each request once; the "
                "supplied code retries the replication.",
                "refuses_what_may_happen": "Your leader returned a definite error for a write that is still in its "
                "log. The error tells the client that the write had no effect, but the entry can still commit. While "
                "the outcome is unknown, do not reply, and let the client time out.",
                "believes_it_leads": "Your leader answered a request from its local state without contacting a "
                "majority. A partitioned leader does not know whether it has been replaced, so its state may be "
                "stale. Send every request through the log, including reads and commands that seem to change nothing.",
                "reads_too_early": "Your new leader answered a read before it had applied the entries of earlier "
                "terms. The previous leader may have acknowledged those writes, so the read is stale. Append the read "
                "to the log, and reply when its entry is applied.",
                "answers_for_another": "Your node answered a request when a different entry was applied at the same "
                "index. A new leader had overwritten the client's entry, so the request never took effect. Remember "
                "the term in which you proposed each entry, and reply only if the applied entry has that term.",
            },
            stages={
                "Append the command": StagePlan(
                    "basics",
                    ["the example: the leader appends Ann's write"],
                    requirements=[1],
                    question='Ann\'s `["write", "x", 1]` has just reached the leader. Two of the given methods take '
                    "a command. After which of them could the write survive this leader's crash?",
                    passage="Client requests and linearizable reads",
                    hint="Pass the command to `self.propose`, and do not reply yet.",
                ),
                "Reply after the commit": StagePlan(
                    "idea",
                    [
                        "clients write, read and compare-and-set",
                        "messages between nodes take about 40 ms",
                        "32 clients send requests concurrently",
                        "no follower acknowledges a write",
                        "a partitioned leader receives a request",
                        "a new leader receives a read before it has committed an entry",
                    ],
                    requirements=[1, 2, 3, 4, 6, 7],
                    question="`handle_applied_entry` receives index 1 and its result, but replying takes Ann's "
                    "request. How did `SlowServer` get a request from one handler to another? Which value do both of "
                    "your handlers know that tells Ann's request from Bob's?",
                    passage="Replying later",
                    hint="Store the request in `self.waiting` under the index that `propose` returns. When an entry is "
                    "applied and a request waits under its index, remove that request and reply to it.",
                ),
                "Survive a leader change": StagePlan(
                    "idea",
                    [
                        "a deposed leader receives two reads before it learns of the new term",
                        "a leader is deposed right after it receives a write",
                        "a new leader overwrites the entry of a pending write",
                        "a new leader overwrites the entry of a pending read or compare-and-set",
                        "clients send requests during crashes, partitions and message loss",
                        "a node is compared with the rules during a random conversation",
                        "a cluster suffers a random mix of faults, and only a majority recovers",
                    ],
                    requirements=[5],
                    question="Bob waits for index 2, and another leader's entry is applied there. Which argument of "
                    "`handle_applied_entry` could reveal that the entry is not Bob's? What would you compare it with, "
                    "now that `self.current_term` has moved on?",
                    passage="Client requests and linearizable reads",
                    hint="Store the current term together with each request, and reply only if the applied entry has "
                    "that term.",
                ),
            },
        ),
    ),
)
