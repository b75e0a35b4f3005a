"""Handlers, leader stickiness, reads in the log, and one save for the whole state.

Model-written from the notebook alone.
"""

from labsupport import Error, Node
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    AppendEntriesResponse,
    InstallSnapshot,
    KeyValueStore,
    MembershipChanged,
    NotLeader,
    RequestVote,
    RequestVoteResponse,
    as_client_request,
    not_leader_response,
    result_response,
)


class RaftNode(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        self.machine = self.state_machine()
        first = sorted(self.initial_members or [ctx.me, *ctx.peers])
        self.term = ctx.load("term", 0)
        self.vote = ctx.load("vote", None)
        self.log = list(ctx.load("log", []))
        self.snap = ctx.load("snap", {"index": 0, "term": 0, "members": first})
        self.role = "follower"
        self.leader = None
        self.heard_at = -10.0
        self.sessions = {}
        self.waiting = {}
        self.changes = []
        self.votes = set()
        self.next = {}
        self.match = {}
        self.commit = self.applied = 0
        if self.snap["index"]:
            self.restore()
        self.reset_election(ctx)

    def restore(self):
        self.machine.restore(self.snap["machine"])
        self.sessions = dict(self.snap["sessions"])
        self.commit = self.applied = self.snap["index"]

    def persist(self, ctx):
        ctx.save(term=self.term, vote=self.vote, log=list(self.log), snap=self.snap)

    def last(self):
        return self.snap["index"] + len(self.log)

    def entry(self, index):
        return self.log[index - self.snap["index"] - 1]

    def term_at(self, index):
        return self.snap["term"] if index == self.snap["index"] else self.entry(index)["term"]

    def config(self, upto=None):
        for index in range(self.last() if upto is None else upto, self.snap["index"], -1):
            if "members" in self.entry(index):
                return index, self.entry(index)["members"]
        return self.snap["index"], self.snap["members"]

    def members(self):
        return self.config()[1]

    def quorum(self, servers):
        return 2 * len(set(servers) & set(self.members())) > len(self.members())

    def reset_election(self, ctx):
        ctx.set_timer("election", ctx.random.uniform(0.2, 0.4))

    def see_term(self, term, ctx):
        if term > self.term:
            self.term, self.vote, self.leader = term, None, None
            self.step_down(ctx)
            self.persist(ctx)

    def step_down(self, ctx):
        if self.role == "leader":
            self.reset_election(ctx)
        self.role = "follower"
        self.changes = []

    def on_timer(self, name, ctx):
        if name == "heartbeat" and self.role == "leader":
            self.broadcast(ctx)
        elif name == "election" and self.role != "leader":
            self.reset_election(ctx)
            if ctx.me in self.members():
                self.campaign(ctx)

    def campaign(self, ctx):
        self.term += 1
        self.role, self.vote, self.leader = "candidate", ctx.me, None
        self.votes = {ctx.me}
        self.persist(ctx)  # candidacy
        for peer in self.members():
            if peer != ctx.me:
                ctx.send(peer, RequestVote(self.term, self.term_at(self.last()), self.last()))
        self.count_votes(ctx)

    def sticky(self, ctx):
        return self.role == "leader" or ctx.now() - self.heard_at < 0.2

    def up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.term_at(self.last()), self.last())

    def on_request_vote(self, message, sender, ctx):
        if self.sticky(ctx):
            return
        self.see_term(message.term, ctx)
        grant = message.term == self.term and self.vote in (None, sender) and self.up_to_date(message)
        if grant:
            self.vote = sender
            self.persist(ctx)  # vote
            self.reset_election(ctx)
        ctx.send(sender, RequestVoteResponse(self.term, grant))

    def on_request_vote_response(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.term and message.vote_granted:
            self.votes.add(sender)
            self.count_votes(ctx)

    def count_votes(self, ctx):
        if self.quorum(self.votes):
            self.role, self.leader = "leader", ctx.me
            self.next, self.match = {}, {}
            self.append({}, ctx)

    def append(self, fields, ctx):
        self.log.append({"term": self.term, **fields})
        self.persist(ctx)  # leader
        self.broadcast(ctx)
        self.advance(ctx)

    def broadcast(self, ctx):
        ctx.set_timer("heartbeat", 0.05)
        for peer in self.members():
            if peer != ctx.me:
                self.replicate(peer, ctx)

    def replicate(self, peer, ctx):
        prev = self.next.setdefault(peer, self.last()) - 1
        if prev < self.snap["index"]:
            ctx.send(peer, InstallSnapshot(self.term, self.snap["index"], self.snap["term"], self.snap))
        else:
            entries = self.log[prev - self.snap["index"] :]
            ctx.send(peer, AppendEntries(self.term, prev, self.term_at(prev), entries, self.commit))

    def respond(self, sender, match, ctx, hint=None):
        hint = self.last() if hint is None else hint
        ctx.send(sender, AppendEntriesResponse(self.term, match is not None, match, hint))

    def follow(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if message.term < self.term:
            self.respond(sender, None, ctx)
            return False
        self.role, self.leader, self.heard_at = "follower", sender, ctx.now()
        self.reset_election(ctx)
        return True

    def on_append_entries(self, message, sender, ctx):
        if not self.follow(message, sender, ctx):
            return
        prev = message.prev_log_index
        if prev > self.last() or (prev >= self.snap["index"] and self.term_at(prev) != message.prev_log_term):
            self.respond(sender, None, ctx, self.commit)
            return
        self.merge(prev, message.entries, ctx)
        match = prev + len(message.entries)
        self.commit = max(self.commit, min(message.leader_commit, match))
        self.apply(ctx)
        self.respond(sender, match, ctx)

    def merge(self, prev, entries, ctx):
        changed = False
        for index, entry in enumerate(entries, prev + 1):
            if index <= self.snap["index"]:
                continue
            if index <= self.last() and self.term_at(index) != entry["term"]:
                del self.log[index - self.snap["index"] - 1 :]
            if index > self.last():
                self.log.append(entry)
                changed = True
        if changed:
            self.persist(ctx)  # follower

    def on_install_snapshot(self, message, sender, ctx):
        if not self.follow(message, sender, ctx):
            return
        index = message.last_included_index
        if index > self.commit:
            keep = index <= self.last() and self.term_at(index) == message.last_included_term
            self.log = self.log[index - self.snap["index"] :] if keep else []
            self.snap = message.state
            self.restore()
            self.persist(ctx)  # install
        self.respond(sender, index, ctx)

    def on_append_entries_response(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if self.role != "leader" or message.term != self.term or sender not in self.next:
            return
        if message.success:
            if message.match_index > self.match.get(sender, 0):
                self.match[sender] = message.match_index
                self.next[sender] = message.match_index + 1
                self.advance(ctx)
        else:
            guess = max(message.last_log_index, self.match.get(sender, 0)) + 1
            if guess < self.next[sender]:
                self.next[sender] = guess
                self.replicate(sender, ctx)

    def advance(self, ctx):
        for index in range(self.last(), self.commit, -1):
            holders = [ctx.me, *(peer for peer, match in self.match.items() if match >= index)]
            if self.term_at(index) == self.term and self.quorum(holders):
                self.commit = index
                break
        self.apply(ctx)
        self.finish_changes(ctx)

    def finish_changes(self, ctx):
        index, members = self.config()
        if index <= self.commit:
            for request in self.changes:
                ctx.reply(request, MembershipChanged(members))
            self.changes = []
            if ctx.me not in members:
                self.leader = None
                self.step_down(ctx)

    def execute(self, entry):
        client = entry["client"]
        if client is None:
            return True, self.machine.apply(entry["command"])
        sequence, result = self.sessions.get(client, (0, None))
        if entry["sequence"] > sequence:
            result = self.machine.apply(entry["command"])
            self.sessions[client] = [entry["sequence"], result]
        return entry["sequence"] >= sequence, result

    def apply(self, ctx):
        while self.applied < self.commit:
            self.applied += 1
            entry = self.entry(self.applied)
            term, request = self.waiting.pop(self.applied, (None, None))
            if "command" in entry:
                known, result = self.execute(entry)
                if known and term == entry["term"]:
                    ctx.reply(request, result_response(request, result))
        if self.applied - self.snap["index"] >= self.snapshot_threshold:
            self.compact(ctx)

    def compact(self, ctx):
        snap = {
            "index": self.applied,
            "term": self.term_at(self.applied),
            "members": self.config(self.applied)[1],
            "machine": self.machine.snapshot(),
            "sessions": dict(self.sessions),
        }
        self.log = self.log[self.applied - self.snap["index"] :]
        self.snap = snap
        self.persist(ctx)  # compact

    def on_client_request(self, message, sender, ctx):
        if self.role != "leader":
            ctx.reply(message, not_leader_response(message, self.leader))
            return
        request = as_client_request(message)
        self.waiting[self.last() + 1] = (self.term, message)
        self.append({"command": request.command, "client": request.client_id, "sequence": request.sequence}, ctx)

    on_read = on_write = on_cas = on_client_request

    def on_add_server(self, message, sender, ctx):
        self.change(message, sorted({*self.members(), message.server}), ctx)

    def on_remove_server(self, message, sender, ctx):
        self.change(message, sorted(set(self.members()) - {message.server}), ctx)

    def change(self, message, members, ctx):
        if self.role != "leader":
            ctx.reply(message, NotLeader(self.leader))
        elif self.config()[0] > self.commit or self.term_at(self.commit) != self.term:
            ctx.reply(message, Error(11, "try again"))
        elif members == self.members():
            ctx.reply(message, MembershipChanged(members))
        else:
            self.changes.append(message)
            self.append({"members": members}, ctx)
