"""One object per role, with pre-vote, CheckQuorum, ReadIndex, a catch-up phase and one storage key per entry."""

from labsupport import Error, Node, message
from labsupport.lessons.l17_raft_project import contract as c

TIMEOUT_S = 0.2
HEARTBEAT_S = 0.04


@message
class PreVote:
    next_term: int
    end: list
    poll: int


@message
class PreVoteResult:
    term: int
    granted: bool
    poll: int


@message
class ConfirmLeader:
    term: int
    round: int


@message
class LeaderConfirmed:
    term: int
    round: int


class Store:
    """The log and the snapshot. Every change is written through to the disk."""

    def __init__(self, ctx, first_snapshot):
        self.ctx = ctx
        self.base = ctx.load("base", first_snapshot)
        self.last = ctx.load("last", 0)
        self.entries = {index: ctx.load(f"e{index}") for index in range(self.base["index"] + 1, self.last + 1)}

    def term(self, index):
        return self.base["term"] if index == self.base["index"] else self.entries.get(index, {}).get("term")

    def end(self):
        return [self.term(self.last), self.last]

    def write(self, first, entries):
        changes = {f"e{index}": None for index in range(first, self.last + 1)}
        self.entries = {index: entry for index, entry in self.entries.items() if index < first}
        for index, entry in enumerate(entries, first):
            self.entries[index] = changes[f"e{index}"] = entry
        self.last = first + len(entries) - 1
        self.ctx.save(last=self.last, **changes)

    def rebase(self, base):
        if self.term(base["index"]) != base["term"]:
            self.last = base["index"]
        dropped = [index for index in self.entries if not base["index"] < index <= self.last]
        for index in dropped:
            del self.entries[index]
        self.base = base
        self.ctx.save(base=base, last=self.last, **{f"e{index}": None for index in dropped})

    def config(self, limit=None):
        for index in sorted(self.entries, reverse=True):
            if "members" in self.entries[index] and (limit is None or index <= limit):
                return index, self.entries[index]["members"]
        return 0, self.base["members"]


class Follower:
    def __init__(self, node, leader=None):
        self.node = node
        self.leader = leader
        self.granted = set()


class PreCandidate(Follower):
    pass


class Candidate(Follower):
    pass


