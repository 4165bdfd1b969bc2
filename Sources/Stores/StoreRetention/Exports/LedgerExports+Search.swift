import EdgeStores

extension LedgerExports {
    /// The export files below a directory that name one of these users or wallets.
    ///
    /// It reads a few bytes of each file's `ExportOwners`, and only the files that have none.
    public static func files(in directory: String, holding names: [String]) throws -> [String] {
        let keys = names.map { UserIndex.key(Array($0.utf8)) }
        return try ExportOwners.all(in: directory).filter { try $0.hasAny(of: keys) }.map(\.path)
    }
}
