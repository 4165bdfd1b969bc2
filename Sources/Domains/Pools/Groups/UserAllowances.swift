public import EdgeTypes

/// How many more units one limit allows a user.
public struct UserAllowance: Equatable, Sendable {
    public let limit: UserLimit
    /// What the limit is set to.
    public let value: Int64
    public let left: Int64

    public init(_ limit: UserLimit, of value: Int64, left: Int64) {
        (self.limit, self.value, self.left) = (limit, value, left)
    }
}

/// A shard's reply to `Request.asksLimits`. A rain lists only the limits that are reached.
public struct UserAllowances: Sendable {
    /// The pool's regions. Each counts its own users, and the reply is about one of them.
    public let regions: [Text64]
    public var items: [UserAllowance] = []

    var value: Value {
        let rows = items.map {
            Value.array([.text($0.limit.rawValue), .integer($0.value), .integer($0.left)])
        }
        return .map([
            .init("regions", .array(regions.map { .text($0.description) })),
            .init("limits", .array(rows)),
        ])
    }
}

extension UserAllowances {
    /// Nil for any other reply.
    public init?(_ value: Value) {
        guard case .map(let fields) = value, fields.count == 2,
            case .array(let names) = fields[0].value, case .array(let rows) = fields[1].value
        else { return nil }
        regions = names.compactMap {
            if case .text(let name) = $0 { Text64(name.utf8) } else { nil }
        }
        for case .array(let row) in rows where row.count == 3 {
            guard case .text(let name) = row[0], let limit = UserLimit(rawValue: name),
                case .integer(let value) = row[1], case .integer(let left) = row[2]
            else { return nil }
            items.append(UserAllowance(limit, of: value, left: left))
        }
    }
}
