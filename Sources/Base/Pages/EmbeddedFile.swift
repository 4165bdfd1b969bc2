import Foundation

/// The files that are compiled into the program and belong to no page.
public enum EmbeddedFile {
    public static var marketAPI: [UInt8] { bytes("Sources/Market/openapi.yaml") }

    /// - Precondition: `Sources/downpour/Init/Examples` has a link with this name.
    public static func example(_ name: String) -> [UInt8] {
        bytes("Sources/downpour/Init/Examples/" + name)
    }

    private static func bytes(_ path: String) -> [UInt8] {
        guard let text = embeddedFiles[path], let content = Data(base64Encoded: text) else {
            preconditionFailure("\(path) is not compiled into the program")
        }
        return Array(content)
    }
}
