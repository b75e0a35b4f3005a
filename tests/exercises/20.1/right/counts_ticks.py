"""A timer counts missed pings, and a vacancy is filled in a separate change."""

from labsupport import Node
from labsupport.lessons.l20_replication.contract import View


class ViewService(Node):
    def on_start(self, ctx):
        self.number = 0
        self.members = []
        self.confirmed = False
        self.newest = {}
        self.missed = {}
        ctx.set_timer("tick", 0.1)

    def on_get_view(self, message, sender, ctx):
        names = [name for name, _ in self.members] + [None, None]
        ctx.reply(message, View(self.number, names[0], names[1], dict(self.members)))

    def on_view_ping(self, message, sender, ctx):
        identity = (sender, message.incarnation)
        self.newest[sender] = max(message.incarnation, self.newest.get(sender, 0))
        self.missed[identity] = 0
        if not self.members:
            self.install([identity])
        self.confirmed |= identity == self.members[0] and message.acked == self.number
        self.on_get_view(message, sender, ctx)

    def install(self, members):
        self.members = members
        self.number += 1
        self.confirmed = False

    def on_timer(self, name, ctx):
        ctx.set_timer("tick", 0.1)
        self.missed = {identity: count + 1 for identity, count in self.missed.items()}
        alive = [identity for identity in self.newest.items() if self.missed[identity] < 5]
        left = [member for member in self.members if member in alive]
        if len(left) != 1:
            return
        if left == self.members:
            if spares := set(alive) - set(left):
                self.install([*left, max(spares)])
        elif self.confirmed or left[0] == self.members[0]:
            self.install(left)
