/// The value of the setting `strict`. Each level has the rules of those before it.
enum StrictLevel: String, CaseIterable {
    case off = "false"
    /// The rules of release 0.3.
    case first = "true"
    /// Adds the rules of release 0.4.
    case second = "0.4"

    static let newest = second

    init(_ text: String) throws {
        let switched = (try? NodeSettings.flag(text)).map { $0 ? Self.first : .off }
        guard let level = Self(rawValue: text) ?? switched else {
            throw NodeSettings.Complaint(
                "expected true or false, or the level \(Self.newest.rawValue)")
        }
        self = level
    }

    func includes(_ level: Self) -> Bool { Self.allCases.drop { $0 != level }.contains(self) }
}
