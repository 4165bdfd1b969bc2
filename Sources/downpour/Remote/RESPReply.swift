/// One reply, flat: outcomes, lists and maps of RESP2 are all such arrays.
struct RESPReply {
    enum Value {
        case text(String)
        case number(Int64)
        case null
    }

    var values: [Value] = []
    var isError = false

    init(values: [Value] = []) { self.values = values }

    init(error: String) {
        values = [.text(error)]
        isError = true
    }

    /// An outcome, `OK`, or what an error says.
    var text: String { text(0) ?? "" }

    func text(_ place: Int) -> String? {
        guard place < values.count, case .text(let text) = values[place] else { return nil }
        return text
    }

    func number(_ place: Int) -> Int64? {
        guard place < values.count, case .number(let number) = values[place] else { return nil }
        return number
    }

    /// A number of a map.
    subscript(name: String) -> Int64? {
        stride(from: 0, to: values.count, by: 2).first { text($0) == name }
            .flatMap { number($0 + 1) }
    }

    /// The same is to be sent again: nothing was applied, or nobody knows.
    var saysTryAgain: Bool {
        isError && ["TRYAGAIN ", "UNKNOWN ", "THROTTLED "].contains { text.hasPrefix($0) }
    }
}
