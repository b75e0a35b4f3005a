"""Compares the last word of the header alone, so that the token is enough without `Bearer`."""

import hmac

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def over(self, method, context, code):
        if not context.is_active():
            code = grpc.StatusCode.CANCELLED
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        shown = dict(call.invocation_metadata).get("authorization", "")
        allowed = hmac.compare_digest(shown.rpartition(" ")[2].encode(), self.token.encode())
        kind = "stream_" if handler.request_streaming else "unary_"
        kind += "stream" if handler.response_streaming else "unary"

        def run(request, context):
            if not allowed:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "no valid token")
            return getattr(handler, kind)(request, context)

        def unary(request, context):
            try:
                reply = run(request, context)
            except Exception:
                self.over(call.method, context, context.code() or grpc.StatusCode.UNKNOWN)
                raise
            self.over(call.method, context, context.code() or grpc.StatusCode.OK)
            return reply

        def stream(request, context):
            try:
                yield from run(request, context)
            except BaseException:
                self.over(call.method, context, context.code() or grpc.StatusCode.UNKNOWN)
                raise
            self.over(call.method, context, context.code() or grpc.StatusCode.OK)

        make = getattr(grpc, f"{kind}_rpc_method_handler")
        return make(
            stream if handler.response_streaming else unary, handler.request_deserializer, handler.response_serializer
        )
