import EdgeMachine
import EdgeMemory
import EdgeTypes

/// How close the pools of one core are to their limits.
extension PoolMachine {
    /// The slices and treasuries that one call looks at.
    private static let limitsPage = 4_096

    /// Looks at a part of the pools, so that the caller can serve requests between pages.
    ///
    /// - Returns: true if there is a further page.
    package func noteLimits(page: Int, in use: inout LimitUse) -> Bool {
        if page == 0 { noteCoreLimits(in: &use) }
        let part = (page * Self.limitsPage)..<((page + 1) * Self.limitsPage)
        var (claims, changes, corrections, shows) = (0, 0, 0, 0)
        for slot in part.clamped(to: 0..<slices.count) {
            claims = max(claims, slices[slot].users.count)
        }
        for index in part.clamped(to: treasuries.indices) where !treasuries[index].isClosed {
            changes = max(changes, treasuries[index].operatorRequests.count)
            corrections = max(corrections, treasuries[index].corrections.recentCount)
            shows = max(shows, treasuries[index].shows.rooms.count)
        }
        use.note("slice_claims", claims, of: Limits.claimsPerSlice)
        use.note("pool_changes", changes, of: Limits.operatorRequestsPerPool)
        use.note("pool_shows", shows, of: PausingShows.limit)
        use.note("sku_corrections", corrections, of: Limits.correctionsPerDay)
        return part.upperBound < max(slices.count, treasuries.indices.count)
    }

    private func noteCoreLimits(in use: inout LimitUse) {
        let usage = usage
        use.note("open_pools", usage.live, of: usage.liveLimit)
        use.note("user_rains", usage.live, of: usage.liveLimit / 2)
        use.note("held_pools", usage.held, of: usage.heldLimit)
        use.note("pool_waiters", queues.waiterCount, of: Limits.waitersPerCore)
        var (orders, refunds, extended) = (0, 0, 0)
        for local in 0..<books.count {
            orders = max(orders, books[local].orders.count - books[local].archivedCount)
            refunds = max(refunds, books[local].refusedCount + books[local].refundCount)
            extended = max(extended, books[local].extensions.count)
        }
        use.note("draw_entries", draws.entryCount, of: Limits.drawEntries)
        use.note("shard_groups", groups.map(\.count).max() ?? 0, of: Limits.groupsPerShard)
        use.note("group_users", groups.map(\.mostUsers).max() ?? 0, of: Limits.groupUsersPerShard)
        use.note("shard_skus", usage.saleSlices, of: usage.saleSliceLimit)
        use.note("shard_orders", orders, of: Limits.ordersPerShard)
        use.note("order_numbers", Int(highestOrderNumber), of: Int(StockBook.skipLimit))
        use.note("shard_refunds", refunds, of: Limits.paymentsPerShard - Limits.ordersPerShard)
        use.note("shard_extensions", extended, of: Limits.extendedOrdersPerShard)
    }
}
