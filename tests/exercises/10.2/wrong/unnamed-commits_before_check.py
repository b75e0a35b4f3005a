"""A follower raises its commit index for a request that it rejects."""

from tests.lessons.edited_solution import edited

Replication = edited(
    "x-10-2",
    "Replication",
    (
        "            return None\n",
        "            self.commit_index = max(self.commit_index, min(request.leader_commit, self.log.last"
        "_index))\n"
        "            return None\n",
    ),
)
