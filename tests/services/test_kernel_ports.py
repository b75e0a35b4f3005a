"""A kernel's ports are reserved only until Jupyter returns them."""

from jupyter_client.connect import LocalPortCache

from labsupport.services.network import kernel_ports, ports


def test_a_returned_port_is_no_longer_reserved():
    kernel_ports.reserve_from_now_on()
    cache = LocalPortCache.instance()
    port = cache.find_available_port(ports.HOST)
    assert port in ports._claims
    cache.return_port(port)
    assert port not in ports._claims
