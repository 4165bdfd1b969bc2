import HTTPCalls

extension HTTPCall {
    /// A GET of a node's admin API. It uses no proxy, which could read the admin token.
    package static func toNode(_ url: String, timeoutMs: Int) -> HTTPCall {
        var call = HTTPCall("GET", url, timeoutMs: timeoutMs)
        call.usesProxy = false
        return call
    }
}
