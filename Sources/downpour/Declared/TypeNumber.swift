/// A number as a type. ArgumentParser wants a type for each subcommand, and these make one for each
/// row of a table of any length.
protocol TypeNumber: SendableMetatype {
    static var value: Int { get }
}

/// The types of the numbers from 0 to `count - 1`.
func typeNumbers(_ count: Int) -> [any TypeNumber.Type] {
    var numbers: [any TypeNumber.Type] = [Zero.self]
    while numbers.count < count { numbers.append(numbers[numbers.count - 1].next) }
    return numbers
}

extension TypeNumber {
    fileprivate static var next: any TypeNumber.Type { Successor<Self>.self }
}

private enum Zero: TypeNumber {
    static var value: Int { 0 }
}

private enum Successor<Previous: TypeNumber>: TypeNumber {
    static var value: Int { Previous.value + 1 }
}
