import Foundation
import HTTPCalls
import TextFiles

/// The environment variables `DOWNPOUR_MARKET_…`. Each service reads its own when it starts.
///
/// With `_FILE` appended, a variable names a file that holds the value.
struct Settings: Sendable {
    static let prefix = "DOWNPOUR_MARKET_"

    private static let names: Set = [
        "METRICS_TOKEN", "PUBLIC_URL", "REQUEST_LOG",
        "COUPON_CAP", "OPERATOR_LIMITS", "REVIEW_GOODS", "VERIFIED_EMAIL", "VERIFIED_SHOWS",
        "AD_CLICK_RATE", "BANNED_WORDS", "BANNED_WORDS_ACTION", "BEHIND_PROXY", "CACHE_MIB",
        "CARS", "STARTER_GIFTS",
        "CACHE_URL", "CLOCK_OFFSET_PATH", "COMMENTS_URL", "COMMENT_RATE", "COMMISSION_RATE",
        "DATABASE_URL", "DEPOSIT_RATE", "DETAIL_DEADLINE_MS", "DETAIL_MAX_AGE_SECONDS", "EDGE",
        "EDGE_CA", "EDGE_PASSWORD", "EDGE_PUBLIC_URL", "EDGE_TLS", "EDGE_USER", "LEASE_SECONDS",
        "MAX_STREAMS", "STREAM_API_URL", "STREAM_HLS_URL", "STREAM_PUBLISH_URL",
        "STREAM_WEBRTC_URL",
        "OPERATOR_DAILY_FEN", "PAYMENT_PROVIDERS", "SETTLEMENT_DAYS", "UNPAID_PER_DAY",
        "REPLY_DAYS", "RETURN_DAYS", "RETURN_RECEIPT_DAYS", "SHIP_DAYS",
        "MAIL_FROM", "PASSWORD_COST", "PAY_SECONDS", "PRICE_URL", "READ_URLS", "SEARCH_URL",
        "SIGN_IN_RATE", "SMTP_URL", "TIME_ZONE", "VIEW_RATE",
        "SMS_COUNTRIES", "SMS_PER_ADDRESS", "SMS_PER_DAY", "SMS_PER_NUMBER", "SMS_SECRET",
        "SMS_URL",
        "WECHAT_APP_ID", "WECHAT_PAY_PROVIDER", "WECHAT_SECRET", "WECHAT_URL",
        "DEFAULT_RETENTION", "PHOTOS_URL", "SEARCH_INDEX_SETTINGS", "WALLET_REGION", "MAX_PHOTOS",
        "EDGE_ADMIN_TOKEN", "EDGE_ADMIN_URL",
    ]

    var environment = ProcessInfo.processInfo.environment

    /// The variables that no service reads. They are probably misspelt.
    var unknown: [String] {
        environment.keys.sorted().filter { variable in
            guard variable.hasPrefix(Self.prefix) else { return false }
            let name = String(variable.dropFirst(Self.prefix.count))
            // Kubernetes sets these for a service that is called downpour-market.
            if name.hasPrefix("PORT") || name.hasPrefix("SERVICE_") { return false }
            return !Self.names.contains(name.hasSuffix("_FILE") ? String(name.dropLast(5)) : name)
        }
    }

    /// - Returns: nil if the setting is absent or empty.
    func text(_ name: String) throws(SettingError) -> String? {
        precondition(Self.names.contains(name), "\(name) is missing from Settings.names")
        let text = try variable(Self.prefix + name)?.trimmingCharacters(in: .whitespacesAndNewlines)
        return text?.isEmpty == true ? nil : text
    }

    /// The URL of a server that the market calls. It needs TLS, or says that it does not.
    func serverURL(_ name: String) throws(SettingError) -> String? {
        guard let url = try text(name) else { return nil }
        do { return try ClearText.checked(url) } catch { throw SettingError(name, "\(error)") }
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

    func flag(_ name: String, default fallback: Bool = false) throws(SettingError) -> Bool {
        switch try text(name)?.lowercased() {
        case nil: return fallback
        case "false", "0", "no", "off": return false
        case "true", "1", "yes", "on": return true
        case let text?: throw SettingError(name, "is \(text); use true or false")
        }
    }

    /// False in a shop whose pages and mails do not mention cars. The API has them either way.
    var hasCars: Bool {
        get throws(SettingError) { try flag("CARS", default: true) }
    }

    /// The variables that still have the value of an example or a template, even inside a URL.
    var placeholders: [String] {
        let marks =
            /(?:^|[^a-z])(?:replace|change)[-_ ]?(?:me|this|it)(?:$|[^a-z])|placeholder|your[-_ ]?(?:secret|password|token|key)|\$\{\w+\}|\{\{[\w .]+\}\}|<[\w .\-]+>/
        let shared = ["DOWNPOUR_TOKEN_KEY", EdgeAdminAPI.tokenVariable]
        return (shared + Self.names.map { Self.prefix + $0 }).sorted().filter {
            (try? variable($0))?.lowercased().contains(marks) ?? false
        }
    }

    /// Rejects a placeholder, which anyone can guess, and a typing error in the name of a setting,
    /// which would leave that setting at its default. A wrong or swapped letter is two differences.
    func rejectMistakes() throws(SettingError) {
        let unfilled = placeholders
        if let first = unfilled.first {
            let others = unfilled.dropFirst().map { ", and so has \($0)" }.joined()
            throw SettingError(
                variable: first, "has a placeholder\(others); give a real value, or remove it")
        }
        let unset = Self.names.sorted().map { Self.prefix + $0 }
            .filter { environment[$0] == nil && environment[$0 + "_FILE"] == nil }
            .flatMap { [$0, $0 + "_FILE"] }
        for variable in unknown {
            let given = variable.uppercased()
            if let meant = unset.first(where: { given.difference(from: $0).count <= 2 }) {
                throw SettingError(
                    variable: variable, "is not a setting; rename it to \(meant), or remove it")
            }
        }
    }

    /// Any variable by its full name, such as one that the market shares with the edge.
    func variable(_ name: String) throws(SettingError) -> String? {
        guard let path = environment[name + "_FILE"] else { return environment[name] }
        do { return try SecretFile.read(path) } catch {
            throw SettingError(variable: name + "_FILE", "cannot be read as text: \(error)")
        }
    }
}

/// A setting is wrong. Messages leave out values that may hold a password.
struct SettingError: Error, CustomStringConvertible {
    let description: String

    init(_ name: String, _ problem: String) { self.init(variable: Settings.prefix + name, problem) }
    init(variable: String, _ problem: String) { description = "\(variable) \(problem)" }
}
