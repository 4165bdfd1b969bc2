import Hummingbird

/// Operators approve, reject and take down products.
struct ProductReviews: Sendable {
    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/product-reviews", queue)
        registry.routes.post("/v1/products/{id}/approval", approve)
        registry.routes.post("/v1/products/{id}/rejection", reject)
        registry.routes.post("/v1/products/{id}/take-down", takeDown)
        Reports(platform: platform).register(in: &registry)
    }

    /// Withdraws a locked product for good, and tells its seller and those who reported it.
    static func takeDown(
        _ product: Product, by user: Account, reason: String, _ platform: Platform,
        in db: any Connection
    ) throws {
        try product.stopSelling(as: .withdrawn, in: db)
        try Reports.close(of: product, upheld: true, in: db)
        try TakeDown.record(
            .product(product.id), title: product.title, by: user, reason: reason, platform, in: db)
        try Notice(
            "product.withdrawn",
            zh: "「\(product.title)」已被平台下架" + (reason.isEmpty ? "，如有疑问请联系客服。" : "。原因：\(reason)"),
            en: "An operator has taken \(product.title) down. "
                + (reason.isEmpty ? "Customer service can say why." : "Reason: \(reason)"),
            link: "#/support", ids: ["product": product.id]
        ).send(to: product.seller, key: String(product.id), mail: true, in: db)
    }

    /// Sellers wait only for what is held, so it can be listed apart from what is already public.
    private func queue(_ call: Call) async throws -> Response {
        enum Kind: String, CaseIterable { case held, published }
        _ = try await call.user(.operator)
        let kind: SQL =
            switch try call.query("kind").optional?.choice(Kind.self) {
            case .held: "(state = 'pending' OR (state = 'published' AND held_edit IS NOT NULL))"
            case .published: "state = 'published' AND held_edit IS NULL"
            case nil: "state <> 'withdrawn'"
            }
        let paging = try Paging(call)
        let page = try await platform.database.readLatest { db in
            let rows = try db.rows(
                """
                SELECT * FROM market_products
                WHERE review = 'pending' AND \(kind) AND \(paging.oldestFirst)
                """)
            return try paging.page(of: rows) { try Product($0).withStock(in: db) }
        }
        return try .json(page)
    }

    private func approve(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let revision = try await call.body("revision")["revision"].id()
        return try await change(call) { product, db in
            let review = try Self.pending(product, revision, in: db)
            if platform.reviewsGoods {
                try Reviews.checkIndependent(user, of: product.seller, "product \(product.id)")
            }
            if let edit = review.edit {
                try ProductDraft(edit, of: product).apply(to: product, in: db)
            }
            try db.execute(
                """
                UPDATE market_products SET state = 'published', review = 'approved', held_edit = NULL
                WHERE id = \(product.id)
                """)
            // The seller has not been waiting for a review that came afterwards.
            guard review.edit != nil || product.state != .published else { return }
            try Findable.product.changed(product.id, in: db)
            let title = review.edit?.title ?? product.title
            try Notice(
                "product.approved", zh: "你的商品「\(title)」已通过审核。",
                en: "Your product \(title) is approved.", link: "#/my-products",
                ids: ["product": product.id]
            ).send(to: product.seller, key: "\(product.id):\(revision)", in: db)
        }
    }

    /// Rejects the held edit if there is one, and otherwise the product, which ends its sales.
    private func reject(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("revision", "reason")
        let reason = try body["reason"].text(1...500, multiline: true)
        let revision = try body["revision"].id()
        return try await change(call) { product, db in
            let isEdit = try Self.pending(product, revision, in: db).edit != nil
            try db.execute(
                """
                UPDATE market_products SET review = 'rejected', review_reason = \(reason)
                WHERE id = \(product.id)
                """)
            if !isEdit {
                try product.stopSelling(as: .rejected, in: db)
                try Reports.close(of: product, upheld: true, in: db)
            }
            try Notice(
                "product.rejected",
                zh: "你的商品「\(product.title)」\(isEdit ? "的修改" : "")未通过审核，修改后可重新提交。原因：\(reason)",
                en:
                    "\(isEdit ? "The edit of your" : "Your") product \(product.title) was rejected; "
                    + "you can edit it. Reason: \(reason)",
                link: "#/my-products", ids: ["product": product.id]
            ).send(to: product.seller, key: "\(product.id):\(revision)", mail: true, in: db)
        }
    }

    private func takeDown(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let reason = try await call.body("reason")["reason"].text(1...500, multiline: true)
        return try await change(call) { product, db in
            try Self.takeDown(product, by: user, reason: reason, platform, in: db)
        }
    }

    /// Locks the product in the path, changes it, and replies with it.
    private func change(
        _ call: Call, _ body: @escaping @Sendable (Product, any Connection) throws -> Void
    ) async throws -> Response {
        let id = try call.path("id").id()
        let product = try await platform.database.write { db in
            guard let product = try Product.find(id, locking: true, in: db) else {
                throw Problem.notFound("product \(id)")
            }
            guard product.state != .withdrawn else {
                throw Problem.conflict("state", "product \(id) is already withdrawn")
            }
            try body(product, db)
            return try Product.find(id, in: db)?.withStock(in: db)
        }
        return try .json(product)
    }

    private static func pending(_ product: Product, _ revision: Int64, in db: any Connection) throws
        -> ProductReview
    {
        let review = try ProductReview(of: product.id, in: db)
        guard review.state == .pending else {
            throw Problem.conflict("state", "product \(product.id) is \(review.state), not pending")
        }
        guard review.revision == revision else {
            let detail =
                "revision is \(review.revision) after an edit by the seller; read the product again"
            throw Problem.conflict("changed", detail, field: "revision")
        }
        return review
    }
}
