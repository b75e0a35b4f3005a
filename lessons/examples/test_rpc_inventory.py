"""Partition and crash the inventory server while a client is retrying."""

PROGRAM = "rpc_inventory.py"


def test_each_request_is_applied_once_despite_a_partition_and_a_crash(fault_lab, run):
    address = f"127.0.0.1:{fault_lab.free_port()}"
    server = run(PROGRAM, "serve", INVENTORY_ADDRESS=address)
    server.expect("listening")
    network = fault_lab.proxy(address)

    def adjust(request_id, change):
        return run(PROGRAM, "adjust", request_id, "bicycle", str(change), INVENTORY_ADDRESS=network.url)

    network.blackhole()
    client = adjust("delivery-1", 5)
    client.expect("retrying")
    network.heal()
    client.expect(r"\b5 in stock")
    adjust("order-1", -2).expect(r"\b3 in stock")

    # A new client repeats the first request, and a new server must return the original reply.
    server.kill()
    client = adjust("delivery-1", 5)
    client.expect("retrying")
    server = run(PROGRAM, "serve", INVENTORY_ADDRESS=address)
    client.expect(r"\b5 in stock")

    adjust("delivery-1", 7).expect("ALREADY_EXISTS")
    adjust("order-2", -4).expect("only 3 in stock")

    # A refusal is final too, so a delayed duplicate cannot take items that have arrived since.
    adjust("delivery-2", 10).expect(r"\b13 in stock")
    adjust("order-2", -4).expect("only 3 in stock")

    assert server.terminate() == 0
    client = adjust("order-3", -1)
    client.expect("retrying")
    assert client.terminate() == 1
    client.expect("outcome is unknown")
