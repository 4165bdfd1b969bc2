/// The stages of a rotation that change secrets.env.
extension EnvironmentFile {
    /// Taking a stage twice does no harm. A secret that the file lacks, or names by `_FILE`, stays.
    ///
    /// - Parameters:
    ///   - clusterKey: the new one, which is the same in all stages.
    ///   - random: returns a new secret.
    package mutating func rotate(_ stage: RotationStage, clusterKey: String, random: () -> String) {
        let old = entries("DOWNPOUR_CLUSTER_KEY").filter { $0 != clusterKey }
        switch stage {
        case .addClusterKey: replace("DOWNPOUR_CLUSTER_KEY", with: old + [clusterKey])
        case .useClusterKey: replace("DOWNPOUR_CLUSTER_KEY", with: [clusterKey] + old)
        case .dropClusterKey: replace("DOWNPOUR_CLUSTER_KEY", with: [clusterKey])
        case .adminTokens, .tokenKey:
            for name in stage.variables { replace(name, with: [random()]) }
        case .passwords: replacePasswords(random)
        case .certificates, .addAuthority, .useAuthority, .dropAuthority: break
        }
    }

    /// The variables of these stages that `rotate` leaves as they are, although they are set.
    package func unrotated(by stages: [RotationStage]) -> [String] {
        stages.flatMap(\.variables).filter {
            !isReplaceable($0) && (self[$0] != nil || self[$0 + "_FILE"] != nil)
        }
    }

    /// A token key with a colon is a ring or is encoded, and its issuer expects that form.
    private func isReplaceable(_ name: String) -> Bool {
        guard let value = self[name], !value.isEmpty, self[name + "_FILE"] == nil else {
            return false
        }
        return name != "DOWNPOUR_TOKEN_KEY" || !value.contains(":")
    }

    /// The items of a list with commas or line breaks.
    package func entries(_ name: String) -> [String] {
        (self[name] ?? "").split { $0 == "," || $0.isNewline }.map {
            String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        }
    }

    private mutating func replace(_ name: String, with entries: [String]) {
        if isReplaceable(name) { self[name] = entries.joined(separator: ",") }
    }

    private mutating func replacePasswords(_ random: () -> String) {
        guard isReplaceable("DOWNPOUR_RESP_USERS") else { return }
        let users = entries("DOWNPOUR_RESP_USERS").map { entry -> String in
            let parts = entry.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count >= 3, let role = parts.last else { return entry }
            let login = "\(parts[0]):\(random())"
            // The folder of an earlier release repeats the operator's login.
            if self["DOWNPOUR_RESP_USER"].map({ "\($0):\(role)" }) == entry {
                self["DOWNPOUR_RESP_USER"] = login
            }
            return "\(login):\(role)"
        }
        replace("DOWNPOUR_RESP_USERS", with: users)
    }
}

extension RotationStage {
    /// Those that get a new value in this stage.
    fileprivate var variables: [String] {
        switch self {
        case .addClusterKey: ["DOWNPOUR_CLUSTER_KEY"]
        case .adminTokens: ["", "READ_", "ERASE_"].map { "DOWNPOUR_ADMIN_\($0)TOKEN" }
        case .passwords: ["DOWNPOUR_RESP_USERS"]
        case .tokenKey: ["DOWNPOUR_TOKEN_KEY"]
        case .useClusterKey, .dropClusterKey, .certificates, .addAuthority, .useAuthority,
            .dropAuthority:
            []
        }
    }
}
