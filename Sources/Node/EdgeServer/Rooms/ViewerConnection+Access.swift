import Authentication
import EdgeTypes
import Pools
import ViewerProtocol

/// What a WebSocket keeps of its token, to be judged again later.
struct ViewerPass {
    let user: AccessKey
    let issuedMs: UnixMs
    let tags: [String]
    let hasInfo: Bool
}

extension ViewerConnection {
    /// Decides on the calls that have waited for a `subscribe`, unless one is still pending.
    func decideHeldChecks() {
        let held = heldChecks
        heldChecks = []
        for (check, ticket) in held { loop.host.decide(check, for: ticket) }
    }

    func close(for failure: TokenFailure) {
        let code: CloseCode =
            switch failure {
            case .noKeys, .throttled, .noAccessList: .tooManyRequests
            // SDKs then ask the app for a new token.
            case .revoked: .tokenExpired
            case .banned: .disconnected
            default: .badToken
            }
        close(
            code.rawValue, reason: (code == .badToken ? code.reason + ": " : "") + failure.rawValue)
    }
}
