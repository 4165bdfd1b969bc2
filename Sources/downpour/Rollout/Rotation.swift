/// What `install rotate` replaces.
package enum Rotation: String, CaseIterable, Sendable {
    /// The next four together.
    case secrets
    case clusterKey = "cluster-key"
    case adminTokens = "admin-tokens"
    case passwords
    case tokenKey = "token-key"
    case certificates
    case authority

    /// - Parameter hasNextAuthority: true if an earlier rotation has added one, which the operator
    ///   has since given to the clients.
    package func stages(hasNextAuthority: Bool) -> [RotationStage] {
        let key: [RotationStage] = [.addClusterKey, .useClusterKey, .dropClusterKey]
        switch self {
        case .secrets: return key + [.adminTokens, .passwords, .tokenKey]
        case .clusterKey: return key
        case .adminTokens: return [.adminTokens]
        case .passwords: return [.passwords]
        case .tokenKey: return [.tokenKey]
        case .certificates: return [.certificates]
        case .authority:
            return hasNextAuthority
                ? [.useAuthority, .dropAuthority] : [.addAuthority]
        }
    }
}

/// A change of the wanted secrets. Every node has taken one before the next is made, so nodes that
/// are one stage apart must understand each other, however long that lasts.
package enum RotationStage: String, Codable, Sendable {
    case addClusterKey, useClusterKey, dropClusterKey
    case adminTokens, passwords, tokenKey
    case certificates
    case addAuthority, useAuthority, dropAuthority
}