class Leader:
    def __init__(self, node):
        self.node = node
        self.leader = node.ctx.me
        self.next = {}
        self.match = {}
        self.active = set()
        self.round = 0
        self.confirmed = {}
        self.reads = []
        self.joining = None

    def targets(self):
        names = {*self.node.store.config()[1], *([self.joining.server] if self.joining else [])}
        return sorted(names - {self.leader})

    def append(self, fields, request=None):
        node = self.node
        node.store.write(node.store.last + 1, [{"term": node.term, **fields}])
        if request:
            node.pending[node.store.last, node.term] = request
        self.beat()
        self.advance()

    def beat(self):
        for peer in self.targets():
            self.push(peer)
            if self.reads:
                self.node.ctx.send(peer, ConfirmLeader(self.node.term, self.round))
        self.node.ctx.set_timer("beat", HEARTBEAT_S)

    def push(self, peer):
        node, store = self.node, self.node.store
        first = self.next.setdefault(peer, store.last + 1)
        if first <= store.base["index"]:
            node.ctx.send(peer, c.InstallSnapshot(node.term, store.base["index"], store.base["term"], store.base))
        else:
            entries = [store.entries[index] for index in range(first, store.last + 1)]
            node.ctx.send(peer, c.AppendEntries(node.term, first - 1, store.term(first - 1), entries, node.applied))

    def hear(self, peer, response):
        self.active.add(peer)
        if response.success:
            self.match[peer] = max(self.match.get(peer, 0), response.match_index)
            self.next[peer] = self.match[peer] + 1
            self.advance()
            if self.joining and self.joining.server == peer and self.match[peer] >= self.node.applied:
                request, self.joining = self.joining, None
                self.append({"members": sorted({*self.node.store.config()[1], peer})}, request)
        elif self.match.get(peer, 0) <= response.last_log_index < self.next.get(peer, 0) - 1:
            self.next[peer] = response.last_log_index + 1
            self.push(peer)

    def quorum_value(self, values, own):
        members = self.node.store.config()[1]
        ranked = sorted((own if name == self.leader else values.get(name, 0) for name in members), reverse=True)
        return ranked[len(ranked) // 2]

    def advance(self):
        node = self.node
        index = self.quorum_value(self.match, node.store.last)
        if node.store.term(index) == node.term:
            node.apply_through(index)
        self.serve_reads()
        config_index, members = node.store.config()
        if self.leader not in members and config_index <= node.applied:
            node.role = Follower(node)

    def read(self, request):
        self.round += 1
        self.reads.append((self.round, request))
        for peer in self.targets():
            self.node.ctx.send(peer, ConfirmLeader(self.node.term, self.round))
        self.serve_reads()

    def serve_reads(self):
        node = self.node
        confirmed = self.quorum_value(self.confirmed, self.round)
        while self.reads and self.reads[0][0] <= confirmed and node.store.term(node.applied) == node.term:
            _, request = self.reads.pop(0)
            result = node.machine.apply(c.as_client_request(request).command)
            node.ctx.reply(request, c.result_response(request, result))

    def change(self, request):
        node = self.node
        config_index, members = node.store.config()
        is_addition = isinstance(request, c.AddServer)
        if self.joining or config_index > node.applied or node.store.term(node.applied) != node.term:
            node.ctx.reply(request, Error(11, "busy"))
        elif is_addition == (request.server in members):
            node.ctx.reply(request, c.MembershipChanged(members))
        elif is_addition:
            self.joining = request
            node.ctx.set_timer("give up", 1.0)
            self.push(request.server)
        else:
            self.append({"members": [name for name in members if name != request.server]}, request)


class RaftNode(Node):
    state_machine = c.KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        self.ctx = ctx
        self.machine = self.state_machine()
        members = sorted(self.initial_members or (ctx.me, *ctx.peers))
        first = {"index": 0, "term": 0, "members": members, "data": self.machine.snapshot(), "clients": {}}
        self.store = Store(ctx, first)
        self.term, self.vote = ctx.load("ballot", [0, None])
        self.pending = {}
        self.poll = ctx.random.randrange(10**9)
        self.contact = -TIMEOUT_S
        self.role = Follower(self)
        self.load_base()
        self.arm()

    def load_base(self):
        self.machine.restore(self.store.base["data"])
        self.clients = dict(self.store.base["clients"])
        self.applied = self.store.base["index"]

    def arm(self):
        self.ctx.set_timer("timeout", TIMEOUT_S * (1 + self.ctx.random.random()))

    def set_ballot(self, term, vote):
        self.term, self.vote = term, vote
        self.ctx.save(ballot=[term, vote])

    def is_current(self, term):
        if term > self.term:
            self.set_ballot(term, None)
            self.role = Follower(self)
        return term == self.term

    def has_quorum(self, names):
        members = self.store.config()[1]
        return sum(name in names or name == self.ctx.me for name in members) > len(members) // 2

    def to_members(self, request):
        for name in self.store.config()[1]:
            if name != self.ctx.me:
                self.ctx.send(name, request)

    def on_timer(self, name, ctx):
        is_leader = isinstance(self.role, Leader)
        if name == "beat" and is_leader:
            self.role.beat()
        elif name == "give up" and is_leader:
            self.role.joining = None
        elif name == "timeout":
            self.arm()
            if is_leader and self.has_quorum(self.role.active):
                self.role.active = set()
            elif is_leader:
                self.role = Follower(self)
            elif ctx.me in self.store.config()[1] + self.store.config(self.applied)[1]:
                self.role = PreCandidate(self)
                self.poll += 1
                self.to_members(PreVote(self.term + 1, self.store.end(), self.poll))
                self.tally()

    def tally(self):
        if not self.has_quorum(self.role.granted):
            return
        if isinstance(self.role, PreCandidate):
            self.set_ballot(self.term + 1, self.ctx.me)
            self.role = Candidate(self)
            self.to_members(c.RequestVote(self.term, *self.store.end()))
            self.tally()
        else:
            self.role = Leader(self)
            self.arm()
            self.role.append({"noop": True})

    def on_pre_vote(self, message, sender, ctx):
        has_leader = isinstance(self.role, Leader) or ctx.now() - self.contact < TIMEOUT_S
        granted = not has_leader and message.next_term > self.term and message.end >= self.store.end()
        ctx.send(sender, PreVoteResult(self.term, granted, message.poll))

    def on_pre_vote_result(self, message, sender, ctx):
        self.is_current(message.term)
        if isinstance(self.role, PreCandidate) and message.granted and message.poll == self.poll:
            self.role.granted.add(sender)
            self.tally()

    def on_request_vote(self, message, sender, ctx):
        is_fresh = [message.last_log_term, message.last_log_index] >= self.store.end()
        granted = self.is_current(message.term) and (self.vote == sender or (self.vote is None and is_fresh))
        if granted:
            self.set_ballot(self.term, sender)
            self.arm()
        ctx.reply(message, c.RequestVoteResponse(self.term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        if self.is_current(message.term) and isinstance(self.role, Candidate) and message.vote_granted:
            self.role.granted.add(sender)
            self.tally()

    def follow(self, message, sender):
        if not self.is_current(message.term):
            self.respond(sender, None, 0)
            return False
        self.role = Follower(self, sender)
        self.contact = self.ctx.now()
        self.arm()
        return True

    def respond(self, leader, match, hint):
        self.ctx.send(leader, c.AppendEntriesResponse(self.term, match is not None, match, hint))

    def on_append_entries(self, message, sender, ctx):
        if not self.follow(message, sender):
            return
        previous = message.prev_log_index
        if previous < self.applied:
            self.respond(sender, self.applied, self.applied)
            return
        if self.store.term(previous) != message.prev_log_term:
            hint = min(previous - 1, self.store.last)
            while hint > self.applied and self.store.term(hint) == self.store.term(previous):
                hint -= 1
            self.respond(sender, None, hint)
            return
        for index, entry in enumerate(message.entries, previous + 1):
            if self.store.term(index) != entry["term"]:
                self.store.write(index, message.entries[index - previous - 1 :])
                break
        match = previous + len(message.entries)
        self.apply_through(min(match, message.leader_commit))
        self.respond(sender, match, match)

    def on_install_snapshot(self, message, sender, ctx):
        if self.follow(message, sender):
            if message.last_included_index > self.applied:
                self.store.rebase(message.state)
                self.load_base()
            self.respond(sender, self.applied, self.applied)

    def on_append_entries_response(self, message, sender, ctx):
        if self.is_current(message.term) and isinstance(self.role, Leader):
            self.role.hear(sender, message)

    def on_confirm_leader(self, message, sender, ctx):
        if self.is_current(message.term):
            ctx.send(sender, LeaderConfirmed(self.term, message.round))

    def on_leader_confirmed(self, message, sender, ctx):
        if self.is_current(message.term) and isinstance(self.role, Leader):
            self.role.confirmed[sender] = max(self.role.confirmed.get(sender, 0), message.round)
            self.role.serve_reads()

    def on_client_request(self, message, sender, ctx):
        request = c.as_client_request(message)
        if not isinstance(self.role, Leader):
            ctx.reply(message, c.not_leader_response(message, self.role.leader))
        elif request.read_only:
            self.role.read(message)
        else:
            self.role.append({"op": request.command, "client": request.client_id, "n": request.sequence}, message)

    on_read = on_write = on_cas = on_client_request

    def on_add_server(self, message, sender, ctx):
        if isinstance(self.role, Leader):
            self.role.change(message)
        else:
            ctx.reply(message, c.NotLeader(self.role.leader))

    on_remove_server = on_add_server

    def apply_through(self, last):
        for index in range(self.applied + 1, last + 1):
            self.applied = index
            entry = self.store.entries[index]
            request = self.pending.pop((index, entry["term"]), None)
            if "op" in entry:
                number, result = self.clients.get(entry["client"], (0, None))
                if entry["client"] is None or entry["n"] > number:
                    result = self.machine.apply(entry["op"])
                    if entry["client"] is not None:
                        self.clients[entry["client"]] = [entry["n"], result]
                if request:
                    self.ctx.reply(request, c.result_response(request, result))
            elif request:
                self.ctx.reply(request, c.MembershipChanged(entry["members"]))
        if self.applied - self.store.base["index"] > self.snapshot_threshold:
            base = {"index": self.applied, "term": self.store.term(self.applied)}
            state = {"data": self.machine.snapshot(), "clients": dict(self.clients)}
            self.store.rebase({**base, **state, "members": self.store.config(self.applied)[1]})
