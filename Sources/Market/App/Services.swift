/// The list of the market's services, one for each folder, and of their migrations.
enum Services {
    static let migrations: [Migration] = [
        Jobs.migration,
        Accounts.migration,
        Listings.migration,
        SearchOutbox.migration,
        DetailInvalidations.migration,
        Offers.migration,
        Ad.migration,
    ]

    static func register(in registry: inout Registry) async throws {
        let platform = registry.platform
        Operations(platform: platform).register(in: &registry)
        try Accounts(platform).register(in: &registry)
        try Listings(platform).register(in: &registry)
        TestDrives(platform: platform).register(in: &registry)
        try WeeklyOffers(platform).register(in: &registry)
        Ads(platform: platform).register(in: &registry)
        try AdServing(platform).register(in: &registry)
    }
}
