"""Record the messages between a learner's code and a real server, and hold one back at an exact point.

    with Wiretap() as tap:
        child = answer.start(driver, url=tap.relay(rabbit.url))    # The learner's code connects through the tap.
        stop = tap.stop_at(lambda event: event.kind == "ack")      # Hold the first acknowledgement.
        ...                                                        # Wait until `stop.reached` is true.
        stop.release()                                             # Alternatively: child.kill(); stop.cut()

Killing a process at a random time rarely hits the moment that matters. With the tap, a check kills the process while a
chosen message is in flight, and knows that all earlier messages have been forwarded to the server.

The tap classifies the messages of all protocols with the same `Kind` values:

    Kind      RabbitMQ                       NATS                           Redis and other stores
    publish   Basic.Publish                  PUB
    deliver   Basic.Deliver, Basic.GetOk     MSG
    ack       Basic.Ack                      "" or +ACK for a delivery
    retry     Nack or Reject with requeue    -NAK for a delivery
    refuse    the same without requeue       +TERM for a delivery
    leave     Basic.Cancel, Close            UNSUB
    command                                  PUB to a key of a bucket       any command
    reply                                    the response to that PUB       the response to a command

Checks judge by `Wiretap.events`. For Kafka, it has only Produce requests, their responses and requests to join. For
PostgreSQL, its only replies are errors, and it has no messages of Gearman. A learner sees `Wiretap.shown`, which has
every message with its values (see `narrators`), and what the check did to it.

To support another protocol, add a subclass of `decoder.Decoder` to `DECODERS`. A narrator is optional.

A decoder's result does not depend on how TCP divides the stream. Given any bytes, it returns a complete message, waits
for more data, or raises an exception, at which the tap ends that direction of the connection. If the learner's code has
sent a `MalformedMessage`, the tap notes that in the history, and the check continues. After any other exception, the
history may lack a valid message, so `Stage` ends the check as *unknown*.
"""

from labsupport.observe.wiretap.events import Caption, Kind, WireEvent, one_line
from labsupport.observe.wiretap.kafka import ANSWER, JOINS
from labsupport.observe.wiretap.narrators.fields import format_payloads
from labsupport.observe.wiretap.reader import MalformedMessage
from labsupport.observe.wiretap.tap import DECODERS, Stop, Wiretap

__all__ = [
    "ANSWER",
    "DECODERS",
    "JOINS",
    "Caption",
    "Kind",
    "MalformedMessage",
    "Stop",
    "WireEvent",
    "Wiretap",
    "format_payloads",
    "one_line",
]
