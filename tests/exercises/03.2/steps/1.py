def new_version():
    """Return version 2 of orders.thrift as a string."""
    return """
    struct Order {
      1: string item,
      2: i32 pieces,
      3: optional string coupon,
      4: i32 customer,
    }

    service Orders {
      Order place(1: Order order),
    }
    """
