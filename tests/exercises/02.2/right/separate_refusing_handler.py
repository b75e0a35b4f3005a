"""The token is checked in intercept_service. Strangers get one stream-stream handler that reads nothing and aborts,
whatever the kind; the others get a watched handler."""

import hmac

import grpc

KINDS = {
    (False, False): "unary_unary",
    (False, True): "unary_stream",
    (True, False): "stream_unary",
    (True, True): "stream_stream",
}


def why_gone(context):
    """The caller's clock runs out a moment before ours."""
    left = context.time_remaining()
    return grpc.StatusCode.DEADLINE_EXCEEDED if left is not None and left < 0.05 else grpc.StatusCode.CANCELLED


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None

        def report(code):
            self.record(call.method, code)
            self.log(f"{call.method} -> {code.name}")

        def refuse(requests, context):
            report(grpc.StatusCode.UNAUTHENTICATED)
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "show a valid token")

        header = dict(call.invocation_metadata).get("authorization", "")
        if not hmac.compare_digest(header.encode(), f"Bearer {self.token}".encode()):
            return grpc.stream_stream_rpc_method_handler(refuse)

        kind = KINDS[handler.request_streaming, handler.response_streaming]
        original = getattr(handler, kind)

        def ended(context, default):
            report((context.code() or default) if context.is_active() else why_gone(context))

        def unary(request, context):
            try:
                reply = original(request, context)
            except Exception:
                ended(context, grpc.StatusCode.UNKNOWN)
                raise
            ended(context, grpc.StatusCode.OK)
            return reply

        def streaming(request, context):
            try:
                yield from original(request, context)
            except GeneratorExit:
                ended(context, grpc.StatusCode.CANCELLED)
                raise
            except Exception:
                ended(context, grpc.StatusCode.UNKNOWN)
                raise
            else:
                ended(context, grpc.StatusCode.OK)

        maker = getattr(grpc, f"{kind}_rpc_method_handler")
        return maker(
            streaming if handler.response_streaming else unary,
            handler.request_deserializer,
            handler.response_serializer,
        )
