extension AdminClient {
    /// An operator who reaches the cluster on loopback, as through a tunnel, has not thereby agreed to
    /// send the admin token over the network unencrypted.
    package func maySendToken(to peer: AdminClient) throws -> Bool {
        try peer.isPrivate || !isPrivate || Self.allowsClearText
            || Secret.read("ADMIN_TOKEN") == nil
    }

    /// Ends the command unless it `maySendToken` to all peers.
    ///
    /// - Parameter otherwise: another remedy, which ends the error.
    package func checkTokenPath(to peers: [AdminClient], otherwise: String = "") throws {
        guard let exposed = try peers.first(where: { try !maySendToken(to: $0) }) else { return }
        Console.note(
            "downpour: DOWNPOUR_ADMIN_TOKEN would go to \(exposed.base) without TLS. To allow "
                + "that, use --admin \(exposed.base)\(otherwise)")
        throw Exit.configuration
    }
}
