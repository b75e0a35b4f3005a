"""An order without a customer becomes customer 0's."""


def new_version():
    return """
// Orders, version 2.

struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was the coupon. Nobody may use this number again.
  4: i32 customer = 0,
  5: optional string note = "",
  6: optional string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
