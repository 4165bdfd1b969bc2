import CLoad
import CapacitySimulator
import EdgeTypes
import Glibc
import NIOCore

/// All connections of a load run: opens them, picks one for each request, and repairs them.
package final class LoadLines {
    /// The shared connections to one node.
    private final class Lane {
        var lines: [LoadLine] = []
        /// For connections that carry one request at a time: the free ones, and the requests that
        /// wait for one, as they would in a proxy.
        var idle: [LoadLine] = []
        var queue = CircularBuffer<LoadJob>()
        var next = 0
    }

    /// Requests whose connection broke. The driver sends them again.
    var lost: [LoadJob] = []
    /// Nil sends users to the nodes in turn.
    package var routes: UserRoutes?
    /// The connections that stay open for the whole run.
    package var count: Int { standing.count }

    private let target: LoadTarget
    private let via: Entrance.Via
    private let isPipelined: Bool
    private var users: [Lane] = []
    private var backEnds: [Lane] = []
    /// For WebSocket users, the line of each arrival.
    private var ownLines: [LoadLine] = []
    private var standing: [LoadLine] = []
    private var broken: [LoadLine] = []
    private var redialNs: UInt64 = 0
    private var lastFailure: LoadFailure?
    private var byDescriptor: [LoadLine?] = []
    private var dirty: [LoadLine] = []
    private let poll = downpour_poll_open()
    private var events = [UInt32](repeating: 0, count: Int(DOWNPOUR_POLL_EVENTS))
    // SAFETY: owned by this object, and freed with it.
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 8)

    /// `count` pipelined RESP connections to all nodes together.
    package init(_ target: LoadTarget, resp count: Int) {
        self.target = target
        via = .resp
        isPipelined = true
        users = lanes(.resp, count: count)
    }

    /// The connections of a scenario.
    ///
    /// - Parameters:
    ///   - shared: the users' shared connections to all nodes together.
    ///   - pipelines: false keeps RESP to one request at a time on a connection, as HTTP is.
    package init(
        _ requests: LoadRequests, _ target: LoadTarget, shared: Int, pipelines: Bool = true,
        routes: UserRoutes? = nil
    ) {
        self.routes = routes
        let scenario = requests.scenario
        self.target = target
        via = scenario.entrance.via
        isPipelined = via == .resp && pipelines
        if scenario.entrance.connections != .each { users = lanes(via, count: shared) }
        if !scenario.rooms.isEmpty || scenario.pools.contains(where: \.isSale) {
            backEnds = lanes(.resp, count: Entrance.backEndConnections * target.resp.count)
        }
        if via == .websocket {
            var byUser: [UserID: LoadLine] = [:]
            for arrival in requests.arrivals {
                let line = byUser[arrival.user] ?? viewer("\(arrival.user)", room: nil, requests)
                line.node = routes?.node(of: .number(arrival.user)) ?? line.node
                byUser[arrival.user] = line
                ownLines.append(line)
            }
        }
        for (index, room) in scenario.rooms.enumerated() {
            for number in 0..<room.viewers {
                _ = viewer("viewer-\(index)-\(number)", room: index, requests)
            }
        }
    }

    deinit {
        buffer.deallocate()
        close(poll)
    }

    private func addresses(_ via: Entrance.Via) -> [SocketAddress] {
        via == .resp ? target.resp : target.http
    }

    private func lanes(_ via: Entrance.Via, count: Int) -> [Lane] {
        let lanes = addresses(via).map { _ in Lane() }
        for place in 0..<max(count, lanes.count) {
            let line = LoadLine(via: via, role: .shared, node: place % lanes.count)
            lanes[line.node].lines.append(line)
            standing.append(line)
        }
        return lanes
    }

    private func viewer(_ user: String, room: Int?, _ requests: LoadRequests) -> LoadLine {
        let node = standing.count % target.http.count
        let role = LoadLine.Role.viewer(signIn: { try requests.signIn(user, room: room, to: &$0) })
        let line = LoadLine(via: .websocket, role: role, node: node)
        standing.append(line)
        return line
    }

    // MARK: Opening

    /// Opens the standing connections, a few hundred at a time.
    ///
    /// - Parameter redials: false gives up when the first connection fails.
    /// - Throws: `LoadFailure` if a node rejects one, or none opens for `patienceSeconds`.
    package func open(patienceSeconds: UInt64 = 10, redials: Bool = true) throws {
        let nothing = CommandList([])
        var opening: [LoadLine] = []
        var next = 0
        var progressNs = LoadDriver.now()
        while next < standing.count || !opening.isEmpty {
            while opening.count < 256, next < standing.count {
                dial(standing[next])
                opening.append(standing[next])
                next += 1
            }
            _ = exchange(nothing, waits: true) { _ in }
            if let lastFailure, lastFailure.isRefusal || !redials { throw lastFailure }
            let before = opening.count
            opening.removeAll(where: \.isOpen)
            if opening.count < before { progressNs = LoadDriver.now() }
            guard LoadDriver.now() - progressNs < patienceSeconds * 1_000_000_000 else {
                let silence = LoadFailure(description: "no reply within \(patienceSeconds) s")
                throw lastFailure ?? opening.first.map { located(silence, $0) } ?? silence
            }
        }
    }

    private func dial(_ line: LoadLine) {
        do {
            try line.connect(to: addresses(line.via)[line.node], of: target)
            guard let descriptor = line.socket?.descriptor, downpour_poll_add(poll, descriptor) == 0
            else { throw LoadFailure(description: "cannot watch another connection") }
            while byDescriptor.count <= descriptor { byDescriptor.append(nil) }
            byDescriptor[Int(descriptor)] = line
            markDirty(line)
        } catch {
            drop(line, error)
        }
    }

    /// Closes a line. Its requests may or may not have been applied.
    private func drop(_ line: LoadLine, _ error: (any Error)?) {
        if let descriptor = line.socket?.descriptor, descriptor < byDescriptor.count {
            byDescriptor[Int(descriptor)] = nil
        }
        lost += line.close()
        if let failure = error as? LoadFailure { lastFailure = located(failure, line) }
        switch line.role {
        case .single: return
        case .viewer: line.node = (line.node + 1) % target.http.count
        case .shared:
            guard let lane = proxyLane(of: line), !lane.lines.contains(where: \.isOpen) else {
                break
            }
            lost += lane.queue
            lane.queue.removeAll()
        }
        broken.append(line)
    }

    /// The failure with the address of the line's node before it.
    private func located(_ failure: LoadFailure, _ line: LoadLine) -> LoadFailure {
        let address = addresses(line.via)[line.node]
        return LoadFailure(
            description: "\(address.ipAddress ?? ""):\(address.port ?? 0): \(failure.description)",
            isRefusal: failure.isRefusal)
    }

    // MARK: Sending

    /// Queues a request. A request that finds no open connection joins `lost`.
    package func send(_ job: LoadJob, _ workload: some Workload) {
        let turn = firstNode(job, workload) &+ Int(job.attempts) &+ (job.kind == .check ? 1 : 0)
        if job.kind == .payment || job.kind == .roomEvent {
            return send(job, workload, over: backEnds, turn: turn, pipelines: true)
        }
        if !users.isEmpty {
            return send(job, workload, over: users, turn: turn, pipelines: isPipelined)
        }
        if via == .websocket {
            let line = ownLines[Int(job.number)]
            return line.isOpen ? put(job, workload, on: line) : lost.append(job)
        }
        let line = LoadLine(via: via, role: .single, node: turn % addresses(via).count)
        dial(line)
        if line.socket == nil { lost.append(job) } else { put(job, workload, on: line) }
    }

    /// Where a request's first attempt goes, modulo the number of nodes.
    @inline(__always)
    private func firstNode(_ job: LoadJob, _ workload: some Workload) -> Int {
        guard let routes, job.kind == .scheduled || job.kind == .check,
            let user = workload.user(at: Int(job.number)), let node = routes.node(of: .number(user))
        else { return Int(job.number) }
        return node
    }

    @inline(__always)
    private func send(
        _ job: LoadJob, _ workload: some Workload, over lanes: [Lane], turn: Int, pipelines: Bool
    ) {
        for step in lanes.indices {
            let lane = lanes[(turn &+ step) % lanes.count]
            while !pipelines, let line = lane.idle.popLast() {
                line.isIdle = false
                if line.isOpen { return put(job, workload, on: line) }
            }
            for _ in lane.lines.indices {
                lane.next = lane.next + 1 == lane.lines.count ? 0 : lane.next + 1
                guard lane.lines[lane.next].isOpen else { continue }
                return pipelines
                    ? put(job, workload, on: lane.lines[lane.next]) : lane.queue.append(job)
            }
        }
        lost.append(job)
    }

    @inline(__always)
    private func put(_ job: LoadJob, _ workload: some Workload, on line: LoadLine) {
        workload.write(job, to: &line.output)
        line.waiting.append(job)
        markDirty(line)
    }

    @inline(__always)
    private func markDirty(_ line: LoadLine) {
        if line.isDirty { return }
        line.isDirty = true
        dirty.append(line)
    }

    /// The lane of a line that carries one user's request at a time.
    private func proxyLane(of line: LoadLine) -> Lane? {
        guard !isPipelined, !users.isEmpty, line.via == via, case .shared = line.role else {
            return nil
        }
        let isBackEnd =
            via == .resp && !backEnds.isEmpty
            && backEnds[line.node].lines.contains { $0 === line }
        return isBackEnd ? nil : users[line.node]
    }

    // MARK: Exchanging

    /// Writes what is queued, and reads what has arrived.
    ///
    /// - Parameter waits: true waits up to a millisecond for input.
    /// - Returns: false if there was nothing to write or read.
    func exchange(_ workload: some Workload, waits: Bool, _ take: (LoadLine.Input) -> Void) -> Bool
    {
        if !broken.isEmpty, LoadDriver.now() >= redialNs {
            redialNs = LoadDriver.now() + 50_000_000
            let lines = broken.suffix(512)
            broken.removeLast(lines.count)
            for line in lines { dial(line) }
        }
        let wrote = !dirty.isEmpty
        flush()
        let count = downpour_poll_wait(poll, &events, waits && !wrote ? 1 : 0)
        for event in events.prefix(Int(max(0, count))) {
            guard let line = byDescriptor[Int(event & ~DOWNPOUR_POLL_HANGUP)] else { continue }
            serve(line, workload, hangsUp: event & DOWNPOUR_POLL_HANGUP != 0, take)
        }
        return wrote || count > 0
    }

    /// Sleeps until there is input, or until a time less than a second away. `exchange` can only wait
    /// for a whole millisecond, which would make the next request late.
    func waitForInput(untilNs: UInt64) {
        let leftNs = untilNs - min(untilNs, LoadDriver.now())
        var timeout = timespec(tv_sec: 0, tv_nsec: Int(leftNs))
        // Glibc's module has neither ppoll nor FD_SET. A descriptor beyond the set's first word is
        // not watched, so its input waits for the time.
        var watched = fd_set()
        let count = poll < Int.bitWidth ? poll + 1 : 0
        if count > 0 { watched.__fds_bits.0 = 1 << Int(poll) }
        _ = pselect(count, &watched, nil, nil, &timeout, nil)
    }

    private func flush() {
        for line in dirty {
            line.isDirty = false
            do { try line.flush() } catch { drop(line, error) }
        }
        dirty.removeAll(keepingCapacity: true)
    }

    private func serve(
        _ line: LoadLine, _ workload: some Workload, hangsUp: Bool, _ take: (LoadLine.Input) -> Void
    ) {
        do {
            try line.read(into: buffer, untilEnd: hangsUp, readsFields: workload.readsFields, take)
            if line.waiting.isEmpty, line.isOpen {
                if case .single = line.role { return drop(line, nil) }
                if let lane = proxyLane(of: line), !line.isIdle {
                    if let job = lane.queue.popFirst() {
                        workload.write(job, to: &line.output)
                        line.waiting.append(job)
                    } else {
                        line.isIdle = true
                        lane.idle.append(line)
                    }
                }
            }
            try line.flush()
        } catch {
            drop(line, error)
        }
    }

    /// Closes every connection, and returns the requests that got no reply. The next `exchange`
    /// opens the standing ones again.
    func closeAll() -> [LoadJob] {
        for line in byDescriptor { if let line { drop(line, nil) } }
        defer { lost = [] }
        return lost
    }
}
