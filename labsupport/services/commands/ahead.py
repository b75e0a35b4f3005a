"""Install the server of the tour's first cell. `lab` runs this module while it installs the course's packages.

It runs without site-packages, so it can import only the standard library.
"""

from __future__ import annotations

from labsupport.services.redis import Redis

MAX_SILENCE_S = 15.0  # The packages' downloads compete for the connection, and no user is waiting yet.

if __name__ == "__main__":
    Redis.pin.install_ahead(MAX_SILENCE_S)
