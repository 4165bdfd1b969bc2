import ArgumentParser
import Foundation

/// `HOST:PORT`, with an IPv6 host in brackets. Port 0 is any free port.
struct ListenAddress: ExpressibleByArgument, CustomStringConvertible, Sendable {
    static let standard = ListenAddress(argument: "127.0.0.1:7700")!

    let host: String
    var port: Int

    init?(argument text: String) {
        guard let colon = text.lastIndex(of: ":"), colon > text.startIndex,
            let port = UInt16(text[colon...].dropFirst())
        else { return nil }
        host = text[..<colon].trimmingCharacters(in: ["[", "]"])
        self.port = Int(port)
    }

    var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
