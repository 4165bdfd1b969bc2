import EdgeLedger
import EdgeTypes
import RedisSync

/// A link that keeps a node from restoring what Redis has lost.
final class FaultyRedisLink: RedisLink {
    private let link: any RedisLink
    private let store: StoreModel

    /// Nil if the store's mutant is none of this wrapper's.
    init?(_ link: any RedisLink, store: StoreModel) {
        guard [.mirrorNotRebuilt, .outboxNotFed, .groupsForgotten].contains(store.mutant) else {
            return nil
        }
        self.link = link
        self.store = store
    }

    var layout: RedisLayout { link.layout }

    func send(_ commands: [RedisCommand]) throws(RedisError) -> [RedisValue] {
        var replies: [RedisValue] = []
        for command in commands {
            switch (store.mutant, Array(command.words.prefix(2))) {
            case (.groupsForgotten, ["XGROUP", "CREATE"]): replies.append(.text("OK"))
            case (.mirrorNotRebuilt, ["HGETALL", layout.marks]):
                replies.append(marksOfStore { "\($0.epoch)-\($0.sequence)" })
            case (.outboxNotFed, ["HGETALL", layout.published]):
                replies.append(marksOfStore { "\($0.sequence)" })
            default: replies += try link.send([command])
            }
        }
        return replies
    }

    /// A hash that says that Redis has come as far as the store.
    private func marksOfStore(_ text: (Watermark) -> String) -> RedisValue {
        .array(store.marks.shards.flatMap { [.text("\($0)"), .text(text(store.marks[$0]))] })
    }

    func run(_ calls: [RedisScriptCall]) throws(RedisError) -> [RedisValue] { try link.run(calls) }

    func check() throws(RedisError) { try link.check() }

    func memory() throws(RedisError) -> RedisMemory? { try link.memory() }

    func close() { link.close() }
}
