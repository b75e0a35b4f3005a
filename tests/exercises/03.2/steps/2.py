def new_version():
    """Return version 2 of orders.thrift as a string."""
    return """
    struct Order {
      1: string item,
      2: i32 pieces,
      // Field ID 3 was the coupon. Old clients still send it, so do not reuse this ID.
      4: i32 customer,
    }

    service Orders {
      Order place(1: Order order),
    }
    """
