import EdgeTypes

extension PoolMachine {
    /// The layout of each group that has one, and has a slice on this core. O(slices of groups).
    public func layoutsOfGroups() -> [Text64: SliceLayout] {
        var layouts: [Text64: SliceLayout] = [:]
        for shard in groups {
            for group in shard.keys.compactMap(shard.definition) {
                if let layout = group.layout { layouts[group.name] = layout }
            }
        }
        return layouts
    }
}
