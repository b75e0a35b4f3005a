"""The customer's name has the type of the customer's number, so no client can send one."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon in version 1: never use it again
  4: i32 customer,
  5: string note = "",
  6: optional i32 customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
