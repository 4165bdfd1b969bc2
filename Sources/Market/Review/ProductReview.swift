import Foundation

/// Where a product stands with the operators. Only its seller and operators see this.
///
/// Every new product and every change of what buyers read is queued. `REVIEW_GOODS` also holds
/// them back until they are approved, while a published product goes on selling as it was.
struct ProductReview: Encodable, Sendable {
    enum State: String, Encodable { case pending, approved, rejected }

    let state: State
    /// Grows with each submission, so that an operator decides on the text that they have read.
    let revision: Int64
    /// Why it was rejected.
    let reason: String?
    /// The change of a published product that buyers do not see yet.
    let edit: ProductEdit?

    init(of product: Int64, in db: any Connection) throws {
        let select: SQL = """
            SELECT review, revision, review_reason, held_edit FROM market_products WHERE id = \(product)
            """
        guard let row = try db.row(select) else { throw Problem.notFound("product \(product)") }
        state = State(rawValue: row.text("review")) ?? .pending
        revision = row.integer("revision")
        reason = row.optionalText("review_reason")
        edit = try row.optionalText("held_edit").map {
            try JSONDecoder().decode(ProductEdit.self, from: Data($0.utf8))
        }
    }

    /// Holds a new product back, if goods are reviewed.
    static func submit(_ product: Int64, _ platform: Platform, in db: any Connection) throws {
        guard platform.reviewsGoods else { return }
        try db.execute("UPDATE market_products SET state = 'pending' WHERE id = \(product)")
    }

    /// Carries out a seller's edit of a locked product, or holds the part that needs a review.
    static func submit(
        _ draft: ProductDraft, for old: Product, _ platform: Platform, in db: any Connection
    ) throws {
        precondition(old.state != .withdrawn)
        let review = try ProductReview(of: old.id, in: db)
        let edit = try ProductEdit(draft, of: old, after: review.edit)
        let isChanged = edit != ProductEdit(old)
        let isHeld = isChanged && old.state == .published && platform.reviewsGoods
        if isHeld {
            try Photos.keep(edit.photos.filter { !old.photos.contains($0) }, of: old.seller, in: db)
            try ProductDraft(draft, without: edit, of: old).apply(to: old, in: db)
        } else {
            try draft.apply(to: old, in: db)
        }
        try Findable.product.changed(old.id, in: db)

        let held = isHeld ? edit : nil
        guard old.state == .rejected || held != review.edit || (isChanged && !isHeld) else {
            return
        }
        // A rejected product always waits, or its seller could undo the rejection.
        let state: Product.State = old.state == .published ? .published : .pending
        let stored = try held.map { try StoredJSON.text(of: $0) }
        try db.execute(
            """
            UPDATE market_products SET state = \(state.rawValue), review = 'pending',
              revision = revision + 1, review_reason = NULL, held_edit = \(stored) WHERE id = \(old.id)
            """)
    }
}
