"""The check of exercise 00.1: every Echo request gets exactly one matching reply.

The exercise is modeled on Maelstrom's echo workload:
https://github.com/jepsen-io/maelstrom/blob/main/doc/workloads.md
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable

from labsupport.checkers.values import canonical
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.node.contract import Node
from labsupport.node.messages import message
from labsupport.node.trace import Event, brief
from labsupport.sim.evidence import Last

RESPONSE_TIMEOUT_S = 1.0  # The exercise allows this much time for a response.


@message
class Echo:
    number: int
    payload: object
    trace_id: str = ""


@message
class EchoOk:
    number: int
    payload: object
    trace_id: str = ""


def echo_client(start_s: float = 0.0, concurrent: bool = False) -> type[Node]:
    """Return a client class that sends its requests one at a time, or all without waiting if `concurrent` is set."""

    class EchoClient(Node):
        async def on_start(self, ctx):
            large_number = ctx.random.randrange(10**9)
            payloads = [
                "grüß dich, 世界",
                large_number,
                large_number,
                {"n": large_number, "list": [1, None, True]},
                "",
                0,
                [],
                None,
            ]
            ctx.random.shuffle(payloads)
            await ctx.sleep(start_s)
            for number, payload in enumerate(payloads, 1):
                await ctx.sleep(ctx.random.choice([0.002, 0.2]))  # A short gap makes requests overlap.
                # The two requests with equal payloads have no trace ID, so only their numbers differ.
                trace_id = "" if payload == large_number else f"{ctx.random.randrange(16**6):06x}"
                call = self.send_request(Echo(number, payload, trace_id), ctx)
                if concurrent:
                    ctx.spawn(call)
                else:
                    await call

        async def send_request(self, request, ctx):
            with contextlib.suppress(TimeoutError):  # The check finds missing responses in the trace.
                await ctx.rpc("echo", request, RESPONSE_TIMEOUT_S)

        def on_echo_ok(self, message, sender, ctx):
            """Ignore a response that has no request ID. The check reports it from the trace."""

    return EchoClient


class Echoes(Trial):
    """The test cases of exercise 00.1, which match each response to a request by its request ID and its fields."""

    passed = "every request received exactly one reply, with the correct fields"
    runs = 2

    @situation(
        "one client sends requests one at a time", formerly="one node asks, one question after the other", requirement=1
    )
    def sequential_requests(self) -> None:
        self.run_clients(mix_up_misconception="", ann=echo_client())

    @situation(
        "two clients use the same request numbers",
        formerly="two nodes ask, one after the other, and both begin with number 1",
        requirement=1,
    )
    def clients_share_request_numbers(self) -> None:
        self.run_clients(mix_up_misconception="one_number_for_all", ann=echo_client(), bob=echo_client(start_s=10.0))

    @situation("two clients send concurrent requests", formerly="two nodes ask many questions at once", requirement=1)
    def concurrent_requests(self) -> None:
        responses = self.run_clients(
            mix_up_misconception="keeps_one_question",
            ann=echo_client(concurrent=True),
            bob=echo_client(concurrent=True),
        )
        for response in responses:
            sentence = (
                f"the response to {response.peer} has no request ID, so the client cannot match it to its request"
            )
            has_request_id = "in_reply_to" in response.fields
            self.must(
                has_request_id,
                misconception="sends_instead_of_replying",
                sentence=sentence,
                expected="a reply",
                got="a new message",
                show=events_of(response),
                about=response,
                requirement=3,
            )

    def run_clients(self, mix_up_misconception: str, **clients: type[Node]) -> list[Event]:
        """Run the clients against the learner's server, check every response, and return the responses.

        Args:
            mix_up_misconception: The misconception to report if the server confuses one request with another.
            clients: The class of each client, by node name.
        """
        sent = self.play({"echo": self.kind, **clients}, 22.0).trace.of_kind("send")
        requests = [event for event in sent if event.node != "echo"]
        responses = [event for event in sent if event.node == "echo"]
        # Only the last case fails a missing request ID. The others have no completed call to show, so they get no tick.
        self.goals["each response reaches its caller"] = all("in_reply_to" in event.fields for event in responses)
        first_responses: dict[object, Event] = {}  # This maps each request's message ID to its first response.
        for response in responses:
            reply_target = (response.peer, response.fields.get("in_reply_to"))
            earlier = [event for event in requests if event.at_s <= response.at_s]
            self.must(
                earlier,
                misconception="",
                sentence=f"your node sent {response.label} to {response.peer} before it had received any request",
                about=response,
            )
            same_id = [event for event in earlier if (event.node, event.fields["msg_id"]) == reply_target]
            same_fields = [event for event in earlier if echoed_fields(event) == echoed_fields(response)]
            request = (same_id or same_fields or earlier)[-1]
            first = first_responses.setdefault(request.message, response)
            self.check_response(
                request,
                first,
                response,
                has_own_fields=not same_fields or request in same_fields,
                mix_up_misconception=mix_up_misconception,
            )
        unanswered = [request for request in requests if request.message not in first_responses]
        payloads = [request.fields["payload"] for request in unanswered]
        misconceptions = {
            "silent_on_nothing": not any(payloads) and len(unanswered) < len(requests),
            mix_up_misconception: responses,
        }
        self.must(
            not unanswered,
            misconception=misconceptions,
            sentence=f"{len(unanswered)} of {len(requests)} requests received no response",
            expected="a response to every request",
            got=f"no response for the payloads {', '.join(dict.fromkeys(map(repr, payloads)))}",
            show=events_of(*unanswered),
            about=[Last("deliver", one.peer, peer=one.node, fields=one.fields) for one in unanswered[:1]],
        )
        return responses

    def check_response(
        self, request: Event, first: Event, response: Event, has_own_fields: bool, mix_up_misconception: str
    ) -> None:
        """Check that a response is the first one for its request, has the right fields and was sent in time."""
        description = f"request {request.fields['number']} from {request.node}"
        request_fields = request.fields
        response_fields = response.fields

        def require(holds: object, misconception: str, sentence: str, requirement: int) -> None:
            if holds:
                return
            expected = brief({**request_fields, "type": "echo_ok"})
            actual = brief(response_fields)
            if actual == expected:  # Two equal values would not help the learner, so the verdict omits them.
                expected = ""
                actual = ""
            self.must(
                holds,
                misconception=misconception,
                sentence=sentence,
                expected=expected,
                got=actual,
                show=events_of(request, first, response),
                about=response,
                requirement=requirement,
            )

        require(
            response.label == "echo_ok",
            misconception="",
            sentence=f"your node sent {response.label} to {response.peer} instead of echo_ok",
            requirement=1,
        )
        require(
            request.node == response.peer,
            misconception="answers_the_wrong_sender",
            sentence=f"the response to {description} was sent to {response.peer}",
            requirement=3,
        )
        require(
            has_own_fields,
            misconception=mix_up_misconception,
            sentence=f"the response to {description} contains the fields of a different request",
            requirement=2,
        )
        require(
            first is response,
            misconception=mix_up_misconception or "answers_twice",
            sentence=f"{description} received a second response",
            requirement=1,
        )
        missing = [
            name
            for name in ("number", "trace_id")
            if name not in response_fields or (request_fields[name] and not response_fields[name])
        ]
        require(
            not missing,
            misconception="drops_fields",
            sentence=f"the response to {description} is missing its {' and '.join(missing)}",
            requirement=2,
        )
        same_payload = canonical(response_fields.get("payload")) == canonical(request_fields["payload"])
        require(
            same_payload,
            misconception="changes_the_payload",
            sentence=f"the response to {description} has a different payload than the request",
            requirement=2,
        )
        same_ids = all(response_fields[name] == request_fields[name] for name in ("number", "trace_id"))
        require(
            same_ids,
            misconception="",
            sentence=f"the response to {description} has a different number or trace_id than the request",
            requirement=2,
        )
        require(
            response.at_s - request.at_s < RESPONSE_TIMEOUT_S,
            misconception="",
            sentence=f"the response to {description} took longer than {RESPONSE_TIMEOUT_S:g} s",
            requirement=1,
        )


def echoed_fields(message: Event) -> list:
    """Return the three fields of a request or response in a comparable form."""
    return [canonical(message.fields.get(name)) for name in ("number", "payload", "trace_id")]


def events_of(*messages: Event) -> Callable[[Event], bool]:
    """Return a filter that selects every trace event of the given messages, such as their sending and delivery."""
    return lambda event: event.message in {message.message for message in messages}
