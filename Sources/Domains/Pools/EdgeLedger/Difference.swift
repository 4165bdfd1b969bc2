/// Where two records of one type first differ.
struct Difference: Equatable {
    /// A path of names: `terms.limit`; `row` where the records have no fields.
    var field = "row"
    var expected: String
    var found: String

    init(_ expected: Any, _ found: Any) {
        (self.expected, self.found) = (Self.words(expected), Self.words(found))
        let fields = Mirror(reflecting: expected).children
        for (one, other) in zip(fields, Mirror(reflecting: found).children) {
            guard let name = one.label, Self.words(one.value) != Self.words(other.value) else {
                continue
            }
            let inner = Difference(one.value, other.value)
            field = inner.field == "row" ? name : "\(name).\(inner.field)"
            (self.expected, self.found) = (inner.expected, inner.found)
            return
        }
    }

    private static func words(_ value: Any) -> String {
        let mirror = Mirror(reflecting: value)
        guard mirror.displayStyle == .optional else { return "\(value)" }
        return mirror.children.first.map { words($0.value) } ?? "none"
    }
}
