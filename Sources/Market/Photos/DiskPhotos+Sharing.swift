import Foundation

/// Makes sure that all copies of a shop on MySQL use one folder.
///
/// The first copy writes a random id into its folder and into the database. Every later copy must
/// find that id in its own folder.
extension DiskPhotos {
    /// - Throws: `SettingError` if the shop's photos are in another folder.
    func checkIsShared(_ db: any Connection) throws {
        guard db.dialect == .mysql else { return }
        try Migration.settings.lockTables(in: db)
        let file = URL(fileURLWithPath: "\(folder)/folder-id")
        let own = (try? String(contentsOf: file, encoding: .utf8))?
            .trimmingCharacters(in: .whitespacesAndNewlines)
        let known = try db.rows("SELECT folder FROM market_photo_folder \(db.forUpdate)").first
        guard let known = known?.text("folder") else {
            // A folder that cannot be written gets no photos, and each upload says why.
            guard let id = own ?? (try? Self.mark(file)) else { return }
            try db.execute("INSERT INTO market_photo_folder VALUES (\(id))")
            return
        }
        guard own == known else {
            throw SettingError(
                "PHOTOS_URL",
                "must name one folder or bucket for all copies, and the shop's photos are not in "
                    + "\(folder). If you have moved them all there, write \(known) into \(file.path)"
            )
        }
    }

    private static func mark(_ file: URL) throws -> String {
        let id = UUID().uuidString
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try id.write(to: file, atomically: true, encoding: .utf8)
        return id
    }
}
