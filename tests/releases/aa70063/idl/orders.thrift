// Version 1 of the order schema. In exercise 03.2, you write version 2.

struct Order {
  1: string item,
  2: i32 quantity,
  3: optional string coupon,
  4: i32 customer,
}

service Orders {
  Order place(1: Order order),
}
