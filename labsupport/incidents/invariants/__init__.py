"""One module per lesson, which observes whether the running system meets the requirements of its runbook."""
