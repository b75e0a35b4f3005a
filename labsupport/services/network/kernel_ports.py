"""Make Jupyter start its kernels on reserved ports.

Jupyter chooses a kernel's ports from the ephemeral range, seconds before the kernel binds them. If another program is
given one of them meanwhile, the kernel crashes or hangs (https://github.com/jupyter/jupyter_client/issues/487).
"""

from __future__ import annotations

from labsupport.services.network import ports

_reserved: set[int] = set()


def reserve_from_now_on() -> None:
    """Reserve the ports of each kernel that this process starts, until that kernel is shut down."""
    from jupyter_client.connect import LocalPortCache

    cache = LocalPortCache.instance()

    def find_available_port(ip: str) -> int:
        if ip != ports.HOST:
            return LocalPortCache.find_available_port(cache, ip)
        [port] = ports.draw(1)
        _reserved.add(port)
        return port

    def return_port(port: int) -> None:
        LocalPortCache.return_port(cache, port)
        if port in _reserved:
            _reserved.remove(port)
            ports.give_back([port])

    # Jupyter has no option for the range of its ports.
    vars(cache).update(find_available_port=find_available_port, return_port=return_port)
