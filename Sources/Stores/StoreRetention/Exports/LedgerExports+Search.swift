import EdgeStores
import Foundation
import TextFiles

extension LedgerExports {
    /// The paths, below a directory, of its export files, finished or not, and of their manifests.
    public static func paths(in directory: String) throws -> [String] {
        let manager = FileManager.default
        func names(in path: String) throws -> [String] {
            var isFolder: ObjCBool = false
            guard manager.fileExists(atPath: path, isDirectory: &isFolder), isFolder.boolValue
            else { return [] }
            return try manager.contentsOfDirectory(atPath: path).filter {
                !DesktopFiles.includes($0)
            }
        }
        var paths: [String] = []
        for folder in try names(in: directory) where folder.hasSuffix("Z") {
            paths += try names(in: "\(directory)/\(folder)").filter {
                $0 == ExportManifest.fileName || $0.hasSuffix(".csv.gz")
                    || $0.hasSuffix(".csv.gz.part")
            }.map { "\(folder)/\($0)" }
        }
        return paths.sorted()
    }

    /// The export files below a directory that name one of these users or wallets.
    ///
    /// It reads a few bytes of each file's `ExportOwners`, and only the files that have none.
    public static func files(in directory: String, holding names: [String]) throws -> [String] {
        let keys = names.map { UserIndex.key(Array($0.utf8)) }
        return try ExportOwners.all(in: directory).filter { try $0.hasAny(of: keys) }.map(\.path)
    }
}
