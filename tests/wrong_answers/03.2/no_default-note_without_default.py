"""The note is optional but has no default, so it is None. Breaks 'a note is empty where nobody wrote one'."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // 3 was coupon: never use this number again
  4: i32 customer,
  5: optional string note,
  6: string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
