"""Coroutines and RPCs, with one request in flight per follower and several commands in one entry.

A new leader appends no no-op entry, unless a membership change needs one. The timeouts are long, and a leader backs up
by one entry per rejection.
"""

from labsupport import Error, Node
from labsupport.lessons.l17_raft_project import contract as c

MIN_TIMEOUT_S = 0.5
HEARTBEAT_S = 0.1
BATCH_DELAY_S = 0.003


class RaftNode(Node):
    state_machine = c.KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    async def on_start(self, ctx):
        self.ctx = ctx
        self.machine = self.state_machine()
        members = list(self.initial_members or sorted([ctx.me, *ctx.peers]))
        # The first item of the log stands for the snapshot.
        head = {"term": 0, "members": members, "image": {"machine": self.machine.snapshot(), "seen": []}}
        self.term, self.vote, self.offset, self.log = ctx.load("all", [0, None, 0, [head]])
        self.leading = None
        self.leader = None
        self.last_contact = ctx.now() - MIN_TIMEOUT_S
        self.batch = []
        self.callers = {}
        self.load_head()
        self.postpone()
        while True:
            await ctx.sleep(max(self.deadline - ctx.now(), 0.001))
            if ctx.now() >= self.deadline:
                self.postpone()
                if self.leading != self.term and ctx.me in self.members() + self.members(self.commit):
                    self.stand()

    def persist(self):
        self.ctx.save(all=[self.term, self.vote, self.offset, self.log])

    def postpone(self):
        self.deadline = self.ctx.now() + self.ctx.random.uniform(MIN_TIMEOUT_S, 2 * MIN_TIMEOUT_S)

    def load_head(self):
        image = self.log[0]["image"]
        self.machine.restore(image["machine"])
        self.seen = {client: (number, result) for client, number, result in image["seen"]}
        self.commit = self.offset

    @property
    def top(self):
        return self.offset + len(self.log) - 1

    def at(self, index):
        return self.log[index - self.offset]

    def config_index(self, limit):
        return max(index for index in range(self.offset, limit + 1) if "members" in self.at(index))

    def members(self, limit=None):
        return self.at(self.config_index(self.top if limit is None else limit))["members"]

    def is_quorum(self, names):
        return len([name for name in self.members() if name in names]) * 2 > len(self.members())

    def update_term(self, term):
        if term > self.term:
            self.term, self.vote, self.leader = term, None, None
            self.persist()

    async def call(self, peer, request):
        """Return the response, or None if it is missing or this server has moved to another term."""
        try:
            response = await self.ctx.rpc(peer, request, timeout_s=HEARTBEAT_S)
        except TimeoutError:
            return None
        self.update_term(response.term)
        return response if response.term == request.term == self.term else None

    def stand(self):
        self.term, self.vote, self.leader = self.term + 1, self.ctx.me, None
        self.persist()
        request = c.RequestVote(self.term, self.log[-1]["term"], self.top)
        votes = set()

        async def solicit(name):
            if name != self.ctx.me:
                response = await self.call(name, request)
                if not (response and response.vote_granted):
                    return
            had_won = self.is_quorum(votes)
            votes.add(name)
            if self.is_quorum(votes) and not had_won and self.leader is None:
                self.leading, self.leader = self.term, self.ctx.me
                self.match, self.tasks = {}, set()
                self.start_replicators()

        for name in self.members():
            self.ctx.spawn(solicit(name))

    def start_replicators(self):
        for name in self.members():
            if name != self.ctx.me and name not in self.tasks:
                self.tasks.add(name)
                self.ctx.spawn(self.replicate(name, self.term))

    async def replicate(self, peer, term):
        previous = self.top
        while self.leading == term == self.term:
            if peer not in self.members():
                self.tasks.discard(peer)
                return
            if previous < self.offset:
                request = c.InstallSnapshot(term, self.offset, self.log[0]["term"], self.log[0])
                sent_through = self.offset
            else:
                entries = self.log[previous - self.offset + 1 :][:8]
                request = c.AppendEntries(term, previous, self.at(previous)["term"], entries, self.commit)
                sent_through = previous + len(entries)
            response = await self.call(peer, request)
            if response is None or self.leading != term:
                continue
            if not response.success:
                previous = min(previous - 1, response.last_log_index)
                continue
            previous = self.match[peer] = sent_through
            self.count()
            for _ in range(10):
                if previous == self.top:
                    await self.ctx.sleep(HEARTBEAT_S / 10)

    def count(self):
        for index in range(self.commit + 1, self.top + 1):
            holders = [self.ctx.me, *(name for name, match in self.match.items() if match >= index)]
            if index > self.commit and self.at(index)["term"] == self.term and self.is_quorum(holders):
                self.commit_to(index)
        if self.ctx.me not in self.members() and self.config_index(self.top) <= self.commit:
            self.leading = None

    def commit_to(self, last):
        while self.commit < last:
            self.commit += 1
            entry = self.at(self.commit)
            callers = self.callers.pop((entry["term"], self.commit), [])
            if "members" in entry:
                responses = [c.MembershipChanged(entry["members"]) for _ in callers]
            else:
                results = [self.run(*command) for command in entry["batch"]]
                responses = list(map(c.result_response, callers, results))
            for caller, response in zip(callers, responses, strict=True):
                self.ctx.reply(caller, response)
        applied = self.log[1 : self.commit - self.offset + 1]
        if sum(len(entry.get("batch") or [0]) for entry in applied) >= self.snapshot_threshold:
            seen = [[client, *session] for client, session in self.seen.items()]
            image = {"machine": self.machine.snapshot(), "seen": seen}
            head = {"term": self.at(self.commit)["term"], "members": self.members(self.commit), "image": image}
            self.log = [head, *self.log[self.commit - self.offset + 1 :]]
            self.offset = self.commit
            self.persist()

    def run(self, command, client, number):
        if client is None:
            return self.machine.apply(command)
        if client not in self.seen or self.seen[client][0] < number:
            self.seen[client] = (number, self.machine.apply(command))
        return self.seen[client][1]

    def append(self, fields, callers):
        self.log.append({"term": self.term, **fields})
        self.persist()
        self.callers[self.term, self.top] = callers
        self.start_replicators()
        self.count()

    async def on_client_request(self, message, sender, ctx):
        request = c.as_client_request(message)
        number, result = self.seen.get(request.client_id, (-1, None))
        if number == request.sequence:
            ctx.reply(message, c.ClientResponse(result))
            return
        self.batch.append(message)
        if len(self.batch) > 1:
            return
        await ctx.sleep(BATCH_DELAY_S)
        callers, self.batch = self.batch, []
        if self.leading == self.term:
            requests = map(c.as_client_request, callers)
            self.append({"batch": [[one.command, one.client_id, one.sequence] for one in requests]}, callers)
        else:
            for caller in callers:
                ctx.reply(caller, c.not_leader_response(caller, self.leader))

    on_read = on_write = on_cas = on_client_request

    def reconfigure(self, request, members):
        if self.leading != self.term:
            self.ctx.reply(request, c.NotLeader(self.leader))
        elif self.at(self.commit)["term"] == self.term and self.config_index(self.top) <= self.commit:
            self.append({"members": sorted(members)}, [request])
        else:
            if self.log[-1]["term"] < self.term:
                self.append({"batch": []}, [])
            self.ctx.reply(request, Error(11, "try again"))

    def on_add_server(self, message, sender, ctx):
        self.reconfigure(message, set(self.members()) | {message.server})

    def on_remove_server(self, message, sender, ctx):
        self.reconfigure(message, set(self.members()) - {message.server})

    def on_request_vote(self, message, sender, ctx):
        if self.leading == self.term or ctx.now() - self.last_contact < MIN_TIMEOUT_S:
            return
        self.update_term(message.term)
        is_fresh = (message.last_log_term, message.last_log_index) >= (self.log[-1]["term"], self.top)
        granted = message.term == self.term and self.vote in (None, sender) and is_fresh
        if granted:
            self.vote = sender
            self.persist()
            self.postpone()
        ctx.reply(message, c.RequestVoteResponse(self.term, granted))

    def from_leader(self, message, sender):
        self.update_term(message.term)
        if message.term == self.term:
            self.leader, self.last_contact = sender, self.ctx.now()
            self.postpone()
        return message.term == self.term

    def has(self, index, term):
        return index < self.offset or (index <= self.top and self.at(index)["term"] == term)

    def on_append_entries(self, message, sender, ctx):
        match = None
        if self.from_leader(message, sender) and self.has(message.prev_log_index, message.prev_log_term):
            match = message.prev_log_index + len(message.entries)
            numbered = list(enumerate(message.entries, message.prev_log_index + 1))
            fresh = [(index, entry) for index, entry in numbered if not self.has(index, entry["term"])]
            if fresh:
                self.log[fresh[0][0] - self.offset :] = [entry for _, entry in fresh]
                self.persist()
            self.commit_to(min(match, message.leader_commit))
        ctx.reply(message, c.AppendEntriesResponse(self.term, match is not None, match, self.top))

    def on_install_snapshot(self, message, sender, ctx):
        index = message.last_included_index
        is_accepted = self.from_leader(message, sender)
        if is_accepted and self.has(index, message.last_included_term):
            self.commit_to(index)
        elif is_accepted:
            self.offset, self.log = index, [message.state]
            self.persist()
            self.load_head()
        ctx.reply(message, c.AppendEntriesResponse(self.term, is_accepted, index if is_accepted else None, self.top))
