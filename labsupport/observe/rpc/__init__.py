"""Observe the gRPC calls of unchanged programs at both ends, and work out which messages arrived.

The wiretap cannot do this, because protobuf's encoding has no field names. Interceptors cannot either, because they
must be present when a channel or a server is created. `client` and `server` therefore wrap functions inside grpcio.
Each call carries an ID in its metadata, by which `exchanges` joins the observations of its two ends.
"""

# In a spawned process, importing grpc loads this package's hooks, so none of them may be half loaded by then.
import grpc  # noqa: F401
