"""A server keeps the configuration of an entry that it has truncated.

In Zeebe, nothing rolled the configuration in memory back when its entry was truncated.

Reported in: https://github.com/camunda/camunda/issues/57393
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    truncated = None

    def truncate_from(self, index):
        configuration = self.configuration_at(self.last_index())
        if configuration[0] >= index:
            self.truncated = configuration
        super().truncate_from(index)

    def members(self):
        configuration = self.configuration_at(self.last_index())
        _, members = self.truncated if self.truncated and configuration[0] < self.truncated[0] else configuration
        return members
