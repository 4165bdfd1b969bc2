import ArgumentParser
import EdgeStores
import Foundation
import TextFiles

/// The URL of a deployment's database, Redis or etcd, with copies of the certificates and keys that it names.
package struct DeployedURL {
    enum Server: String {
        case store, redis, etcd

        var variable: String {
            self == .etcd ? "DOWNPOUR_ETCD_URLS" : "DOWNPOUR_\(rawValue.uppercased())_URL"
        }

        /// The paths are those of the parameters `ca`, `cert` and `key`.
        fileprivate func parts(of url: String) throws -> (hosts: [String], paths: [String?]) {
            do {
                switch self {
                case .redis:
                    let address = try RedisAddress(url)
                    return (
                        [address.host] + address.otherEndpoints.map(\.host),
                        [address.caFile, address.certificateFile, address.keyFile]
                    )
                case .etcd:
                    let address = try EtcdAddress(url)
                    return (
                        address.members.compactMap { URL(string: $0)?.host },
                        [address.authorityFile, address.certificateFile, address.keyFile]
                    )
                case .store:
                    guard case .mysql(let address) = try StoreURL(url), address.socket == nil else {
                        throw ValidationError(
                            "machines cannot share a file or a socket; write mysql://USER:PASSWORD@HOST/DATABASE"
                        )
                    }
                    return (
                        address.endpoints.map(\.host),
                        [address.authorityFile, address.certificateFile, address.keyFile]
                    )
                }
            } catch { throw ValidationError("--\(rawValue): \(error)") }
        }
    }

    let server: Server
    let given: String
    let hosts: [String]
    /// Each with the path that the URL has for it.
    private(set) var copies: [(original: String, file: NewFile)] = []

    init(_ server: Server, _ text: String) throws {
        (self.server, given) = (server, text.trimmingCharacters(in: .whitespacesAndNewlines))
        guard !given.utf8.contains(where: { $0 < 0x20 }) else {
            throw ValidationError(
                "--\(server): the URL has a line break or another control character")
        }
        let parts = try server.parts(of: given)
        hosts = parts.hosts
        for case (let name, let path?) in zip(["ca", "cert", "key"], parts.paths) {
            do {
                let pem = try SecretFile.read(path) + "\n"
                copies.append((path, NewFile("tls/\(server)-\(name).pem", pem, mode: 0o600)))
            } catch { throw ValidationError("--\(server): \(name): \(error)") }
        }
    }

    /// A path as the value of a URL's parameter.
    package static func encoded(_ path: String) -> String {
        let plain = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "/._-"))
        return path.addingPercentEncoding(withAllowedCharacters: plain) ?? path
    }

    /// The URL for a machine that has the copies in this folder.
    func text(withFilesIn folder: String) -> String {
        let urls = server == .etcd ? given.components(separatedBy: ",") : [given]
        return urls.map { moveFiles(of: $0.trimmingCharacters(in: .whitespaces), to: folder) }
            .joined(separator: ",")
    }

    private func moveFiles(of url: String, to folder: String) -> String {
        let base = Self.encoded(folder)
        return url.components(separatedBy: "&").map { part in
            let paths = [part, part.removingPercentEncoding ?? part]
            guard let equals = part.lastIndex(of: "="),
                let copy = copies.first(where: { copy in
                    paths.contains { $0.hasSuffix("=" + copy.original) }
                })
            else { return part }
            return "\(part[...equals])\(base)/\(copy.file.path)"
        }.joined(separator: "&")
    }
}
