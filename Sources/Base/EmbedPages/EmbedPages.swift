import Foundation
import PackagePlugin

/// Compiles every file of the pages' folders, the examples and the market's API into the module `Pages`.
///
/// SwiftPM's `embedInCode` needs each file listed twice, and writes array literals that are slow to
/// compile. This writes one Base64 string a file.
@main
struct EmbedPages: BuildToolPlugin {
    private static let folders = [
        "Sources/Node/EdgeAdmin/Console/Page", "Sources/Market/Storefront/Page",
        "Sources/downpour/Demo/Page", "Sources/downpour/Init/Examples",
    ]
    private static let files = ["Sources/Market/openapi.yaml"]

    private static let script = """
        root=$1
        exec >"$2"
        shift 2
        echo 'let embeddedFiles: [String: String] = ['
        for path; do
            printf '"%s": "' "$path"
            base64 -w0 <"$root/$path"
            echo '",'
        done
        echo ']'
        """

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let root = context.package.directoryURL
        let paths =
            try Self.files
            + Self.folders.flatMap { folder in
                try FileManager.default.contentsOfDirectory(
                    atPath: root.appending(path: folder).path
                )
                .filter { !$0.hasPrefix(".") }.sorted().map { folder + "/" + $0 }
            }
        let output = context.pluginWorkDirectoryURL.appending(path: "EmbeddedFiles.swift")
        return [
            .buildCommand(
                displayName: "Embedding the pages", executable: URL(filePath: "/bin/sh"),
                arguments: ["-ec", Self.script, "embed", root.path, output.path] + paths,
                inputFiles: paths.map { root.appending(path: $0) }, outputFiles: [output])
        ]
    }
}
