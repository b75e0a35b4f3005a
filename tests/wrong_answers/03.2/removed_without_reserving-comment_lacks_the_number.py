"""The comment says that coupon is gone, but not which number it had. Breaks 'a comment names its number'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // coupon was removed in version 2
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
