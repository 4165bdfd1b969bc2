/// What a seller sends to publish or edit a product.
///
/// An edit without variants or shipping keeps them.
///
/// Renaming a variant that is on sale ends that sale. Its open orders can still be paid.
struct ProductDraft: Sendable {
    struct Choice: Codable, Equatable, Sendable {
        /// Nil for a new variant.
        let id: Int64?
        let name: String
        let price: Int64
        let stock: Int64?
    }

    let title: String
    let description: String
    let photos: [String]
    /// With variants, the lowest of their prices.
    let price: Int64
    let stock: Int64?
    let variants: [Choice]?
    let shipping: ShippingTerms?

    init(_ body: Field, words: BannedWords) throws {
        let text = try body["description"].optional?.text(0...4_000, multiline: true) ?? ""
        title = try words.filtering(body["title"].text(1...120), field: "title")
        description = try words.filtering(text, field: "description")
        let variants = try body["variants"].optional.map { try Self.choices($0, words) }
        self.variants = variants
        price = try variants?.map(\.price).min() ?? body["price"].integer(1...Submission.maxPrice)
        stock = try body["stock"].optional?.integer(0...Sale.maxUnits)
        photos = try Photos.ids(body["photos"])
        let freeFrom = try body["freeShippingFrom"].optional?.integer(1...Submission.maxPrice)
        let fee = freeFrom == nil ? body["shipping"].optional : body["shipping"]
        shipping = try fee.map {
            ShippingTerms(fee: try $0.integer(0...ShippingTerms.maxFee), freeFrom: freeFrom)
        }
    }

    private static func choices(_ list: Field, _ words: BannedWords) throws -> [Choice] {
        var choices: [Choice] = []
        for item in try list.list(0...Variant.maxPerProduct) {
            let field = try item.object(["id", "name", "price", "stock"])
            let choice = try Choice(
                id: field["id"].optional?.id(),
                name: words.filtering(field["name"].text(1...40), field: field["name"].name),
                price: field["price"].integer(1...Submission.maxPrice),
                stock: field["stock"].optional?.integer(0...Sale.maxUnits))
            guard !choices.contains(where: { $0.name == choice.name }) else {
                throw Problem.invalid(field["name"].name, "must differ from the other names")
            }
            guard choice.id == nil || !choices.contains(where: { $0.id == choice.id }) else {
                throw Problem.invalid(field["id"].name, "must differ from the other ids")
            }
            choices.append(choice)
        }
        return choices
    }

    /// Publishes the product, and returns its id.
    func add(seller: Int64, nowMs: Int64, in db: any Connection) throws -> Int64 {
        try Photos.keep(photos, of: seller, in: db)
        let id = try Product.add(
            seller: seller, title: title, description: description, price: price, stock: 0,
            photos: photos, nowMs: nowMs, in: db)
        guard let product = try Product.find(id, in: db) else { throw Problem.notFound("product") }
        try store(termsOf: product, in: db)
        return id
    }

    /// Edits a product that the caller has locked.
    func apply(to old: Product, in db: any Connection) throws {
        try Photos.keep(photos.filter { !old.photos.contains($0) }, of: old.seller, in: db)
        try applyTerms(to: old, in: db)
        try old.setText(title: title, description: description, photos: photos, in: db)
    }

    /// Sets the prices, the stock, the variants and the shipping of a locked product. A sale ends
    /// if it no longer offers what its buyers have seen.
    private func applyTerms(to old: Product, in db: any Connection) throws {
        try store(termsOf: old, in: db)
        guard let new = try Product.find(old.id, in: db), new.offers != old.offers else { return }
        let outdated = try Sale.all(where: "product_id = \(old.id) AND state <> 'ended'", in: db)
            .filter { new.offers[$0.variant] != old.offers[$0.variant] }
        try Sale.endAll(where: "id IN (\(list: outdated.map(\.id)))", in: db)
        try old.addVersion(in: db)
    }

    private func store(termsOf old: Product, in db: any Connection) throws {
        let variants = try merged(with: old, in: db)
        guard variants.isEmpty || stock == nil else {
            throw Problem.invalid("stock", "must be left out, because each variant has its own")
        }
        // A product with variants has no units of its own.
        let stock = variants.isEmpty ? stock ?? (old.variants.isEmpty ? nil : 0) : 0
        let units = try stock.map { try $0 + Item(old).unitsInSales(in: db) } ?? old.units
        let shipping = shipping ?? old.shippingTerms
        try db.execute(
            """
            UPDATE market_products SET price = \(variants.map(\.price).min() ?? price),
              units = \(units), variants = \(try Variant.stored(variants)),
              shipping_fee = \(shipping.fee), free_shipping_from = \(shipping.freeFrom)
            WHERE id = \(old.id)
            """)
    }

    private func merged(with old: Product, in db: any Connection) throws -> [Variant] {
        guard let variants else { return old.variants }
        // The sales of a removed variant keep its id.
        var lastID = try max(
            old.variants.map(\.id).max() ?? 0,
            db.integer("SELECT MAX(variant_id) FROM market_sales WHERE product_id = \(old.id)"))
        return try variants.enumerated().map { index, choice in
            guard let id = choice.id else {
                lastID += 1
                return Variant(
                    id: lastID, name: choice.name, price: choice.price, units: choice.stock ?? 0)
            }
            guard let known = old.variants.first(where: { $0.id == id }) else {
                throw Problem.invalid(
                    "variants[\(index)].id", "must be the id of one of the product's variants")
            }
            let units = try choice.stock.map { try $0 + Item(old, known).unitsInSales(in: db) }
            return Variant(
                id: id, name: choice.name, price: choice.price, units: units ?? known.units)
        }
    }
}
