import CLIShared
import CLITopology
import StrictYAML
import TopologyFiles

/// `machines.yaml`: how to log in, and which machines run nginx.
struct MachinesFile {
    struct Nginx {
        let host: String
        let region: String?
    }

    private(set) var user = "root"
    private(set) var nginx: [Nginx] = []
    private(set) var viewersPerNode = TopologyExport.usualViewersPerNode

    /// The file and all its keys are optional.
    init(_ folder: Folder, regions: [String]) throws {
        guard folder.has("machines.yaml") else { return }
        let text = try folder.text("machines.yaml")
        do {
            try StrictYAML.readIfAny(text, file: folder.path + "/machines.yaml")?.map {
                (map) throws(StrictYAMLError) in
                if let value = map.optional("user") {
                    user = try value.text()
                    guard Self.isUser(user) else { throw value.unexpected("must be a user's name") }
                }
                if let value = map.optional("viewers-per-node") {
                    viewersPerNode = UInt32(try value.count(in: 0...1_000_000))
                }
                guard let list = map.optional("nginx"), !list.isNull else { return }
                nginx = try list.list { (value) throws(StrictYAMLError) in
                    try value.map { (map) throws(StrictYAMLError) in
                        try Self.nginx(&map, regions: regions)
                    }
                }
                guard Set(nginx.map(\.host)).count == nginx.count else {
                    throw list.error("a host is listed twice")
                }
            }
        } catch { throw stop("\(error)", Exit.badInput) }
    }

    private static func nginx(_ map: inout StrictMap, regions: [String]) throws(StrictYAMLError)
        -> Nginx
    {
        let (host, region) = (try map.required("host"), map.optional("region"))
        guard HostName.isValid(try host.text()) else {
            throw host.unexpected("must be a machine's name or address")
        }
        if let region, !regions.contains(try region.text()) {
            throw region.unexpected("must be one of \(regions.joined(separator: ", "))")
        }
        return Nginx(host: try host.text(), region: try region?.text())
    }

    static func isUser(_ name: String) -> Bool {
        name.first.map { $0 != "-" } == true
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}
