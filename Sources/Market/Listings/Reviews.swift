import Hummingbird

/// Operators approve, reject, grade and take down listings.
///
/// An operator cannot approve or inspect their own items. An inspection lasts until the listing's
/// brand, series or model changes.
struct Reviews: Sendable {
    let listings: Listings
    let lists: Lists
    private var platform: Platform { listings.platform }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/listings/{id}/approval", approve)
        registry.routes.post("/v1/listings/{id}/rejection", reject)
        registry.routes.put("/v1/listings/{id}/inspection", inspect)
        registry.routes.post("/v1/listings/{id}/take-down", takeDown)
        registry.routes.get("/v1/take-downs", TakeDown.list)
    }

    static func recordTakeDown(
        of listing: Listing, by user: Account, reason: String, _ platform: Platform,
        in db: any Connection
    ) throws {
        let id = try TakeDown.record(
            .listing(listing.id), title: listing.title, by: user, reason: reason, platform, in: db)
        try Notice(
            "listing.taken_down",
            zh: "你的车源「\(listing.title)」已被平台下架。" + (reason.isEmpty ? "" : "原因：\(reason)"),
            en: "An operator took down your listing \(listing.title)."
                + (reason.isEmpty ? "" : " Reason: \(reason)"),
            link: "#/sell", ids: ["listing": listing.id]
        ).send(to: listing.seller, key: String(id), mail: true, in: db)
    }

    private func approve(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let body = try await call.body("version", "tags")
        let version = try body["version"].id()
        let tags = try tags(body["tags"])
        return try await listings.change(call) { listing, db in
            try Self.checkIndependent(user, of: listing.seller, "listing \(listing.id)")
            try Self.checkPending(listing, version)
            try Notice(
                "listing.approved", zh: "你的车源「\(listing.title)」已通过审核，现已上架。",
                en: "Your listing \(listing.title) is approved, and is now on sale.",
                link: "#/cars/\(listing.id)", ids: ["listing": listing.id]
            ).send(to: listing.seller, key: "\(listing.id):\(version)", in: db)
            return listings.publication(tags: tags)
        }
    }

    private func tags(_ field: Field) throws -> [String] {
        let tags = try field.tags(3...3).map { try lists.lexicon.name(.tags, $0, field: "tags") }
        guard tags == tags.distinct else {
            throw Problem.invalid("tags", "has two names of one tag")
        }
        return tags
    }

    private func reject(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("version", "reason")
        let reason = try body["reason"].text(1...500, multiline: true)
        let version = try body["version"].id()
        return try await listings.change(call) { listing, db in
            try Self.checkPending(listing, version)
            try Notice(
                "listing.rejected", zh: "你的车源「\(listing.title)」未通过审核，修改后可重新提交。原因：\(reason)",
                en:
                    "Your listing \(listing.title) was rejected; you can edit it. Reason: \(reason)",
                link: "#/sell", ids: ["listing": listing.id]
            ).send(to: listing.seller, key: "\(listing.id):\(version)", mail: true, in: db)
            return "state = 'rejected', reason = \(reason)"
        }
    }

    private func inspect(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let body = try await call.body("version", "inspection")
        let version = try body["version"].id()
        let grades = Submission.text(of: try Submission.grades(body["inspection"]))
        return try await listings.change(call) { listing, db in
            try Self.checkIndependent(user, of: listing.seller, "listing \(listing.id)")
            try Self.checkVersion(listing, version)
            try ListingDetails.set(
                "grades = \(grades), inspector_id = \(user.id)", of: listing.id, in: db)
            try Notice(
                "listing.inspected", zh: "你的车源「\(listing.title)」已完成平台检测，车况以检测结果为准。",
                en: "An inspector has graded \(listing.title). These grades replace yours.",
                link: "#/sell/\(listing.id)", ids: ["listing": listing.id]
            ).send(to: listing.seller, key: "\(listing.id):\(grades)", in: db)
            return "inspection = \(grades)"
        }
    }

    /// A sold listing can be taken down too, because its page is still public.
    private func takeDown(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let reason = try await call.body("reason")["reason"].text(1...500, multiline: true)
        return try await listings.change(call, evenIfSold: true) { listing, db in
            guard listing.state != .withdrawn else {
                throw Problem.conflict("state", "listing \(listing.id) is already withdrawn")
            }
            try Self.recordTakeDown(of: listing, by: user, reason: reason, platform, in: db)
            return "state = 'withdrawn', reason = \(reason)"
        }
    }

    /// - Parameter item: such as "listing 7".
    static func checkIndependent(_ user: Account, of seller: Int64, _ item: String) throws {
        guard seller != user.id else {
            throw Problem(.forbidden, "own-listing", "\(item) is yours; ask another operator")
        }
    }

    private static func checkPending(_ listing: Listing, _ version: Int64) throws {
        guard listing.state == .pending else {
            throw Problem.conflict(
                "state", "listing \(listing.id) is \(listing.state), not pending")
        }
        try checkVersion(listing, version)
    }

    private static func checkVersion(_ listing: Listing, _ version: Int64) throws {
        guard listing.version == version else {
            let detail =
                "version is \(listing.version) after an edit by the seller; read the listing again"
            throw Problem.conflict("changed", detail, field: "version")
        }
    }
}
