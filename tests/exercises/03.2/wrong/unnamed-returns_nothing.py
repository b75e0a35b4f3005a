"""The method does not return the order any more."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon in version 1: never use it again
  4: i32 customer,
  5: string note = "",
  6: optional string customer_name,
}

service Orders {
  void place(1: Order order),
}
"""
