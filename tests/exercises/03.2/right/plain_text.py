"""Version 1 edited by hand, with the next free numbers for the new fields."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon: never use this number again
  4: i32 customer,
  5: string note = "",
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
