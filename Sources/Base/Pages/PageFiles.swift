import Foundation

/// A file of a web page.
public struct PageFile: Sendable {
    public let bytes: [UInt8]
    /// The media type, without a character set. Text is in UTF-8.
    public let type: String
}

/// The files of the three web pages, by name. They are compiled into the program.
///
/// A development build reads them from the checkout that `PAGE_SOURCES` names, once at its start,
/// so that work on a page needs no build.
public enum PageFiles {
    public static let console = files(in: "Sources/Node/EdgeAdmin/Console/Page/")
    public static let storefront = files(in: "Sources/Market/Storefront/Page/")
    public static let viewer = files(in: "Sources/downpour/Demo/Page/")

    private static let types: [Substring: String] = [
        "html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml",
        "json": "application/json", "png": "image/png", "jpg": "image/jpeg", "webp": "image/webp",
        "webm": "video/webm", "mp4": "video/mp4",
    ]

    private static func files(in folder: String) -> [String: PageFile] {
        var files: [String: PageFile] = [:]
        for case (let name, let content?) in contents(of: folder) {
            let type = name.split(separator: ".").last.flatMap { types[$0] } ?? "text/plain"
            files[name] = PageFile(bytes: Array(content), type: type)
        }
        return files
    }

    private static func contents(of folder: String) -> [(name: String, content: Data?)] {
        #if DEBUG || DEVELOPMENT_BUILD
            if let root = ProcessInfo.processInfo.environment["PAGE_SOURCES"],
                let names = try? FileManager.default.contentsOfDirectory(
                    atPath: "\(root)/\(folder)")
            {
                return names.map {
                    ($0, FileManager.default.contents(atPath: "\(root)/\(folder)\($0)"))
                }
            }
        #endif
        return embeddedFiles.filter { $0.key.hasPrefix(folder) }.map {
            (String($0.key.dropFirst(folder.count)), Data(base64Encoded: $0.value))
        }
    }
}
