"""The comment names the number by a word, with which a sentence begins."""


def new_version():
    return """
struct Order {
  1: string item,
  2: i32 pieces,
  // Three was coupon's number: never use it again
  4: i32 customer,
  5: string note = "",
  6: optional string customer_name,
}

service Orders {
  Order place(1: Order order),
}
"""
