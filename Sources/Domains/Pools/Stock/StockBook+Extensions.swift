import EdgeMemory
import EdgeTypes

/// A request that has lengthened an order's hold.
@usableFromInline
struct HoldExtension: Sendable {
    var requestHash: UInt64
    var addedMs: Int64
}

/// The decision on an extension of a hold.
public enum ExtendDecision: Sendable, Equatable {
    /// Journal and apply the entries as one unit, then reply `extended`.
    case extend([OrderExtended])
    /// The request was applied before.
    case `repeat`(expiresMs: UnixMs)
    /// The order is not reserved, so it has no hold.
    case ended(OrderState, expiresMs: UnixMs)
    case error(ErrorCode)
}

/// Extensions of holds. The book keeps an order's request ids only while its hold is open, because
/// a retry after that gets the order's state.
extension StockBook {
    /// Decides an extension of an order, and of the rest of its cart. Changes nothing.
    ///
    /// - Returns: the decision. Its errors are `noOrder`, `mismatch`, `badArgument` (the hold would
    ///   end more than `Limits.holdMs` from now) and `full` (see `Limits.extensionsPerOrder` and
    ///   `Limits.extendedOrdersPerShard`).
    public func decideExtend(
        order: OrderID, addedMs: Int64, requestHash: UInt64, nowMs: UnixMs
    ) -> ExtendDecision {
        guard let position = position(order) else { return .error(.noOrder) }
        guard Offer.holdsMs.contains(addedMs), requestHash != 0 else { return .error(.badArgument) }
        let state = orders[position].state
        guard state == .reserved else {
            return .ended(state, expiresMs: orders[position].expiresMs)
        }
        let lines = cart(of: order) ?? Cart(id: order, lines: 1)
        if let known = extensions[order.number]?.first(where: { $0.requestHash == requestHash }) {
            guard known.addedMs == addedMs else { return .error(.mismatch) }
            return .repeat(expiresMs: expiresMs(of: lines))
        }
        let endsMs = lines.map { orders[linePosition($0)].expiresMs }
        guard endsMs.allSatisfy({ $0 <= nowMs + Limits.holdMs - addedMs }) else {
            return .error(.badArgument)
        }
        let added = lines.count { extensions[$0.number] == nil }
        guard extensions.count + added <= Limits.extendedOrdersPerShard,
            lines.allSatisfy({ hasRoom(toExtend: $0.number) })
        else { return .error(.full) }
        return .extend(
            zip(lines, endsMs).map {
                OrderExtended(order: $0, expiresMs: $1 + addedMs, requestHash: requestHash)
            })
    }

    func hasRoom(toExtend number: UInt64) -> Bool {
        extensions[number].map { $0.count < Limits.extensionsPerOrder }
            ?? (extensions.count < Limits.extendedOrdersPerShard)
    }

    /// Applies an extension, or what `decideShortening` has decided.
    ///
    /// - Returns: false if the entry is inconsistent with the book, which is then unchanged.
    @usableFromInline
    mutating func apply(_ entry: OrderExtended, _ header: EntryHeader) -> Bool {
        guard let position = position(entry.order), orders[position].state == .reserved
        else { return false }
        let formerMs = orders[position].expiresMs
        let (addedMs, overflow) = entry.expiresMs.subtractingReportingOverflow(formerMs)
        let isExtension = Offer.holdsMs.contains(addedMs) && hasRoom(toExtend: entry.order.number)
        let isShortening = addedMs < 0 && entry.requestHash == 0 && entry.expiresMs > header.timeMs
        guard !overflow, isExtension || isShortening else { return false }

        note(Int(orders[position].slot), header)
        willChange(position)
        for copy in copies { copy.before?.keep(expiresMs: formerMs, of: position) }
        if isExtension {
            extensions[entry.order.number, default: []].append(
                HoldExtension(requestHash: entry.requestHash, addedMs: addedMs))
        }
        // An extension must not cut short the grace after an outage.
        let earliestMs = isExtension ? holds.deadlineMs(of: UInt32(position)) : .min
        moveHold(position, toMs: entry.expiresMs, earliestMs: earliestMs)
        return true
    }

    /// Reschedules the expiry of an open order. It stays open at least until `earliestMs`.
    mutating func moveHold(_ position: Int, toMs expiresMs: UnixMs, earliestMs: UnixMs = .min) {
        let wasOpen = holds.remove(UInt32(position))
        precondition(wasOpen)
        orders[position].expiresMs = expiresMs
        if holds.isEmpty { holds.start(atMs: timeMs) }
        holds.insert(UInt32(position), deadlineMs: max(expiresMs, earliestMs))
    }

    /// Appends the extensions to a snapshot, by ascending order number. O(n log n).
    func writeExtensions(into sink: inout ByteSink) {
        sink.append(integer: UInt32(extensions.values.reduce(0) { $0 + $1.count }))
        for (number, requests) in extensions.sorted(by: { $0.key < $1.key }) {
            for request in requests {
                sink.append(integer: number)
                sink.append(integer: request.requestHash)
                sink.append(integer: request.addedMs)
            }
        }
    }
}
