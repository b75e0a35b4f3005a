"""Word the command that opens the review in the user's browser, which under Docker is outside the container."""

from __future__ import annotations

import shlex
from pathlib import Path

from labsupport import locations

# JupyterLab's container has port 8888, and may be running too.
IN_DOCKER = (
    "docker compose run --rm -p 127.0.0.1:8889:8889 {mount}lab "
    "python3 -m labsupport review {out} --ip 0.0.0.0 --port 8889"
)


def command_for(out: Path) -> str:
    """Return the command that serves a results folder."""
    if not locations.IN_COMPOSE:
        return f"{locations.PROGRAM} review {shlex.quote(str(out))}"
    # The next container starts in lessons/, and sees another folder of the host only if it mounts that again.
    named = out if Path.cwd() == locations.COMPOSE_MOUNT / "lessons" else out.absolute()
    place = out.resolve()
    mount = next(one for one in (place, *place.parents) if one.is_mount())
    is_mounted_again = mount in (locations.COMPOSE_MOUNT, Path("/"))
    option = "" if is_mounted_again else f"-v {shlex.quote(f'YOUR_FOLDER:{mount}')} "
    return IN_DOCKER.format(mount=option, out=shlex.quote(str(named)))
