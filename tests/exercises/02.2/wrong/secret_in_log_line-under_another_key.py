"""Requirement 6. The log line of a failed call includes the metadata for debugging, with the authorization entry
left out. A client that sends the token under another key, such as x-api-key, is rejected and the token is
logged.
"""

import hmac

import grpc

KINDS = {
    (False, False): "unary_unary",
    (False, True): "unary_stream",
    (True, False): "stream_unary",
    (True, True): "stream_stream",
}


class Outcome:
    def __init__(self, guard, method, context):
        self.guard, self.method, self.context = guard, method, context

    def __enter__(self):
        offered = dict(self.context.invocation_metadata()).get("authorization", "")
        if not hmac.compare_digest(offered.encode(), f"Bearer {self.guard.token}".encode()):
            self.report(grpc.StatusCode.UNAUTHENTICATED)
            self.context.abort(grpc.StatusCode.UNAUTHENTICATED, "bad credentials")

    def __exit__(self, kind, error, traceback):
        if kind is GeneratorExit or not self.context.is_active():
            self.report(grpc.StatusCode.CANCELLED)
        else:
            self.report(self.context.code() or (grpc.StatusCode.UNKNOWN if kind else grpc.StatusCode.OK))

    def report(self, code):
        self.guard.record(self.method, code)
        line = f"{self.method} {code.name}"
        if code != grpc.StatusCode.OK:
            line += f" {[(k, v) for k, v in self.context.invocation_metadata() if k != 'authorization']}"
        self.guard.log(line)


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record
        self.wrapped = {}

    def intercept_service(self, continuation, handler_call_details):
        handler = continuation(handler_call_details)
        if handler is None:
            return None
        key = handler_call_details.method
        if key not in self.wrapped:
            self.wrapped[key] = self.wrap(handler_call_details.method, handler)
        return self.wrapped[key]

    def wrap(self, method, handler):
        kind = KINDS[bool(handler.request_streaming), bool(handler.response_streaming)]
        inner = getattr(handler, kind)

        def single(request, context):
            with Outcome(self, method, context):
                return inner(request, context)

        def stream(request, context):
            with Outcome(self, method, context):
                yield from inner(request, context)

        return getattr(grpc, f"{kind}_rpc_method_handler")(
            stream if handler.response_streaming else single,
            request_deserializer=handler.request_deserializer,
            response_serializer=handler.response_serializer,
        )
