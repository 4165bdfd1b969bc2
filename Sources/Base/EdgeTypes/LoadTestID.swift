/// The ids that are reserved for the pools and rooms of `downpour load`, and for trials. They have no
/// events, and their wins are in no view that a team pays from.
///
/// The mark is in the id because only the id is in every place that makes an event: in a record, in a
/// row of `claims`, and in the order of an archived sale.
public enum LoadTestID {
    public static let prefix = "downpour-load."
    private static let bytes = Array(prefix.utf8)

    public static func matches(_ id: Text64) -> Bool {
        Int(id.count) >= bytes.count && bytes.indices.allSatisfy { id.byte($0) == bytes[$0] }
    }

    /// An SQL condition that holds unless the column has such an id.
    public static func sqlExcluding(_ column: String) -> String {
        "SUBSTR(\(column), 1, \(bytes.count)) <> '\(prefix)'"
    }

    /// True if the subject of an event is such a pool or room.
    public static func isSubject(_ subject: Text64, of type: EventType) -> Bool {
        switch type {
        case .stockWithdrawn, .stockClosed, .stockRefilled, .stockResolved, .rainClosed,
            .rainClaimed, .rainPrize, .rainSettled, .rainResolved, .roomOpened, .roomClosed,
            .giftSent, .chatSent:
            matches(subject)
        default: false
        }
    }
}
