"""17.2, requirement 3. A deposed leader's entry commits elsewhere. It installs a snapshot and answers NotLeader
for that applied command.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        '        if snapshot["index"] > self.commit_index:\n',
        '        if snapshot["index"] > self.commit_index:\n'
        "            for request in self.waiting.values():\n"
        "                self.ctx.reply(request, not_leader_response(request, self.leader))\n"
        "            self.waiting = {}\n",
    ),
)
