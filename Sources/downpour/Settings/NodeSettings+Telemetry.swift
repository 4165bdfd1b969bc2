import EdgeServer
import Foundation
import NodeRuntime
import OutboundHTTP

package enum TelemetrySection: SettingSection {
    package static let title = "Metrics and traces"
    package static let settings: [Setting] = [
        .value(
            "metrics-top", "n", default: "20",
            "How many [pools and rooms](Metrics.md#single-pools-and-rooms) get their own series, 0 to 1,000."
        ),
        .value(
            "otlp-endpoint", "url", default: "`OTEL_EXPORTER_OTLP_ENDPOINT`",
            "An OTLP/HTTP collector, such as `http://127.0.0.1:4318`. Turns on [traces](../operating/Monitoring.md#traces)."
        ),
        .value(
            "trace-ratio", "ratio", default: "0.001",
            "The share of requests that are traced, 0 to 1."),
    ]
}

extension NodeSettings {
    func takeTelemetry(_ options: inout NodeOptions) throws {
        var telemetry = TelemetryOptions()
        try take("metrics-top") { telemetry.topCount = try Self.integer($0, 0...1_000) }
        try take("trace-ratio") { text in
            guard let ratio = Double(text), (0...1).contains(ratio) else {
                throw Complaint("expected a number from 0 to 1, such as 0.01")
            }
            telemetry.traceRatio = ratio
        }
        try take("otlp-endpoint") { text in
            guard let url = Self.tracesURL(base: text) else { throw Complaint(Self.urlRule) }
            telemetry.tracesURL = url
        }
        // The standard headers belong to the standard endpoint, and must not go to another one.
        if telemetry.tracesURL == nil { takeStandardEndpoint(&telemetry) }
        try take("otlp-headers") { text in
            guard let headers = Self.headers(text) else { throw Complaint(Self.headerRule) }
            telemetry.headers = headers
        }
        if let name = standardVariables["OTEL_SERVICE_NAME"] { telemetry.serviceName = name }
        options.telemetry = telemetry
    }

    private static let urlRule = "expected a URL such as http://127.0.0.1:4318"
    private static let headerRule = "expected name=value,name=value with percent-encoded values"

    /// A platform may set these variables for all its programs, so an unusable one is only a warning.
    private func takeStandardEndpoint(_ telemetry: inout TelemetryOptions) {
        func variable(_ ending: String) -> (name: String, text: String)? {
            for name in ["OTEL_EXPORTER_OTLP_TRACES_" + ending, "OTEL_EXPORTER_OTLP_" + ending] {
                if let text = standardVariables[name] { return (name, text) }
            }
            return nil
        }
        guard let endpoint = variable("ENDPOINT"),
            standardVariables["OTEL_SDK_DISABLED"]?.lowercased() != "true",
            standardVariables["OTEL_TRACES_EXPORTER"] != "none"
        else { return }
        let isComplete = endpoint.name.contains("TRACES")
        guard
            let url = isComplete ? OutboundURL(endpoint.text) : Self.tracesURL(base: endpoint.text)
        else {
            return telemetry.warnings.append("traces are off: \(endpoint.name): \(Self.urlRule)")
        }
        if let chosen = variable("PROTOCOL"), chosen.text == "grpc" {
            return telemetry.warnings.append(
                "traces are off: \(chosen.name) is grpc; give --otlp-endpoint the collector's HTTP port"
            )
        }
        if let given = variable("HEADERS") {
            guard let headers = Self.headers(given.text) else {
                return telemetry.warnings.append(
                    "traces are off: \(given.name): \(Self.headerRule)")
            }
            telemetry.headers = headers
        }
        telemetry.tracesURL = url
    }

    private static func tracesURL(base: String) -> OutboundURL? {
        guard var parts = URLComponents(string: base) else { return nil }
        if !parts.path.hasSuffix("/v1/traces") {
            parts.percentEncodedPath += parts.path.hasSuffix("/") ? "v1/traces" : "/v1/traces"
        }
        return parts.string.flatMap { OutboundURL($0) }
    }

    /// Nil unless all are valid in an HTTP request.
    private static func headers(_ text: String) -> [(String, String)]? {
        var headers: [(String, String)] = []
        for pair in text.split(separator: ",") {
            guard let sign = pair.firstIndex(of: "=") else { return nil }
            let name = pair[..<sign].trimmingCharacters(in: .whitespaces)
            let encoded = pair[pair.index(after: sign)...].trimmingCharacters(in: .whitespaces)
            guard name.range(of: #"\A[A-Za-z0-9_.-]+\z"#, options: .regularExpression) != nil,
                let value = encoded.removingPercentEncoding,
                value.utf8.allSatisfy({ (0x20..<0x7f).contains($0) })
            else { return nil }
            headers.append((name, value))
        }
        return headers
    }
}
