import EdgeServer
import Foundation
import HTTPCalls
import OutboundHTTP

extension Parse {
    static func collector(_ text: String) throws -> OutboundURL {
        guard let url = NodeSettings.tracesURL(base: try serverURL(text)) else {
            throw Complaint(NodeSettings.urlRule)
        }
        return url
    }

    static func traceHeaders(_ text: String) throws -> [(String, String)] {
        guard let headers = NodeSettings.headers(text) else {
            throw Complaint(NodeSettings.headerRule)
        }
        return headers
    }
}

extension NodeSettings {
    /// Reads OpenTelemetry's own variables.
    func takeStandardVariables(_ telemetry: inout TelemetryOptions) {
        // The standard headers belong to the standard endpoint, and must not go to another one.
        if telemetry.tracesURL == nil { takeStandardEndpoint(&telemetry) }
        if let text = standardVariables["OTEL_RESOURCE_ATTRIBUTES"], telemetry.tracesURL != nil {
            if let pairs = Self.pairs(text) {
                telemetry.resource = Dictionary(pairs) { $1 }
            } else {
                telemetry.warnings.append("OTEL_RESOURCE_ATTRIBUTES is ignored: \(Self.headerRule)")
            }
        }
        if let name = standardVariables["OTEL_SERVICE_NAME"] {
            telemetry.resource["service.name"] = name
        }
    }

    fileprivate static let urlRule = "expected a URL such as http://127.0.0.1:4318"
    fileprivate static let headerRule = "expected name=value,name=value with percent-encoded values"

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
        let place: String
        do { place = try ClearText.checked(endpoint.text) } catch {
            return telemetry.warnings.append("traces are off: \(endpoint.name) \(error)")
        }
        let isComplete = endpoint.name.contains("TRACES")
        guard let url = isComplete ? OutboundURL(place) : Self.tracesURL(base: place) else {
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

    fileprivate static func tracesURL(base: String) -> OutboundURL? {
        guard var parts = URLComponents(string: base) else { return nil }
        if !parts.path.hasSuffix("/v1/traces") {
            parts.percentEncodedPath += parts.path.hasSuffix("/") ? "v1/traces" : "/v1/traces"
        }
        return parts.string.flatMap { OutboundURL($0) }
    }

    /// Nil unless all are valid in an HTTP request.
    fileprivate static func headers(_ text: String) -> [(String, String)]? {
        guard let headers = pairs(text) else { return nil }
        let isValid = headers.allSatisfy { name, value in
            name.range(of: #"\A[A-Za-z0-9_.-]+\z"#, options: .regularExpression) != nil
                && value.utf8.allSatisfy { (0x20..<0x7f).contains($0) }
        }
        return isValid ? headers : nil
    }

    private static func pairs(_ text: String) -> [(String, String)]? {
        var pairs: [(String, String)] = []
        for pair in text.split(separator: ",") {
            guard let sign = pair.firstIndex(of: "=") else { return nil }
            let name = pair[..<sign].trimmingCharacters(in: .whitespaces)
            let encoded = pair[pair.index(after: sign)...].trimmingCharacters(in: .whitespaces)
            guard !name.isEmpty, let value = encoded.removingPercentEncoding else { return nil }
            pairs.append((name, value))
        }
        return pairs
    }
}
