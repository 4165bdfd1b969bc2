import Foundation

/// The environment variables `DOWNPOUR_MARKET_…`. Each service reads its own when it starts.
///
/// With `_FILE` appended, a variable names a file that holds the value.
struct Settings: Sendable {
    static let prefix = "DOWNPOUR_MARKET_"

    var environment = ProcessInfo.processInfo.environment

    /// - Returns: nil if the setting is absent or empty.
    func text(_ name: String) throws(SettingError) -> String? {
        let text = try variable(Self.prefix + name)?.trimmingCharacters(in: .whitespacesAndNewlines)
        return text?.isEmpty == true ? nil : text
    }

    func integer(
        _ name: String, default fallback: Int64, in range: ClosedRange<Int64>
    ) throws(SettingError) -> Int64 {
        guard let text = try text(name) else { return fallback }
        guard let number = Int64(text), range.contains(number) else {
            throw SettingError(
                name, "is \(text); use an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func flag(_ name: String) throws(SettingError) -> Bool {
        switch try text(name)?.lowercased() {
        case nil, "false", "0", "no", "off": return false
        case "true", "1", "yes", "on": return true
        case let text?: throw SettingError(name, "is \(text); use true or false")
        }
    }

    /// Any variable by its full name, such as one that the market shares with the edge.
    func variable(_ name: String) throws(SettingError) -> String? {
        guard let path = environment[name + "_FILE"] else { return environment[name] }
        guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
            throw SettingError(
                variable: name + "_FILE", "names \(path), which cannot be read as text")
        }
        return text.trimmingCharacters(in: CharacterSet.newlines.union(["\u{FEFF}"]))
    }
}

/// A setting is wrong. Messages leave out values that may hold a password.
struct SettingError: Error, CustomStringConvertible {
    let description: String

    init(_ name: String, _ problem: String) { self.init(variable: Settings.prefix + name, problem) }
    init(variable: String, _ problem: String) { description = "\(variable) \(problem)" }
}
