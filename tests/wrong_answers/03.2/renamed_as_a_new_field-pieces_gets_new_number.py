"""Treats the renamed field as a new one with number 7, so the quantity is lost. Breaks 'old and new understand each
other'."""


def new_version():
    return """
struct Order {
  1: string item,
  7: i32 pieces,
  // 3 was coupon: never use this number again
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
