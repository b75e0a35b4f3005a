"""One API process that keeps its pledges in a dictionary, which is all that the first milestone asks for."""

from concurrent import futures

import grpc
import telethon_pb2 as pb
import telethon_pb2_grpc as rpc


class Pledges(rpc.PledgesServicer):
    def __init__(self):
        self.statuses = {}

    def Make(self, request, context):
        if not request.id or not request.donor or request.cents < 1:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "invalid pledge")
        status = self.statuses.setdefault(request.id, pb.Status(pledge=request, state=pb.PENDING))
        if status.pledge != request:
            context.abort(grpc.StatusCode.ALREADY_EXISTS, "another pledge has this ID")
        return status

    def Get(self, request, context):
        if request.id not in self.statuses:
            context.abort(grpc.StatusCode.NOT_FOUND, "no such pledge")
        return self.statuses[request.id]


def run_telethon(role, env):
    server = grpc.server(futures.ThreadPoolExecutor(4))
    rpc.add_PledgesServicer_to_server(Pledges(), server)
    server.add_insecure_port(env["API_ADDRESS"])
    server.start()
    server.wait_for_termination()
