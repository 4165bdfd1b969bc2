import EdgeCluster
import EdgeMachine
import EdgeTypes
import EdgeWire

/// Lists the names of groups, for the console's forms.
public enum GroupListing {
    static let verb = Domain.draws.commands.firstIndex { $0.spec.name == spec.name } ?? 0
    public static var declared: DeclaredCommand { Domain.draws.commands[verb] }

    static var spec: CommandSpec {
        var spec = CommandSpec(
            listing: "group.list", role: .operator, route: .get("/v1/search/groups"), help: "")
        spec.isInternal = true
        return spec
    }
}

extension PoolMachine {
    /// A page of the groups whose home is the shard. Its position counts the groups before it.
    ///
    /// O(n log n) for the n groups that have a slice on the shard.
    func groupNames(on shard: ShardID, _ page: Command.Page) -> Value {
        let local = placement.localIndex(of: shard)
        let rest = groups[local].keys.filter { placement.home(of: $0) == shard }
            .dropFirst(Int(page.position))
        let names = rest.prefix(page.count).compactMap { key in
            groups[local].definition(key).map { Value.text($0.name.description) }
        }
        let next = Int64(page.position) + Int64(page.count)
        return .array([rest.count > page.count ? .integer(next) : .null, .array(names)])
    }
}
