"""Generate the gRPC modules that the tour's cells generate, for its checks and for saved answers under pytest."""

from __future__ import annotations

import functools

from labsupport import locations
from labsupport.lessons import protos


@functools.cache
def generated(proto: str) -> list[str]:
    """Compile a file of lessons/idl, and return the directory of its modules."""
    return [str(protos.generate(locations.course_file("idl") / proto))]
