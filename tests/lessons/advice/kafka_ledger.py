"""Run the production consumer of lesson 05 on a ledger in SQLite: kafka_ledger.py BOOTSTRAP_SERVERS FOLDER.

Files in the folder cause its troubles. It exits at a temporary error, and leaves the restart to a supervisor.
"""

import json
import signal
import sqlite3
import sys
import time
from pathlib import Path

from tests.lessons.copied import cell


def main(bootstrap_servers, folder):
    production = {}
    exec(cell("05", "x-05-2"), production)
    ledger = sqlite3.connect(folder / "ledger.sqlite", timeout=60)

    def apply(job):
        try:
            event = json.loads(job)
        except ValueError as error:
            raise production["InvalidJob"] from error
        if (folder / "outage").exists():
            raise ConnectionError("The ledger is down.")
        with ledger:
            statement = "INSERT INTO events (id, account) VALUES (:id, :account) ON CONFLICT (id) DO NOTHING"
            ledger.execute(statement, event)
        if (folder / "hang").exists():
            (folder / "hang").rename(folder / "hanging")
            time.sleep(3600)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    production["consume"]({"bootstrap.servers": bootstrap_servers, "log_level": 0}, "orders", apply)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
