import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Has closed pools leave memory without waiting for their age, so that no snapshot keeps the id of
/// an erased user. It journals nothing itself: send it to every shard until no reply names a pool.
public enum EarlyArchiving {
    /// The most pools of one command.
    public static let poolLimit = 100

    static let verb = Domain.draws.commands.firstIndex { $0.spec.name == spec.name } ?? 0
    public static var declared: DeclaredCommand { Domain.draws.commands[verb] }

    /// It replies with those of the pools that have their home on the shard, and are still there.
    static var spec: CommandSpec {
        var spec = CommandSpec(
            "pool.archive",
            [.init("shard", .number(0...UInt64(Limits.shards - 1))), .init("pools", .text)],
            role: .operator, reply: .custom, route: .custom, effect: .read, help: "", replyHelp: "")
        spec.isInternal = true
        spec.locate = { given, shards in ShardID(Int(given.number("shard") ?? 0) % shards) }
        return spec
    }

    /// A pool as the argument `pools` and the reply name it. The argument has commas between them.
    public static func word(_ key: PoolKey) -> String { String(key.rawValue, radix: 16) }
}

extension PoolMachine {
    /// Handles `EarlyArchiving`.
    mutating func archiveEarly(_ command: Command, on shard: ShardID, _ log: borrowing ShardLog)
        -> Value
    {
        let keys = (command.arguments.text("pools") ?? "").split(separator: ",").compactMap {
            UInt64($0, radix: 16).map(PoolKey.init(rawValue:))
        }
        archive.hurry(keys, log.now)
        var held: [Value] = []
        for key in keys where placement.home(of: key) == shard {
            guard pools.home(key) != nil || small.packed.find(key) != nil else { continue }
            held.append(.text(EarlyArchiving.word(key)))
        }
        return .array(held)
    }
}
