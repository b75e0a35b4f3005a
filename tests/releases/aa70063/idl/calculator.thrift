// The services of lesson 03. The Thrift IDL is described at https://thrift.apache.org/docs/idl

enum Operation { ADD = 1, SUBTRACT = 2, MULTIPLY = 3, DIVIDE = 4 }

struct Item {
  1: string sku,
  2: i32 quantity,
}

// The server throws this exception when a calculation has no result.
exception CannotCalculate {
  1: i32 operation,
  2: string reason,
}

service Calculator {
  double calculate(1: Operation operation, 2: i64 left, 3: i64 right)
    throws (1: CannotCalculate refused)
}

// The experiments and exercise 03.3 use this service.
service Shop {
  Item find(1: string sku),
  oneway void note(1: string text),
}
