/// The trades that wait for a check, in order of arrival. Those of one name can be passed over.
struct DueList<Listener> {
    /// Further due trades are dropped, since their shards name them again.
    private static var limit: Int { 100_000 }

    private var byName: [String: ArraySlice<(number: Int, id: String, listener: Listener)>] = [:]
    private var ids: Set<String> = []
    private var added = 0

    var count: Int { ids.count }

    mutating func add(_ id: String, of provider: String, _ listener: Listener) {
        guard count < Self.limit, ids.insert(id).inserted else { return }
        added += 1
        byName[provider, default: []].append((added, id, listener))
    }

    func hasAny(where isWanted: (_ provider: String) -> Bool) -> Bool {
        byName.keys.contains(where: isWanted)
    }

    mutating func removeFirst(where isWanted: (_ provider: String) -> Bool)
        -> (id: String, listener: Listener)?
    {
        func number(_ name: String) -> Int { byName[name]?.first?.number ?? .max }
        guard let name = byName.keys.filter(isWanted).min(by: { number($0) < number($1) }),
            let first = byName[name]?.popFirst()
        else { return nil }
        if byName[name]?.isEmpty == true { byName[name] = nil }
        ids.remove(first.id)
        return (first.id, first.listener)
    }
}
