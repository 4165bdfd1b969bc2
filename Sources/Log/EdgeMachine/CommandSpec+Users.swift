import EdgeTypes

extension CommandSpec {
    /// An argument that may name a user.
    struct UserPlace {
        let index: Int
        /// True if it is a wallet's name, and false if it is a user's id.
        let isWallet: Bool
    }

    /// The names that commands give to an argument that is a wallet.
    private static let walletArguments = ["wallet", "from", "to", "fee"]

    var userPlaces: [UserPlace] {
        arguments.enumerated().compactMap { index, argument in
            let isWallet = argument.kind == .text && Self.walletArguments.contains(argument.name)
            return isWallet || argument.kind == .user
                ? UserPlace(index: index, isWallet: isWallet) : nil
        }
    }
}

extension CommandArguments {
    /// Rejects a user id with leading zeros. Only listeners call this, since stored commands and
    /// those of older nodes may have one.
    public func checkUsers(of spec: CommandSpec) throws(ArgumentError) {
        try checkUsers(at: spec.userPlaces)
    }

    func checkUsers(at places: [CommandSpec.UserPlace]) throws(ArgumentError) {
        for place in places {
            let problem = read(at: place.index) {
                place.isWallet ? WalletName.paddingProblem($0) : UserName.paddingProblem($0)
            }
            if let problem { throw ArgumentError(problem) }
        }
    }
}
