"""Describe Gearman's packets: https://gearman.org/protocol/."""

from __future__ import annotations

import re

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.gearman import HEADER_BYTES
from labsupport.observe.wiretap.narrators.fields import fit, word
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.reader import Reader, as_text

# Each type of packet has a name and arguments, which are separated by null bytes.
PACKETS = {
    1: "CAN_DO function",
    2: "CANT_DO function",
    3: "RESET_ABILITIES",
    4: "PRE_SLEEP",
    6: "NOOP",
    7: "SUBMIT_JOB function unique data",
    8: "JOB_CREATED handle",
    9: "GRAB_JOB",
    10: "NO_JOB",
    11: "JOB_ASSIGN handle function data",
    12: "WORK_STATUS handle numerator denominator",
    13: "WORK_COMPLETE handle data",
    14: "WORK_FAIL handle",
    15: "GET_STATUS handle",
    16: "ECHO_REQ data",
    17: "ECHO_RES data",
    18: "SUBMIT_JOB_BG function unique data",
    19: "ERROR code text",
    20: "STATUS_RES handle known running numerator denominator",
    21: "SUBMIT_JOB_HIGH function unique data",
    22: "SET_CLIENT_ID id",
    23: "CAN_DO_TIMEOUT function timeout",
    25: "WORK_EXCEPTION handle data",
    26: "OPTION_REQ option",
    27: "OPTION_RES option",
    28: "WORK_DATA handle data",
    29: "WORK_WARNING handle data",
    30: "GRAB_JOB_UNIQ",
    31: "JOB_ASSIGN_UNIQ handle function unique data",
    32: "SUBMIT_JOB_HIGH_BG function unique data",
    33: "SUBMIT_JOB_LOW function unique data",
    34: "SUBMIT_JOB_LOW_BG function unique data",
}
ROUTINE = ("RESET_ABILITIES", "PRE_SLEEP", "NOOP", "GRAB_JOB", "NO_JOB", "SET_CLIENT_ID", "OPTION_", "ECHO_")


class GearmanNarrator(Narrator):
    """Shows a packet with its named arguments."""

    peer = "Gearman"

    def describe_close(self, sent: bool) -> Caption:
        # This is never routine: the server drops a client's queued foreground jobs, and takes back a worker's job.
        return super().describe_close(sent)._replace(is_routine=False)

    def describe(self, message: bytes, sent: bool) -> Caption:
        if not message.startswith(b"\0"):  # This is a line of the administrative protocol.
            return Caption("admin", as_text(message.strip()) or "(an empty line)", is_routine=True)
        number = Reader(message, 4).number("I")
        name, *fields = PACKETS.get(number, f"PACKET_{number}").split()
        values = dict(zip(fields, map(word, message[HEADER_BYTES:].split(b"\0", len(fields) - 1)), strict=False))
        if "handle" in values:
            values["handle"] = re.sub("^H:.*:", "H:", values["handle"])  # The middle part is the server's host name.
        if re.fullmatch("[-0-9a-f]{32,}", values.get("unique", "")):
            values["unique"] = values["unique"][:8]
        return Caption(
            name, fit(name, *(f"{field}={value}" for field, value in values.items())), name.startswith(ROUTINE)
        )
