"""A spare becomes the backup even if it has failed."""

from labsupport.lessons.l20_replication.contract import View
from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def choose_view(self, primary, ctx):
        """Pair `primary` with a live spare, if there is one."""
        spares = [name for name in self.last_ping if name != primary]
        backup = spares[0] if spares else None
        members = {name: self.incarnations[name] for name in (primary, backup) if name}
        if members != self.view.incarnations:
            self.view = View(self.view.number + 1, primary, backup, members)
