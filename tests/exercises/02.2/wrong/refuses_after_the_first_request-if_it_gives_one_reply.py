"""Refuses a stranger who is to get one reply by a handler for one request, also where he may send many."""

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def over(self, method, code):
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None

        def refuse(_, context):
            self.over(call.method, grpc.StatusCode.UNAUTHENTICATED)
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "show a valid token")

        if dict(call.invocation_metadata).get("authorization") != f"Bearer {self.token}":
            if handler.response_streaming:
                return grpc.stream_stream_rpc_method_handler(refuse)
            return grpc.unary_unary_rpc_method_handler(refuse)  # begins with the first request

        kind = "stream_" if handler.request_streaming else "unary_"
        kind += "stream" if handler.response_streaming else "unary"
        method = getattr(handler, kind)

        def many(argument, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                yield from method(argument, context) if handler.response_streaming else [method(argument, context)]
                code = grpc.StatusCode.OK
            finally:
                self.over(call.method, context.code() or code if context.is_active() else grpc.StatusCode.CANCELLED)

        def one(argument, context):
            [reply] = many(argument, context)
            return reply

        make = getattr(grpc, f"{kind}_rpc_method_handler")
        guarded = many if handler.response_streaming else one
        return make(guarded, handler.request_deserializer, handler.response_serializer)
