import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `CART.RESERVE`. A group's SKUs put a user on one shard, so one step decides all lines.
extension PoolMachine {
    /// Where a cart's SKUs are on this core.
    private struct CartPlace {
        let local: Int
        /// One of the SKUs, which stands for their group.
        let pool: Int
        var lines: [CartUnits] = []
        /// The first SKU that needs `TAGS`.
        var tagged: Int?
    }

    mutating func reserveCart(
        _ request: Request, _ payload: Payload?, isFull: Bool, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let options = payload?.options, !options.items.isEmpty else {
            return fail(request, .badArgument, &log, into: &effects)
        }
        let items = options.items
        guard let place = cartPlace(request, payload, items, &log, into: &effects) else { return }
        if let pool = place.tagged, options.tags == nil {
            return rejectUntagged(request, pool: pool, &log, into: &effects)
        }
        let local = place.local
        switch decideCart(request, options, place, &log, into: &effects) {
        case .reserve(let entries, let old):
            if isFull { return refuseFull(request.ticket, true, &log, into: &effects) }
            let cart = commit(
                entries, replacing: old, options.note, payload?.userText, place, &log,
                into: &effects)
            reply(
                .reserved, to: request, cart: cart, timeMs: entries[0].expiresMs,
                fen: entries.reduce(0) { $0 + $1.totalFen }, &log, into: &effects)
            for line in place.lines { ranLow(stock: line.slot, local, &log, into: &effects) }
            // Only now is it known what the old cart has left over.
            if let old = old.holding { passUnitsOn(of: old, local, &log, into: &effects) }
        case .repeat(let cart, let lines):
            repeatCart(cart, lines, request, options.priceFen, local, &log, into: &effects)
        case .reject(let outcome, let line, let timeMs):
            let sku = line.map { items[$0].sku }
            reply(outcome, to: request, timeMs: timeMs, sku: sku, &log, into: &effects)
        case .limit(let limit, let line, let obstacle):
            log.counters.orders[Int(Outcome.limit.rawValue)] &+= 1
            let name = name(of: limit, items[line ?? 0], place)
            effects.answer(request.ticket, CartAnswers.limit(name, obstacle: obstacle))
        case .price(let fen): reply(.price, to: request, fen: fen, &log, into: &effects)
        case .wait(let lines):
            queue(cart: request, payload, for: lines, local, &log, into: &effects)
        case .archived(let line):
            askArchive(request, payload, stock: place.lines[line].slot, local, &log, into: &effects)
        case .error(let code, let text): fail(request, code, text, &log, into: &effects)
        }
    }

