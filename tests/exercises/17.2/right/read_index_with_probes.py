"""ReadIndex with messages of its own, which are numbered per read."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "class RaftNode(Node):",
        "@message\n"
        "class Probe:\n"
        "    term: int\n"
        "    number: int\n"
        "\n"
        "\n"
        "@message\n"
        "class ProbeResponse:\n"
        "    term: int\n"
        "    number: int\n"
        "\n"
        "\n"
        "class RaftNode(Node):",
    ),
    ("        self.waiting = {}\n", "        self.waiting = {}\n        self.reads = {}\n        self.probes = 0\n"),
    (
        '        content = {"command": request.command}\n',
        "        if request.read_only and self.peers() and self.has_committed_in_term():\n"
        "            self.probes += 1\n"
        "            self.reads[self.term, self.probes] = (message, [ctx.me])\n"
        "            for peer in self.peers():\n"
        "                ctx.send(peer, Probe(self.term, self.probes))\n"
        "            return\n"
        '        content = {"command": request.command}\n',
    ),
    (
        "    on_read = on_write",
        "    def on_probe(self, message, sender, ctx):\n"
        "        self.observe_term(message.term)\n"
        "        if message.term == self.term:\n"
        "            ctx.send(sender, ProbeResponse(self.term, message.number))\n"
        "\n"
        "    def on_probe_response(self, message, sender, ctx):\n"
        "        for key in [key for key in self.reads if key == (message.term, message.number)]:\n"
        "            request, confirmed = self.reads[key]\n"
        "            confirmed.append(sender)\n"
        "            if self.is_majority(confirmed):\n"
        "                del self.reads[key]\n"
        "                ctx.reply(request, result_response(request, self.machine.apply(as_client_reques"
        "t(request).command)))\n"
        "\n"
        "    on_read = on_write",
    ),
)
