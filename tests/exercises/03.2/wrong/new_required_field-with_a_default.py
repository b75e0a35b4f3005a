"""The note is required, with a default: Python lets that pass, other languages refuse old orders."""


def new_version():
    return """
// Orders, version 2.

struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was the coupon. Nobody may use this number again.
  4: i32 customer,
  5: required string note = "",
  6: optional string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
