import EdgeTypes
import Rooms

extension TokenVerifier {
    /// Verifies a viewer's token, and reads the claims that only rooms use.
    func verdict(on token: [UInt8], nowMs: UnixMs) -> TokenVerdict {
        switch token.withUnsafeBytes({ verify($0, nowMs: nowMs) }) {
        case .failure(let failure): return failure == .expired ? .expired : .invalid
        case .success(let claims):
            let parts = token.split(separator: UInt8(ascii: "."))
            guard let user = RoomUser(Array(claims.name.utf8)), parts.count == 3,
                let payload = parts[1].withUnsafeBytes({ Base64URL.decode($0) })
            else { return .invalid }
            var identity = ViewerIdentity(user: user)
            identity.region = claims.region
            identity.expiresMs = claims.expiresSeconds * 1_000
            return payload.withUnsafeBytes { identity.readClaims($0) } ? .valid(identity) : .invalid
        }
    }
}
