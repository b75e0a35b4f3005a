"""The server refuses a waiting request as soon as its entry is overwritten.

Model-written from the notebook alone.
"""

from tests.lessons.patched_raft import patched

RaftNode = patched(
    "one_save",
    (
        '                del self.log[index - self.snap["index"] - 1 :]\n',
        '                del self.log[index - self.snap["index"] - 1 :]\n'
        "                for lost in sorted(i for i in self.waiting if i >= index):\n"
        "                    request = self.waiting.pop(lost)[1]\n"
        "                    ctx.reply(request, not_leader_response(request, self.leader))\n",
    ),
)
