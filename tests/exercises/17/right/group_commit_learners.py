"""Group commit behind an outbox, pipelining, CheckQuorum, a learner phase, trailing entries and slow timers.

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


class Progress:
    def __init__(self, next_index, now):
        self.next, self.match, self.heard, self.probing = next_index, 0, now, True


class RaftNode(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        self.ctx = ctx
        self.fsm = self.state_machine()
        members = sorted(self.initial_members or [ctx.me, *ctx.peers])
        empty = {"term": 0, "vote": None, "offset": 0, "log": [{"term": 0}], "snap": {"at": 0, "members": members}}
        disk = ctx.load("disk", empty)
        self.term, self.vote, self.offset = disk["term"], disk["vote"], disk["offset"]
        self.log = list(disk["log"])  # The first element stands for the entry at self.offset.
        self.table, self.commit = {}, 0
        self.adopt(disk["snap"])
        self.durable = self.end
        self.state, self.leader, self.lease = "follower", None, -1.0
        self.dirty = self.armed = False
        self.outbox, self.pending, self.queue, self.peers = [], {}, [], {}
        self.restart_clock()

    def adopt(self, snap):
        self.snap = snap
        if snap["at"]:
            self.fsm.restore(snap["fsm"])
            self.table, self.commit = dict(snap["table"]), snap["at"]

    @property
    def end(self):
        return self.offset + len(self.log) - 1

    def at(self, index):
        return self.log[index - self.offset]

    def group(self, index=None):
        tail = self.log[self.snap["at"] - self.offset + 1 : (self.end if index is None else index) - self.offset + 1]
        return next((e["members"] for e in reversed(tail) if "members" in e), self.snap["members"])

    def median(self, value):
        values = sorted(map(value, self.group()), reverse=True)
        return values[len(values) // 2]

    def restart_clock(self):
        self.ctx.set_timer("timeout", self.ctx.random.uniform(0.6, 1.0))

    def touch(self):
        self.dirty = True
        if not self.armed:
            self.armed = True
            self.ctx.set_timer("flush", 0.004)

    def post(self, peer, body):
        if self.dirty:
            self.outbox.append((peer, body))
        else:
            self.ctx.send(peer, body)

    def flush(self):
        if self.state == "leader" and not self.outbox:
            for peer, progress in self.peers.items():  # Entries leave before the leader's own write.
                if not progress.probing and progress.next <= self.end:
                    self.ctx.send(peer, self.request_for(progress))
        self.ctx.save(
            disk={"term": self.term, "vote": self.vote, "offset": self.offset, "log": list(self.log), "snap": self.snap}
        )
        self.durable, self.dirty, self.armed = self.end, False, False
        outbox, self.outbox = self.outbox, []
        for peer, body in outbox:
            self.ctx.send(peer, body)
        if self.state == "candidate":
            self.votes.add(self.ctx.me)
            self.maybe_win()
        elif self.state == "leader":
            self.maybe_commit()

    def request_for(self, progress):
        prev = progress.next - 1
        if prev < self.offset:
            return InstallSnapshot(self.term, self.snap["at"], self.at(self.snap["at"])["term"], self.snap)
        if not progress.probing:
            progress.next = self.end + 1
        return AppendEntries(self.term, prev, self.at(prev)["term"], self.log[prev - self.offset + 1 :], self.commit)

    def demote(self, term):
        if term > self.term:
            self.term, self.vote = term, None
            self.touch()
        if self.state == "leader":
            self.restart_clock()
        for request, _, _ in self.queue:
            self.ctx.reply(request, NotLeader(None))
        self.state, self.leader, self.queue, self.peers = "follower", None, [], {}

    def on_timer(self, name, ctx):
        if name == "flush":
            self.flush()
        elif name == "beat" and self.state == "leader":
            if self.median(lambda s: ctx.now() if s == ctx.me else self.peers[s].heard) < ctx.now() - 1.0:
                self.demote(self.term)
            else:
                self.beat()
        elif name == "timeout" and self.state != "leader":
            self.restart_clock()
            if ctx.me in self.group() or ctx.me in self.group(self.commit):
                self.state, self.term, self.vote, self.votes = "candidate", self.term + 1, ctx.me, set()
                self.leader = None
                self.touch()
                for peer in self.group():
                    if peer != ctx.me:
                        self.post(peer, RequestVote(self.term, self.log[-1]["term"], self.end))

    def beat(self):
        self.ctx.set_timer("beat", 0.1)
        self.work_on_changes()
        for peer, progress in self.peers.items():
            self.post(peer, self.request_for(progress))

    def on_request_vote(self, message, sender, ctx):
        if message.term > self.term:
            if self.state == "leader" or ctx.now() < self.lease:
                return
            self.demote(message.term)
        ok = message.term == self.term and self.vote in (None, sender)
        ok = ok and (message.last_log_term, message.last_log_index) >= (self.log[-1]["term"], self.end)
        if ok:
            self.vote = sender
            self.touch()
            self.restart_clock()
        self.post(sender, RequestVoteResponse(self.term, ok))

    def on_request_vote_response(self, message, sender, ctx):
        if message.term > self.term:
            self.demote(message.term)
        elif message.term == self.term and self.state == "candidate" and message.vote_granted:
            self.votes.add(sender)
            self.maybe_win()

    def maybe_win(self):
        if self.median(lambda server: server in self.votes):
            self.state, self.leader = "leader", self.ctx.me
            self.peers = {p: Progress(self.end + 1, self.ctx.now()) for p in self.group() if p != self.ctx.me}
            self.log.append({"term": self.term})
            self.touch()
            self.beat()

    def from_leader(self, message, sender, ctx):
        if message.term < self.term:
            self.post(sender, AppendEntriesResponse(self.term, False, None, self.end))
            return
        self.demote(message.term)
        self.leader, self.lease = sender, ctx.now() + 0.6
        self.restart_clock()
        match, hint = (self.take_snapshot if isinstance(message, InstallSnapshot) else self.take_entries)(message)
        self.post(sender, AppendEntriesResponse(self.term, match is not None, match, hint))

    on_append_entries = on_install_snapshot = from_leader

    def take_entries(self, message):
        index = message.prev_log_index
        if index > self.end:
            return None, self.end
        if index > self.commit and self.at(index)["term"] != message.prev_log_term:
            bad = self.at(index)["term"]
            while index > self.commit and self.at(index)["term"] == bad:
                index -= 1
            return None, index
        for entry in message.entries:
            index += 1
            if index > self.commit and (index > self.end or self.at(index)["term"] != entry["term"]):
                self.log[index - self.offset :] = [entry]
                self.touch()
        self.commit_to(min(index, message.leader_commit))
        return index, self.end

    def take_snapshot(self, message):
        index, term = message.last_included_index, message.last_included_term
        if self.commit < index <= self.end and self.at(index)["term"] == term:
            self.commit_to(index)
        elif index > self.commit:
            self.offset, self.log = index, [{"term": term}]
            self.adopt(message.state)
            self.touch()
        return index, self.end

    def on_append_entries_response(self, message, sender, ctx):
        if message.term > self.term:
            self.demote(message.term)
        if message.term != self.term or sender not in self.peers:
            return
        progress = self.peers[sender]
        progress.heard = ctx.now()
        if message.success and message.match_index > progress.match:
            progress.match, progress.probing = message.match_index, False
            progress.next = max(progress.next, progress.match + 1)
            if progress.next <= self.end:
                self.post(sender, self.request_for(progress))
            self.maybe_commit()
        elif not message.success and max(progress.match, message.last_log_index) + 1 < progress.next:
            progress.next, progress.probing = max(progress.match, message.last_log_index) + 1, True
            self.post(sender, self.request_for(progress))

    def maybe_commit(self):
        index = self.median(lambda s: self.durable if s == self.ctx.me else self.peers[s].match)
        if index > self.commit and self.at(index)["term"] == self.term:
            self.commit_to(index)
        if self.ctx.me not in self.group(self.commit) and self.ctx.me not in self.group():
            self.demote(self.term)
        else:
            self.work_on_changes()

    def commit_to(self, index):
        while self.commit < index:
            self.commit += 1
            entry = self.at(self.commit)
            request = self.pending.pop((self.commit, entry["term"]), None)
            response = None
            if "members" in entry:
                response = MembershipChanged(entry["members"])
            elif "c" in entry:
                client, number, command = entry["c"]
                if client is None:
                    result = self.fsm.apply(command)
                else:
                    if number > self.table.get(client, [0])[0]:
                        self.table[client] = [number, self.fsm.apply(command)]
                    result = self.table[client][1]  # An outdated request gets an arbitrary answer.
                response = request and result_response(request, result)
            if request is not None:
                self.ctx.reply(request, response)
        if self.commit - self.snap["at"] >= self.snapshot_threshold:
            self.snap = {
                "at": self.commit,
                "members": self.group(self.commit),
                "fsm": self.fsm.snapshot(),
                "table": dict(self.table),
            }
            cut = max(self.offset, self.commit - self.snapshot_threshold)
            self.log = [{"term": self.at(cut)["term"]}, *self.log[cut - self.offset + 1 :]]
            self.offset = cut
            self.touch()

    def submit(self, request, **fields):
        self.log.append({"term": self.term, **fields})
        self.pending[self.end, self.term] = request
        self.touch()

    def on_client_request(self, message, sender, ctx):
        if self.state == "leader":
            request = as_client_request(message)
            self.submit(message, c=[request.client_id, request.sequence, request.command])
        else:
            ctx.reply(message, not_leader_response(message, self.leader))

    on_read = on_write = on_cas = on_client_request

    def on_add_server(self, message, sender, ctx, adding=True):
        if self.state == "leader":
            self.queue.append((message, adding, ctx.now() + 1.0))
            self.work_on_changes()
        else:
            ctx.reply(message, NotLeader(self.leader))

    def on_remove_server(self, message, sender, ctx):
        self.on_add_server(message, sender, ctx, adding=False)

    def work_on_changes(self):
        if self.at(self.commit)["term"] != self.term or self.group() != self.group(self.commit):
            return
        wanted = {*self.group(), *(request.server for request, _, _ in self.queue)}
        self.peers = {peer: progress for peer, progress in self.peers.items() if peer in wanted}
        while self.queue:
            request, adding, deadline = self.queue[0]
            if (request.server in self.group()) == adding:
                self.ctx.reply(self.queue.pop(0)[0], MembershipChanged(self.group()))
                continue
            if adding:
                learner = self.peers.setdefault(request.server, Progress(self.end + 1, self.ctx.now()))
                if learner.match < self.commit:
                    if self.ctx.now() < deadline:
                        return
                    self.ctx.reply(self.queue.pop(0)[0], Error(11, "the new server has not caught up"))
                    continue
            self.submit(self.queue.pop(0)[0], members=sorted(set(self.group()) ^ {request.server}))
            return
