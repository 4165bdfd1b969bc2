import Authentication
import EdgeTypes
import RoomTypes
import Rooms

extension TokenVerifier {
    /// Verifies a viewer's token, and reads the claims that only rooms use.
    func viewer(
        _ token: [UInt8], nowMs: UnixMs, gate: SignatureGate
    ) -> Result<ViewerIdentity, TokenFailure> {
        token.withUnsafeBytes { verify($0, nowMs: nowMs, gate: gate) }.flatMap { claims in
            guard let user = RoomUser(Array(claims.name.utf8)) else { return .failure(.subject) }
            let parts = token.split(separator: UInt8(ascii: "."))
            guard parts.count == 3, let payload = parts[1].withUnsafeBytes({ Base64URL.decode($0) })
            else { return .failure(.malformed) }
            var identity = ViewerIdentity(user: user)
            identity.region = claims.region
            identity.issuedMs = claims.issuedMs
            identity.walletRegion = claims.walletRegion
            identity.expiresMs = claims.expiresSeconds * 1_000
            if payload.withUnsafeBytes({ identity.readClaims($0) }) { return .success(identity) }
            if identity.info.count > RoomLimits.infoBytes { return .failure(.info) }
            return .failure(identity.rooms == nil ? .malformed : .rooms)
        }
    }
}
