"""Find the boundaries of Gearman's packets: https://gearman.org/protocol/."""

from __future__ import annotations

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import WireEvent

HEADER_BYTES = 12  # The header consists of a magic code, the type of the packet and the size of its data.


class GearmanDecoder(Decoder):
    """A decoder for Gearman. It reports no events: the packets are shown, but no check judges by them."""

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        if not data.startswith(b"\0"):  # The administrative protocol uses the same port, and consists of lines.
            return data.find(b"\n") + 1, []
        size = HEADER_BYTES + int.from_bytes(data[8:HEADER_BYTES], "big")
        return size if len(data) >= size else 0, []
