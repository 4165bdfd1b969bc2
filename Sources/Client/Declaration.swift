/// What the nodes declare about a command: how to send it, and the rules of its arguments.
final class Declaration: Sendable {
    /// An argument's kind, with its name.
    enum Argument {
        case id(String)
        case label(String)
        case user(String)
        case request(String)
        case number(String, _ least: Int64, _ most: Int64)
        /// Only the node can check more than its size.
        case text(String)
    }

    static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

    let name: String
    let lane: Lane
    /// The arguments that follow the name at fixed places.
    let leading: [Argument]
    /// By keyword.
    let options: [String: Argument]
    /// The number, from 1, of the argument whose user's node should get the command.
    let userPlace: Int?
    /// True if it should go to the node of the order in its first argument, or in its option `ORDER`.
    let isRoutedByOrder: Bool
    /// True if it gives back what the caller holds, so that a cancelled task must still send it.
    let isCleanup: Bool

    init(
        _ name: String, _ lane: Lane, _ leading: [Argument], options: [Argument] = [],
        userPlace: Int? = nil, isRoutedByOrder: Bool = false, isCleanup: Bool = false
    ) {
        self.name = name
        self.lane = lane
        self.leading = leading
        self.options = Dictionary(uniqueKeysWithValues: options.map { ($0.name.uppercased(), $0) })
        self.userPlace = userPlace
        self.isRoutedByOrder = isRoutedByOrder
        self.isCleanup = isCleanup
    }
}

extension Declaration.Argument {
    var name: String {
        switch self {
        case .id(let name), .label(let name), .user(let name), .request(let name),
            .number(let name, _, _), .text(let name):
            name
        }
    }

    /// What the value must be, if it is not.
    func ruleBroken(by value: String) -> String? {
        var value = value
        let size = value.utf8.count
        func has(most: Int, where isAllowed: (UInt8) -> Bool) -> Bool {
            (1...most).contains(size) && value.withUTF8 { $0.allSatisfy(isAllowed) }
        }
        switch self {
        case .id: return has(most: 64, where: Self.isInID) ? nil : "1 to 64 of A-Z a-z 0-9 . _ : -"
        case .label:
            return has(most: 64, where: Self.isPrintable)
                ? nil : "1 to 64 printable ASCII characters"
        case .request:
            return has(most: 255, where: Self.isPrintable)
                ? nil : "1 to 255 printable ASCII characters"
        case .user: return (1...128).contains(size) ? nil : "1 to 128 bytes of text"
        case .number(_, let least, let most):
            guard let number = Int64(value), number < least || number > most else { return nil }
            return most == .max ? "at least \(least)" : "\(least) to \(most)"
        case .text: return size <= 65_536 ? nil : "a text of at most 64 KiB"
        }
    }

    private static func isPrintable(_ byte: UInt8) -> Bool { (0x20..<0x7f).contains(byte) }

    private static func isInID(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", ":", "-", "@": true
        default: false
        }
    }
}