    /// Applies all rules to a cart. It changes nothing, except that its group's day may end.
    private mutating func decideCart(
        _ request: Request, _ options: ReserveOptions, _ place: CartPlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> CartDecision {
        let (items, lines, local, user) = (options.items, place.lines, place.local, request.user)
        if let retry = books[local].decideRetry(
            items, lines, user: user, requestHash: request.requestHash)
        {
            return retry
        }
        if request.mayWin == false { return .reject(.denied, line: nil) }
        if place.tagged != nil, let tags = options.tags {
            for (line, item) in items.enumerated() {
                guard let pool = pools.find(item.pool), pools[pool].needsTags else { continue }
                if judged(request, by: pool, tags).mayWin == false {
                    return .reject(.denied, line: line)
                }
            }
        }
        var old = ReplacedCart.nothing
        if let id = options.replaces {
            do { old = try books[local].replaced(id, user: user, slot: lines[0].slot) } catch {
                return .error(error.code, text: error.text)
            }
        }
        let decision = books[local].decideReserve(
            items, lines, replacing: old, user: user, requestHash: request.requestHash,
            nowMs: log.timeMs(local))
        switch decision {
        case .reserve(let entries, _):
            let totalFen = entries.reduce(0) { $0 + $1.totalFen }
            return objection(toCart: place, replacing: old.holding, user, &log, into: &effects)
                ?? heldLines(place, replacing: old.holding, nowNs: log.now.monotonicNs)
                ?? (options.priceFen ?? totalFen == totalFen ? decision : .price(totalFen))
        case .wait(let short):
            if let objection = objection(
                toCart: place, replacing: old.holding, user, &log, into: &effects)
            {
                return objection
            }
            for line in short where !mayGetMore(stock: line.slot, local, units: line.units, log) {
                return .reject(.soldOut, line: lines.firstIndex { $0.slot == line.slot })
            }
            return decision
        case .repeat, .reject, .limit, .price, .archived, .error: return decision
        }
    }

    /// Why the group rules a cart out; nil if it does not.
    private mutating func objection(
        toCart place: CartPlace, replacing old: Cart?, _ user: UserID, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> CartDecision? {
        let (verdict, line) = groupVerdict(
            .reserve(place.lines.units { _ in true }), for: place.lines, replacing: old, user,
            place.pool, place.local, &log, into: &effects)
        switch verdict {
        case .allowed: return nil
        case .over(let limit):
            let order = books[place.local].obstacle(
                limit, of: user, slot: place.lines[line ?? 0].slot, except: old)
            return .limit(limit, line: line, obstacle: order)
        case .notReady: return .error(.tryAgain, text: PoolTexts.groupNotReady)
        case .full: return .error(.full, text: PoolTexts.groupFull)
        }
    }

    /// A SKU's id stands for its own limit. The other names have a space, which no id has.
    private func name(of limit: UserLimit, _ item: CartItem, _ place: CartPlace) -> String {
        let group = groups[place.local].definition(pools[place.pool].placementKey)
        return switch limit {
        case .limit: item.sku.description
        case .product: "PRODUCT \(pools[pools.find(item.pool) ?? place.pool].definition.product)"
        case .wins: "WINS \(group?.wins ?? 0)"
        case .unpaid: "UNPAID \(group?.unpaid ?? 0)"
        case .fen: "FEN \(group?.fen ?? 0)"
        }
    }

    /// Nil unless a slice must wait for other cores' filters before it gives units to the cart.
    private mutating func heldLines(_ place: CartPlace, replacing old: Cart?, nowNs: UInt64)
        -> CartDecision?
    {
        var held: [CartUnits] = []
        for var line in place.lines
        where queues.isHeld(stock: line.slot, place.local, pools, books, nowNs: nowNs) {
            let slot = line.slot
            if let old { line.units -= books[place.local].units(of: old).units { $0.slot == slot } }
            if line.units > 0 { held.append(line) }
        }
        return held.isEmpty ? nil : .wait(held)
    }

    /// Ends the old cart and reserves the new one, in one unit of the log.
    private mutating func commit(
        _ entries: [OrderReserved], replacing old: ReplacedCart, _ note: OrderNote?,
        _ userText: UserText?, _ place: CartPlace, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Cart {
        let local = place.local
        var first = entries[0].order
        renumber(&first, local, nowMs: log.timeMs(local), log)
        let cart = Cart(id: first, lines: entries.count)
        let endings: [Entry] =
            switch old {
            case .reserved(let old): old.map { .orderCancelled($0, isExcused: true) }
            case .expired(let old): old.map { .orderWithdrawn($0) }
            case .nothing: []
            }
        log.beginUnit(of: endings.count + cart.count, local, into: &effects)
        for ending in endings { apply(ending, local, &log, into: &effects) }
        for line in cart.indices {
            var entry = entries[line]
            (entry.order, entry.userText) = (cart[line], userText)
            winners.forget(local, place.lines[line].slot)
            apply(.orderReserved(entry, note: note), local, &log, into: &effects)
        }
        return cart
    }

    private mutating func repeatCart(
        _ cart: Cart, _ lines: [OrderID], _ request: Request, _ seenFen: Fen?, _ local: Int,
        _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let (fen, state) = (books[local].totalFen(of: cart), books[local].state(of: cart.id))
        guard seenFen ?? fen == fen else { return fail(request, .mismatch, &log, into: &effects) }
        reply(
            state == .cancelled || state == .expired ? .ended : .repeat, to: request, cart: cart,
            lines: lines, timeMs: books[local].expiresMs(of: cart), fen: fen, &log, into: &effects)
    }

    private func reply(
        _ outcome: Outcome, to request: Request, cart: Cart? = nil, lines: [OrderID]? = nil,
        timeMs: UnixMs = 0,
        fen: Fen = 0, sku: Text64? = nil, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.orders[Int(outcome.rawValue)] &+= 1
        effects.answer(
            request.ticket,
            CartAnswers.reservation(
                outcome.text, cart, lines: lines, timeMs: timeMs, fen: fen, sku: sku))
    }

    /// Finds the slices of a cart's SKUs. If this core cannot serve them all,
    /// the request goes the way of a reservation for a SKU that it lacks, and this returns nil.
    private mutating func cartPlace(
        _ request: Request, _ payload: Payload?, _ items: [CartItem], _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> CartPlace? {
        var request = request
        // Only its home can say that a SKU does not exist, and a request never returns to a core.
        for item in items where pools.find(item.pool) == nil && !isElsewhere(homeOf: item.pool, log)
        {
            request.pool = item.pool
        }
        guard let (local, first) = stockPlace(request, payload, &log, into: &effects),
            let lead = pools.find(request.pool)
        else { return nil }
        let slice = Int(books[local].sliceNumber(slot: first))
        var found = CartPlace(local: local, pool: lead)
        found.lines.reserveCapacity(items.count)
        for item in items {
            let pool = pools.find(item.pool)
            if let pool, let text = problem(pool, inCartWith: lead) {
                fail(request, .badArgument, text, &log, into: &effects)
                return nil
            }
            guard let pool, pools[pool].slots[slice] >= 0 else {
                request.pool = item.pool
                let place = stockPlace(request, payload, &log, into: &effects)
                if place != nil { fail(request, .tryAgain, &log, into: &effects) }
                return nil
            }
            let slot = Int(pools[pool].slots[slice])
            found.lines.append(books[local].units(Int64(item.quantity), slot: slot))
            if found.tagged == nil, pools[pool].needsTags { found.tagged = pool }
        }
        return found
    }

    private func problem(_ pool: Int, inCartWith lead: Int) -> String? {
        var sku: String { "SKU '\(pools[pool].definition.name)'" }
        if pools[pool].draw != nil { return "\(sku) has a draw, so reserve it alone" }
        if pools[pool].groupGeneration == 0 {
            return "\(sku) is in no group; create a cart's SKUs with the same GROUP"
        }
        guard
            pools[pool].placementKey != pools[lead].placementKey
                || pools[pool].groupGeneration != pools[lead].groupGeneration
        else { return nil }
        return "\(sku) and SKU '\(pools[lead].definition.name)' are not in one group; "
            + "create a cart's SKUs with the same GROUP"
    }
}
