from labsupport import Error, Node, message
from labsupport.lessons.l17_raft_project.contract import (
    AddServer,
    AppendEntries,
    AppendEntriesResponse,
    ClientRequest,
    ClientResponse,
    InstallSnapshot,
    KeyValueStore,
    MembershipChanged,
    NotLeader,
    RemoveServer,
    RequestVote,
    RequestVoteResponse,
    as_client_request,
    not_leader_response,
    result_response,
)


class RaftNode(Node):
    """One server of a Raft group. Subclasses override the three settings."""

    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    ### BEGIN SOLUTION
    #: def on_start(self, ctx):
    #:     raise NotImplementedError("start with milestone 17.1")
    #:
    #: def on_client_request(self, message, sender, ctx):
    #:     raise NotImplementedError("handle client requests in milestone 17.2")
    #:
    #: def on_add_server(self, message, sender, ctx):
    #:     raise NotImplementedError("handle membership changes in milestone 17.6")
    HEARTBEAT_INTERVAL_S = 0.05
    MIN_ELECTION_TIMEOUT_S = 0.15
    MAX_ENTRIES_PER_MESSAGE = 32

    def on_start(self, ctx):
        self.ctx = ctx
        self.role = "follower"
        self.leader = None
        self.heard_leader_at = None
        self.machine = self.state_machine()
        # This maps the position of an entry to the request that waits for it.
        self.waiting = {}
        self.load()
        self.restore_snapshot()
        self.reset_election_timer()

    def on_timer(self, name, ctx):
        if name == "election":
            self.reset_election_timer()
            if self.role != "leader" and self.may_campaign():
                self.campaign()
        elif self.role == "leader":
            self.broadcast()

    # Persistent state

    def load(self):
        empty_snapshot = {
            "index": 0,
            "term": 0,
            "machine": self.machine.snapshot(),
            "sessions": {},
            "members": sorted(self.initial_members or [self.ctx.me, *self.ctx.peers]),
        }
        self.term = self.ctx.load("term", 0)
        self.voted_for = self.ctx.load("voted_for")
        self.snapshot = self.ctx.load("snapshot", empty_snapshot)
        self.log = self.ctx.load("log", [])

    def save_term_and_vote(self):
        self.ctx.save(term=self.term, voted_for=self.voted_for)

    def save_log(self):
        self.ctx.save(log=self.log)

    def save_snapshot(self):
        # The snapshot determines the index of the log's first entry, so both change atomically.
        self.ctx.save(snapshot=self.snapshot, log=self.log)

    # The log, which holds the entries after the snapshot

    def last_index(self):
        return self.snapshot["index"] + len(self.log)

    def entries_after(self, index):
        return self.log[index - self.snapshot["index"] :]

    def entry_at(self, index):
        return self.log[index - self.snapshot["index"] - 1]

    def term_at(self, index):
        """Return the term of an entry, or None if it is compacted or does not exist."""
        if index == self.snapshot["index"]:
            return self.snapshot["term"]
        if self.snapshot["index"] < index <= self.last_index():
            return self.entry_at(index)["term"]
        return None

    def last_position(self):
        return (self.term_at(self.last_index()), self.last_index())

    def truncate_from(self, index):
        del self.log[index - self.snapshot["index"] - 1 :]

    # Configurations

    def configuration_at(self, last_index):
        """Return the index and the members of the latest configuration up to `last_index`."""
        for index in range(last_index, self.snapshot["index"], -1):
            if "members" in self.entry_at(index):
                return index, self.entry_at(index)["members"]
        return self.snapshot["index"], self.snapshot["members"]

    def members(self):
        _, members = self.configuration_at(self.last_index())
        return members

    def committed_members(self):
        _, members = self.configuration_at(self.commit_index)
        return members

    def peers(self):
        return [member for member in self.members() if member != self.ctx.me]

    def is_majority(self, servers):
        members = self.members()
        return 2 * len(set(servers) & set(members)) > len(members)

    # Elections

    def reset_election_timer(self):
        factor = self.ctx.random.uniform(1, 2)
        self.ctx.set_timer("election", factor * self.MIN_ELECTION_TIMEOUT_S)

    def observe_term(self, term):
        if term > self.term:
            self.term = term
            self.voted_for = None
            self.role = "follower"
            self.leader = None
            self.save_term_and_vote()

    def may_campaign(self):
        # Until its removal is committed, a server may be the only one that can win.
        return self.ctx.me in self.members() or self.ctx.me in self.committed_members()

    def campaign(self):
        self.term += 1
        self.voted_for = self.ctx.me
        self.role = "candidate"
        self.leader = None
        self.votes = set()
        self.save_term_and_vote()
        last_term, last_index = self.last_position()
        request = RequestVote(self.term, last_log_term=last_term, last_log_index=last_index)
        for peer in self.peers():
            self.ctx.send(peer, request)
        self.count_vote(self.ctx.me)

    def has_live_leader(self):
        if self.role == "leader":
            return True
        if self.heard_leader_at is None:
            return False
        return self.ctx.now() - self.heard_leader_at < self.MIN_ELECTION_TIMEOUT_S

    def is_up_to_date(self, request):
        return (request.last_log_term, request.last_log_index) >= self.last_position()

    def on_request_vote(self, message, sender, ctx):
        if self.has_live_leader():
            return
        self.observe_term(message.term)
        is_free = message.term == self.term and self.voted_for in (None, sender)
        is_granted = is_free and self.is_up_to_date(message)
        if is_granted:
            self.record_vote(sender)
            self.reset_election_timer()
        ctx.send(sender, RequestVoteResponse(self.term, vote_granted=is_granted))

    def record_vote(self, candidate):
        self.voted_for = candidate
        self.save_term_and_vote()

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term)
        if self.role == "candidate" and message.term == self.term and message.vote_granted:
            self.count_vote(sender)

    def count_vote(self, voter):
        self.votes.add(voter)
        if self.is_majority(self.votes):
            self.become_leader()

    def become_leader(self):
        self.role = "leader"
        self.leader = self.ctx.me
        self.next_index = {}
        self.match_index = {}
        self.ctx.note("leader", term=self.term)
        self.begin_term()

    def begin_term(self):
        # Committing this no-op entry also commits the entries of earlier terms.
        self.propose({})

    # Replication: the leader

    def propose(self, content, request=None):
        self.log.append({"term": self.term, **content})
        self.save_log()
        if request is not None:
            self.waiting[self.last_position()] = request
        self.broadcast()
        self.advance_commit_index()

    def broadcast(self):
        for peer in self.peers():
            self.replicate(peer)
        self.ctx.set_timer("heartbeat", self.HEARTBEAT_INTERVAL_S)

    def replicate(self, peer):
        previous = self.next_index.setdefault(peer, max(self.last_index(), 1)) - 1
        if previous < self.snapshot["index"]:
            self.send_snapshot(peer)
            return
        request = AppendEntries(
            self.term,
            prev_log_index=previous,
            prev_log_term=self.term_at(previous),
            entries=self.entries_after(previous)[: self.MAX_ENTRIES_PER_MESSAGE],
            leader_commit=self.commit_index,
        )
        self.ctx.send(peer, request)

    def on_append_entries_response(self, message, sender, ctx):
        self.observe_term(message.term)
        if self.role == "leader" and message.term == self.term and sender in self.next_index:
            self.record_response(message, sender)

    def record_response(self, response, follower):
        match_index = self.match_index.get(follower, 0)
        # Only a response with news causes another request, or duplicates would multiply.
        if response.success and response.match_index > match_index:
            self.match_index[follower] = response.match_index
            self.next_index[follower] = response.match_index + 1
            if response.match_index - match_index >= self.MAX_ENTRIES_PER_MESSAGE:
                self.replicate(follower)
            self.advance_commit_index()
        elif not response.success:
            next_index = max(response.last_log_index, match_index) + 1
            if next_index < self.next_index[follower]:
                self.next_index[follower] = next_index
                self.replicate(follower)

    def is_on_majority(self, index):
        followers = [peer for peer, match in self.match_index.items() if match >= index]
        return self.is_majority([self.ctx.me, *followers])

    def may_commit(self, index):
        return self.term_at(index) == self.term and self.is_on_majority(index)

    def advance_commit_index(self):
        for index in range(self.last_index(), self.commit_index, -1):
            if self.may_commit(index):
                self.commit(index)
                break
        self.step_down_if_removed()

    # Replication: the follower

    def accept_leader(self, term, leader):
        """Return whether a request comes from the current leader, and reject it if not."""
        self.observe_term(term)
        if term < self.term:
            self.reject(leader, self.last_index())
            return False
        self.role = "follower"
        self.leader = leader
        self.heard_leader_at = self.ctx.now()
        self.reset_election_timer()
        return True

    def acknowledge(self, leader, index):
        response = AppendEntriesResponse(self.term, True, match_index=index, last_log_index=index)
        self.ctx.send(leader, response)

    def reject(self, leader, index):
        response = AppendEntriesResponse(self.term, False, match_index=None, last_log_index=index)
        self.ctx.send(leader, response)

    def on_append_entries(self, message, sender, ctx):
        if not self.accept_leader(message.term, sender):
            return
        if not self.matches(message.prev_log_index, message.prev_log_term):
            # Committed entries match the log of every leader.
            is_short = message.prev_log_index > self.last_index()
            self.reject(sender, self.last_index() if is_short else self.commit_index)
            return
        self.store(message.prev_log_index, message.entries)
        match_index = message.prev_log_index + len(message.entries)
        self.acknowledge(sender, match_index)
        self.follow_commit_index(message.leader_commit, match_index)

    def matches(self, index, term):
        return index < self.snapshot["index"] or self.term_at(index) == term

    def store(self, previous, entries):
        for offset, entry in enumerate(entries):
            index = previous + 1 + offset
            if not self.matches(index, entry["term"]):
                self.truncate_from(index)
                self.log.extend(entries[offset:])
                self.save_log()
                return

    def follow_commit_index(self, leader_commit, match_index):
        self.commit(min(leader_commit, match_index))

    # Clients and the state machine

    def on_client_request(self, message, sender, ctx):
        if self.role != "leader":
            ctx.reply(message, not_leader_response(message, self.leader))
            return
        request = as_client_request(message)
        content = {"command": request.command}
        if request.client_id is not None:
            content["session"] = [request.client_id, request.sequence]
        self.propose(content, message)

    on_read = on_write = on_cas = on_client_request

    def commit(self, last_index):
        while self.commit_index < last_index:
            self.commit_index += 1
            entry = self.entry_at(self.commit_index)
            self.apply(entry, self.take_request(entry["term"], self.commit_index))
        if self.commit_index - self.snapshot["index"] >= self.snapshot_threshold:
            self.compact()

    def take_request(self, term, index):
        return self.waiting.pop((term, index), None)

    def apply(self, entry, request):
        if "members" in entry and request is not None:
            self.ctx.reply(request, MembershipChanged(entry["members"]))
        elif "command" in entry and not self.is_superseded(entry):
            result = self.execute(entry)
            if request is not None:
                self.ctx.reply(request, result_response(request, result))

    def is_superseded(self, entry):
        client_id, sequence = entry.get("session", (None, None))
        return client_id in self.sessions and sequence < self.sessions[client_id]["sequence"]

    def execute(self, entry):
        if "session" not in entry:
            return self.machine.apply(entry["command"])
        client_id, sequence = entry["session"]
        session = self.sessions.get(client_id)
        if session is None or session["sequence"] != sequence:
            session = {"sequence": sequence, "result": self.machine.apply(entry["command"])}
            self.sessions[client_id] = session
        return session["result"]

    # Snapshots

    def make_snapshot(self):
        return {
            "index": self.commit_index,
            "term": self.term_at(self.commit_index),
            "machine": self.machine.snapshot(),
            "sessions": dict(self.sessions),
            "members": self.committed_members(),
        }

    def compact(self):
        self.replace_log_prefix(self.make_snapshot())

    def replace_log_prefix(self, snapshot):
        is_prefix = self.term_at(snapshot["index"]) == snapshot["term"]
        self.log = self.entries_after(snapshot["index"]) if is_prefix else []
        self.snapshot = snapshot
        self.save_snapshot()
        # This server can no longer learn the outcome of a request that the snapshot covers.
        self.waiting = {
            (term, index): request
            for (term, index), request in self.waiting.items()
            if index > snapshot["index"]
        }

    def restore_snapshot(self):
        self.machine.restore(self.snapshot["machine"])
        self.sessions = dict(self.snapshot["sessions"])
        self.commit_index = self.snapshot["index"]

    def send_snapshot(self, peer):
        request = InstallSnapshot(
            self.term,
            last_included_index=self.snapshot["index"],
            last_included_term=self.snapshot["term"],
            state=self.snapshot,
        )
        self.ctx.send(peer, request)

    def on_install_snapshot(self, message, sender, ctx):
        if self.accept_leader(message.term, sender):
            self.install(message.state)
            self.acknowledge(sender, message.last_included_index)

    def install(self, snapshot):
        if snapshot["index"] > self.commit_index:
            self.replace_log_prefix(snapshot)
            self.restore_snapshot()

    # Membership changes

    def has_pending_change(self):
        index, _ = self.configuration_at(self.last_index())
        return index > self.commit_index

    def has_committed_in_term(self):
        return self.term_at(self.commit_index) == self.term

    def on_add_server(self, message, sender, ctx):
        members = set(self.members()) - {message.server}
        if isinstance(message, AddServer):
            members.add(message.server)
        if self.role != "leader":
            ctx.reply(message, NotLeader(self.leader))
        elif not members or message.server not in (ctx.me, *ctx.peers):
            ctx.reply(message, Error(12, "the server is unknown, or is the last member"))
        elif self.has_pending_change() or not self.has_committed_in_term():
            ctx.reply(message, Error(11, "the leader cannot start a change yet"))
        else:
            self.propose({"members": sorted(members)}, message)

    on_remove_server = on_add_server

    def step_down_if_removed(self):
        if self.ctx.me not in self.members() and not self.has_pending_change():
            self.role = "follower"
            self.leader = None

    ### END SOLUTION
