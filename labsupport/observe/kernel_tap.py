"""Keep the one wiretap through which a notebook's processes and watched cells reach the servers.

A connection cannot be moved, and may outlive its cell. The tap therefore stays open until `clean_up`.
"""

from __future__ import annotations

import functools

from labsupport.observe.wiretap.lenient import LenientTap


@functools.cache
def kernel_tap() -> LenientTap:
    """Return the tap, and open it if necessary."""
    return LenientTap()


def close_kernel_tap() -> None:
    """Close the tap and its connections, if it is open."""
    if kernel_tap.cache_info().currsize:
        kernel_tap().close()
        kernel_tap.cache_clear()
