"""Display the results of `watch_messages` and `crash_at_every_message`."""

from labsupport.view.workbench.crash_table import CrashRow, CrashTable
from labsupport.view.workbench.message_diagram import MessageDiagram

__all__ = ["CrashRow", "CrashTable", "MessageDiagram"]
