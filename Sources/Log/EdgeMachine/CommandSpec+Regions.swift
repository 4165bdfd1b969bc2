public import EdgeTypes

extension CommandSpec.Argument {
    /// Where an argument's value may name a region.
    public enum RegionPlace: Sendable {
        /// `lobby@hangzhou`
        case inID
        /// `merchant@hangzhou:shop`
        case inWallet
        /// `hangzhou`
        case whole
    }

    /// The same argument, whose region is checked against those of the cluster.
    public func withRegion(_ place: RegionPlace) -> Self {
        var argument = self
        argument.regionPlace = place
        return argument
    }

    /// An option whose value is a region.
    public static func region(_ name: String, help: String = "") -> Self {
        Self(name, .id, .option, value: "r", help: help).withRegion(.whole)
    }
}

extension CommandArguments {
    /// The value of an argument that was declared with `Argument.region`.
    public func region(_ name: String) -> HomeRegion? { self[name].flatMap { HomeRegion($0) } }

    /// The error for the first region that the command may not name.
    func regionRejection(
        _ command: DeclaredCommand, _ log: borrowing ShardLog
    ) -> KnownRegions.Rejection? {
        for (index, place) in command.regionPlaces {
            let region = read(at: index) { bytes -> HomeRegion? in
                switch place {
                case .inID: HomeRegion(inID: bytes)
                case .inWallet: HomeRegion(inID: bytes.prefix { $0 != UInt8(ascii: ":") })
                case .whole: HomeRegion(bytes)
                }
            }
            if let region, let rejection = log.knownRegions.rejection(of: region) {
                return rejection
            }
        }
        return nil
    }
}
