"""Records after the method, where an aborted call never arrives."""

import hmac

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        shown = dict(call.invocation_metadata).get("authorization", "")
        known = hmac.compare_digest(shown.encode(), f"Bearer {self.token}".encode())
        kind = "stream_" if handler.request_streaming else "unary_"
        kind += "stream" if handler.response_streaming else "unary"
        method = getattr(handler, kind)

        def many(argument, context):
            if not known:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "show your token")
            yield from method(argument, context) if handler.response_streaming else [method(argument, context)]
            code = context.code() or grpc.StatusCode.OK
            self.record(call.method, code)
            self.log(f"{call.method} {code.name}")

        def one(argument, context):
            [reply] = many(argument, context)
            return reply

        guarded = many if handler.response_streaming else one
        make = getattr(grpc, f"{kind}_rpc_method_handler")
        return make(guarded, handler.request_deserializer, handler.response_serializer)
