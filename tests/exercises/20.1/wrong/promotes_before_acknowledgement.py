"""A promotion needs no acknowledgement."""

from tests.lessons import replication_reference as reference


class ViewService(reference.ViewService):
    def update_view(self, sender, ctx):
        view = self.view
        if view.primary is None:
            self.choose_view(sender, ctx)
        elif self.holds_role(view.primary, ctx):
            if not self.holds_role(view.backup, ctx):
                self.choose_view(view.primary, ctx)
        elif self.holds_role(view.backup, ctx):
            self.choose_view(view.backup, ctx)
