import Foundation
import HTTPCalls
import Logging
import Strictness
import Synchronization

extension HTTPCall {
    private static let hasWarnedOfProxy = Atomic(false)

    /// A GET of a node's admin API. Whether it may use a proxy depends on this command's own
    /// `DOWNPOUR_STRICT`, because asking the node for its level would be such a call.
    package static func toNode(_ url: String, timeoutMs: Int) -> HTTPCall {
        let level = (try? Secret.read("STRICT")).flatMap { StrictLevel($0) } ?? .off
        let isStrict = Rules(level: level).has(.directCommands)
        var call = HTTPCall("GET", url, timeoutMs: timeoutMs)
        switch Proxies().route(toNode: url, isStrict: isStrict) {
        case .direct: call.usesProxy = false
        case .proxy(let variable):
            if hasWarnedOfProxy.exchange(true, ordering: .relaxed) { break }
            Console.note(
                "downpour: warning: calls to nodes go through the proxy in \(variable), which can "
                    + "read the admin token unless they use TLS; add the nodes to no_proxy, or set "
                    + "DOWNPOUR_STRICT=\(StrictRule.directCommands.entry.level.rawValue) for this command",
                as: .warning)
        }
        return call
    }
}
