import CLIShared

/// Finds `DOWNPOUR_…` variables that nothing reads. A misspelt one would leave a setting at its
/// default without a word, such as a token check that is off.
package enum UnknownVariables {
    private static let prefix = "DOWNPOUR_"

    private static let settings: [String] = Setting.all.flatMap { setting in
        setting.hasFile ? [setting.variable, setting.variable + "_FILE"] : [setting.variable]
    }

    /// Read by other commands and scripts, which often share a node's environment.
    private static let others: Set = ["RESP_USER", "RESP_USER_FILE", "BINARY", "IMAGE"]

    /// One problem for each variable that was plainly meant as a setting which is not set.
    package static func problems(_ environment: [String: String]) -> [String] {
        unknown(environment).compactMap { variable in
            meant(by: variable, environment).map {
                "\(variable) is not a setting; rename it to \($0), or remove it"
            }
        }
    }

    /// One warning for each other unknown variable. Values are left out, since they may be secrets.
    package static func warnings(_ environment: [String: String]) -> [String] {
        unknown(environment).filter { meant(by: $0, environment) == nil }.map {
            "\($0) is not a setting and is ignored; the nearest is \(nearest($0))"
        }
    }

    private static func unknown(_ environment: [String: String]) -> [String] {
        environment.keys.sorted().filter { variable in
            guard variable.hasPrefix(prefix), !settings.contains(variable) else { return false }
            let name = String(variable.dropFirst(prefix.count))
            if others.contains(name) || name.hasPrefix("MARKET_") { return false }
            return !isFromKubernetes(name, value: environment[variable] ?? "")
        }
    }

    /// The unset setting from which a variable differs only by a typing error, a missing `_URL`
    /// or an extra `_FILE`. A wrong or swapped letter is two differences.
    private static func meant(by variable: String, _ environment: [String: String]) -> String? {
        let (given, setting) = (variable.uppercased(), nearest(variable))
        let isNear =
            given.difference(from: setting).count <= 2 || setting == given + "_URL"
            || given == setting + "_FILE"
        return isNear && environment[setting] == nil ? setting : nil
    }

    /// Kubernetes describes each service in variables: for one named `downpour-bus`, in
    /// `DOWNPOUR_BUS_PORT=tcp://…`, `…_PORT_7602_TCP…`, `…_SERVICE_HOST` and `…_SERVICE_PORT…`.
    private static func isFromKubernetes(_ name: String, value: String) -> Bool {
        let words = name.split(separator: "_")
        if words.last == "PORT", value.contains("://") { return true }
        return zip(words, words.dropFirst()).contains { word, next in
            word == "SERVICE" && (next == "HOST" || next == "PORT")
                || word == "PORT" && UInt16(next) != nil
        }
    }

    /// A missing or an extra last word counts as less than two wrong letters, but more than one.
    private static func nearest(_ variable: String) -> String {
        let given = variable.uppercased()
        let stem = { (name: String) in name.split(separator: "_").dropLast().joined(separator: "_")
        }
        let ranked: [(Int, String)] = settings.map { setting in
            let differsByWord = stem(setting) == given || setting == stem(given)
            return (differsByWord ? 3 : 2 * Spelling.distance(given, setting), setting)
        }
        return ranked.min { $0 < $1 }?.1 ?? prefix
    }
}
