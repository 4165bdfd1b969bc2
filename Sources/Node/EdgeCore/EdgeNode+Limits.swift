import EdgeMachine
import Pools

extension EdgeNode {
    /// How much of its limits this core uses. Merge the pages from 0 on, while there are more.
    public func limitUse(page: Int) -> (use: LimitUse, hasMore: Bool) {
        var use = LimitUse()
        if page == 0 { domains.noteLimits(in: &use) }
        let hasMore = pools.noteLimits(page: page, in: &use)
        return (use, hasMore)
    }
}
