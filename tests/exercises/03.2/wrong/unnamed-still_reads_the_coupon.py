"""Keeps the number by keeping the field, under another name."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  3: optional string DEPRECATED_coupon,
  4: i32 customer,
  5: optional string note = "",
  6: optional string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
