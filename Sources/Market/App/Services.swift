/// The list of the market's services, one for each folder, and of their migrations.
enum Services {
    static let migrations: [Migration] = [
        Jobs.migration,
        Accounts.migration,
        Accounts.standingMigration,
        Accounts.identityMigration,
        Accounts.claimsMigration,
        Listings.migration,
        SearchOutbox.migration,
        DetailInvalidations.migration,
        Interests.migration,
        Comments.migration,
        PriceList.migration,
        Cart.migration,
        Orders.migration,
        Orders.goodsMigration,
        .variants,
        OperatorAction.migration,
        Coupons.migration,
        Offers.migration,
        Ad.migration,
        CatalogSchema.migration,
        .finding,
        .shows,
        ShowStream.migration,
        .earnings,
        Debts.migration,
        .draws,
        .pins,
        Orders.escrowMigration,
        Orders.afterSaleMigration,
        Orders.stepsMigration,
        .settings,
        Orders.deskMigration,
    ]

    static func register(in registry: inout Registry, isDemo: Bool = false) async throws {
        let platform = registry.platform
        let streams = try Streams(platform)
        streams.register(in: &registry)
        try Operations(platform, streams: streams.watch).register(in: &registry)
        try Storefront(platform, isDemo: isDemo).register(in: &registry)
        PlayMoney(platform: platform, isDemo: isDemo).register(in: &registry)
        let accounts = try Accounts(platform, isDemo: isDemo)
        if !isDemo, let weChat = accounts.weChat {
            try await platform.database.write { try weChat.checkIsSameApp($0) }
        }
        try accounts.register(in: &registry)
        let lists = try await Lists(platform)
        lists.register(in: &registry)
        let photos = try await Photos(platform)
        photos.register(in: &registry)
        Evidence(platform: platform, photos: photos).register(in: &registry)
        try Listings(platform).register(in: &registry, lists: lists)
        TestDrives(platform: platform).register(in: &registry)
        Cart(platform: platform).register(in: &registry)
        try Orders(platform: platform).register(in: &registry)
        Approvals(platform: platform).register(in: &registry)
        try Products(platform).register(in: &registry)
        Sales(platform).register(in: &registry)
        try platform.consoleNames.register(in: &registry)
        ProductReviews(platform: platform).register(in: &registry)
        Sellers(platform: platform).register(in: &registry)
        Addresses(platform: platform).register(in: &registry)
        try Payments(platform, accounts: accounts).register(in: &registry)
        Coupons(platform: platform).register(in: &registry)
        Notices(platform: platform).register(in: &registry)
        try Mailer(platform).register(in: &registry)
        try WeeklyOffers(platform).register(in: &registry)
        Ads(platform: platform).register(in: &registry)
        try AdServing(platform).register(in: &registry)
        try Shows(platform).register(in: &registry)
        Conversations(platform: platform).register(in: &registry)
        CustomerService(platform: platform).register(in: &registry)
        let search = try await Search(platform, lists: lists)
        search.register(in: &registry)
        try Recommendations(platform, search: search).register(in: &registry)
        let cache = try platform.makeCache()
        let valuations = try Valuations(platform, lists: lists, cache: cache)
        valuations.register(in: &registry)
        let comments = try Comments(platform)
        comments.register(in: &registry)
        let parts = try DetailParts(
            platform, valuations: valuations, comments: comments.store, search: search)
        try await DetailPages(platform, parts: parts, cache: cache).register(in: &registry)
    }
}

extension Migration {
    /// The settings on which stored data depends, which a copy compares with its own when it starts;
    /// and the totals and indexes that pages read.
    static let settings = Migration(
        31,
        [
            .table(
                "market_shared_settings",
                """
                row_key INT PRIMARY KEY, settings TEXT NOT NULL, asked BIGINT NOT NULL,
                answered BIGINT NOT NULL
                """),
            .table("market_photo_folder", "folder VARCHAR(64) PRIMARY KEY"),
            .table("market_wechat_app", "app VARCHAR(255) NOT NULL PRIMARY KEY"),
            .table(
                "market_sale_totals",
                """
                sale_id BIGINT PRIMARY KEY, reserved BIGINT NOT NULL, paid BIGINT NOT NULL,
                revenue BIGINT NOT NULL, taken BIGINT NOT NULL
                """),
            .table(
                "market_seller_totals",
                """
                seller_id BIGINT NOT NULL, period_number BIGINT NOT NULL, fen BIGINT NOT NULL,
                PRIMARY KEY (seller_id, period_number)
                """),
            .column("tally", on: "market_orders", "VARCHAR(16) NOT NULL DEFAULT ''"),
            .index(
                "market_orders_tally", on: "market_orders", "tally, state, seller_id, changed_ms"),
            // It only narrows a search: orders that earlier releases have shipped have 0.
            .column("is_shipped", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .index("market_orders_tabs", on: "market_orders", "seller_id, state, is_shipped, id"),
            .index("market_orders_bought", on: "market_orders", "buyer_id, state, created_ms"),
            .index("market_sales_open", on: "market_sales", "seller_id, state"),
            .index("market_products_open", on: "market_products", "seller_id, state"),
            .index("market_products_rated", on: "market_products", "seller_id, ratings, rating"),
            .column("stars_total", on: "market_products", "BIGINT NOT NULL DEFAULT 0"),
            .column("stars_total", on: "market_listings", "BIGINT NOT NULL DEFAULT 0"),
            .index("market_orders_case", on: "market_orders", "has_case, seller_id"),
            .index(
                "market_order_details_list", on: "market_order_details", "sale_id, detail_order"),
            .index("market_disputes_list", on: "market_disputes", "dispute_state, dispute_order"),
            .index("market_jobs_attempts", on: "market_jobs", "attempts"),
            .index("market_shows_open", on: "market_shows", "host_id, state, id"),
            .column("followers", on: "market_hosts", "BIGINT NOT NULL DEFAULT 0"),
            .fill(Follows.recount),
        ])
}
