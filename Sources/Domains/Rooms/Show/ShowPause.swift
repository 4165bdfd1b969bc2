import EdgeMachine
public import EdgeTypes

/// The pause of a room's show. It ends once, or with the broadcast.
public struct ShowPause: Hashable, Sendable {
    /// A pool that this pause has stopped.
    public struct Stop: Hashable, Sendable {
        public var pool: PoolName
        /// The pool's earlier pauses had ended by then. After a later end, another person has paused it.
        public var resumedMs: UnixMs

        public init(_ pool: PoolName, resumedMs: UnixMs) {
            (self.pool, self.resumedMs) = (pool, resumedMs)
        }
    }

    /// The first request to resume. Each later one carries this out instead of its own.
    public struct Ending: Hashable, Sendable {
        public var shiftMs: Int64
        /// Each pool remembers it, so it is shifted once.
        public var requestHash: UInt64

        public init(shiftMs: Int64, requestHash: UInt64) {
            (self.shiftMs, self.requestHash) = (shiftMs, requestHash)
        }
    }

    public enum Step: Sendable {
        /// Begins a pause, or joins the one that there is.
        case pause(actor: Text64, isOperator: Bool)
        /// Adds pools, unless the pause is ending.
        case stop([Stop])
        case end(Ending)
        /// Every pool has been resumed as this ending says.
        case finish(Ending)
    }

    /// The pools in the room, and those that have left it.
    private static let mostStops = 2 * RoomLimits.poolsPerRoom

    public private(set) var actor: Text64
    /// True if only an operator may end it.
    public private(set) var isOperators: Bool
    public private(set) var sinceMs: UnixMs
    public private(set) var stops: [Stop] = []
    public private(set) var ending: Ending?

    /// True until someone begins to resume the show. So long, none of its pools may run.
    public var holdsPools: Bool { ending == nil }

    /// The pause after a step; nil if there is none.
    public static func after(_ step: Step, _ known: ShowPause?, nowMs: UnixMs) -> ShowPause? {
        var next = known
        switch step {
        case .pause(let actor, let isOperator):
            var pause = known ?? ShowPause(actor: actor, isOperators: isOperator, sinceMs: nowMs)
            // An operator who has begun to resume no longer wants the show stopped.
            if pause.ending != nil || (isOperator && !pause.isOperators) {
                (pause.actor, pause.isOperators, pause.ending) = (actor, isOperator, nil)
            }
            return pause
        case .stop(let stops):
            guard let known, known.ending == nil else { break }
            let earlier = known.stops.filter { old in !stops.contains { $0.pool == old.pool } }
            next?.stops = Array((earlier + stops).suffix(mostStops))
        case .end(let ending): if known?.ending == nil { next?.ending = ending }
        case .finish(let ending): if known?.ending == ending { next = nil }
        }
        return next
    }

    /// True if the pool is paused because of this pause, and not by someone else.
    public func hasStopped(_ pool: ShowPlan.Pool) -> Bool {
        stops.contains {
            ($0.pool == pool.name || pool.predecessors.contains($0.pool))
                && pool.resumedMs <= $0.resumedMs
        }
    }
}

extension ShowPause {
    var encodedBytes: Int {
        var fields = FieldWriter()
        write(to: &fields)
        return fields.bytes.count
    }

    func write(to fields: inout FieldWriter) {
        fields.put(actor)
        fields.put(flag: isOperators)
        fields.put(sinceMs)
        Self.write(stops, to: &fields)
        fields.put(flag: ending != nil)
        ending?.write(to: &fields)
    }

    init(reading reader: inout FieldReader) {
        self.init(actor: reader.text(), isOperators: reader.flag(), sinceMs: reader.integer())
        stops = Self.stops(&reader)
        if reader.flag() { ending = Ending(reading: &reader) }
    }

    fileprivate static func write(_ stops: [Stop], to fields: inout FieldWriter) {
        fields.put(Int64(stops.count))
        for stop in stops {
            fields.put(flag: stop.pool.family == .rain)
            fields.put(blob: Array(stop.pool.id.utf8))
            fields.put(stop.resumedMs)
        }
    }

    fileprivate static func stops(_ reader: inout FieldReader) -> [Stop] {
        (0..<reader.integer(in: 0...Int64(mostStops))).map { _ in
            Stop(
                PoolName(reader.flag() ? .rain : .stock, reader.string()),
                resumedMs: reader.integer())
        }
    }

    /// The reply to `GiftCommand.pause`.
    var value: Value {
        let stops = stops.map {
            Value.array([
                .boolean($0.pool.family == .rain), .text($0.pool.id), .integer($0.resumedMs),
            ])
        }
        let ending = ending.map { [$0.shiftMs, Int64(bitPattern: $0.requestHash)] } ?? []
        return .array([
            .text(actor.description), .boolean(isOperators), .integer(sinceMs), .array(stops),
            .array(ending.map(Value.integer)),
        ])
    }

    /// Reads the reply to `GiftCommand.pause`; nil if the show is not paused.
    public init?(_ value: Value) {
        guard case .array(let parts) = value, parts.count == 5, case .text(let actor) = parts[0],
            case .integer(let sinceMs) = parts[2], case .array(let stops) = parts[3],
            case .array(let ending) = parts[4]
        else { return nil }
        self.init(actor: Text64(actor), isOperators: parts[1].isTrue, sinceMs: sinceMs)
        for case .array(let stop) in stops where stop.count == 3 {
            guard case .text(let id) = stop[1], case .integer(let ms) = stop[2] else { return nil }
            self.stops.append(Stop(PoolName(stop[0].isTrue ? .rain : .stock, id), resumedMs: ms))
        }
        if case .integer(let shiftMs)? = ending.first, case .integer(let hash)? = ending.last {
            self.ending = Ending(shiftMs: shiftMs, requestHash: UInt64(bitPattern: hash))
        }
    }
}

extension ShowPause.Ending {
    fileprivate func write(to fields: inout FieldWriter) {
        fields.put(shiftMs)
        fields.put(bits: requestHash)
    }

    fileprivate init(reading reader: inout FieldReader) {
        self.init(shiftMs: reader.integer(in: 0...ShowPlan.horizonMs), requestHash: reader.bits())
    }
}

extension ShowPause.Step {
    /// The argument `step` of `GiftCommand.pause`.
    public var bytes: [UInt8] {
        var fields = FieldWriter()
        switch self {
        case .pause(let actor, let isOperator):
            fields.put(byte: 1)
            fields.put(actor)
            fields.put(flag: isOperator)
        case .stop(let stops):
            fields.put(byte: 2)
            ShowPause.write(stops, to: &fields)
        case .end(let ending):
            fields.put(byte: 3)
            ending.write(to: &fields)
        case .finish(let ending):
            fields.put(byte: 4)
            ending.write(to: &fields)
        }
        return fields.bytes
    }

    init?(_ bytes: [UInt8]) {
        var reader = FieldReader(bytes)
        switch reader.byte() {
        case 1: self = .pause(actor: reader.text(), isOperator: reader.flag())
        case 2: self = .stop(ShowPause.stops(&reader))
        case 3: self = .end(ShowPause.Ending(reading: &reader))
        case 4: self = .finish(ShowPause.Ending(reading: &reader))
        default: return nil
        }
        guard reader.isComplete else { return nil }
    }
}
