import EdgeTypes

/// The ids of simulated users. Clients and oracles know a user by a number; a text id contains that
/// number, so that it can be read back from an entry without the pool's keyed hash.
enum UserSpelling {
    /// The id that a user's commands carry.
    static func id(of user: UserID, _ scenario: Scenario) -> String {
        guard scenario.has(.textUsers) else { return "\(user)" }
        return text(of: user) ?? "\(user)"
    }

    /// The user as a node understands the id.
    static func name(of user: UserID, _ scenario: Scenario) -> UserName {
        guard scenario.has(.textUsers), let text = text(of: user).flatMap({ UserText($0) }) else {
            return .number(user)
        }
        return .text(text)
    }

    /// The number of the user that an entry names. Other workloads' text users keep their hash.
    static func user(_ hash: UserID, _ userText: UserText?) -> UserID {
        guard let given = userText?.description,
            let user = UserID(String(given.filter(\.isNumber).filter(\.isASCII))),
            text(of: user) == given
        else { return hash }
        return user
    }

    /// nil for a numeric user.
    private static func text(of user: UserID) -> String? {
        switch user % 9 {
        case 1: "+\(user)"
        case 2: "Auth|\(user)"
        case 4: "张三\(user)"
        case 5: "\(user) "
        case 7: "oXkLqZtYbWcVdEfGhIjK_m-\(user)"
        case 8: String(repeating: "x", count: Limits.userBytes - "\(user)".count) + "\(user)"
        default: nil
        }
    }
}

extension Claim {
    var simulatedUser: UserID { UserSpelling.user(user, userText) }
}

extension OrderReserved {
    var simulatedUser: UserID { UserSpelling.user(user, userText) }
}
