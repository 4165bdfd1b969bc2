import NIOCore

/// Chooses connections for jobs, opens them, and keeps the nodes' circuit breakers.
extension Dispatcher {
    /// Sends a lane's queued jobs that can be sent, and opens the connections that are missing.
    func dispatch(_ lane: Lane) {
        guard !isClosed, !queues[lane.rawValue].isEmpty else { return }
        let now = NIODeadline.now()
        firstNode = (firstNode + 1) % nodes.count
        if lane.isPipelined {
            openConnections(of: lane, now: now)
            send(lane, to: nodes, mayShare: true, now: now)
        } else {
            dispatchApart(lane, now: now)
        }
        for node in nodes {
            for connection in node.connections(of: lane) { connection.flush() }
        }
        if !queues[lane.rawValue].isEmpty { dispatchOnFallbacks(lane, now: now) }
    }

    /// A node that is full, or has a new password, still serves the connections that it has.
    private func dispatchOnFallbacks(_ lane: Lane, now: NIODeadline) {
        let available = nodes.filter(\.isAvailable)
        let expectsConnection = available.contains {
            $0.rejection == nil && $0.count(of: lane) > 0 && $0.isPrompt(now: now)
        }
        guard !expectsConnection else { return }
        let fallbacks = available.filter { $0.rejection != nil }.flatMap { $0.fallbacks(for: lane) }
        while let best = fallbacks.min(by: { $0.load < $1.load }),
            let job = queues[lane.rawValue].popFirst()
        {
            if !job.isFinished { best.send(job, now: now) }
        }
        for connection in fallbacks { connection.flush() }
    }

    /// Gives each job a connection to itself, as far as the lane may have more connections.
    private func dispatchApart(_ lane: Lane, now: NIODeadline) {
        let prompt = nodes.indices.map { nodes[(firstNode + $0) % nodes.count] }
            .filter { $0.isAvailable && $0.isPrompt(now: now) }
        let near = prompt.filter(\.isNear)
        let staysNear = !near.isEmpty && !lane.waits
        send(lane, to: staysNear ? near : nodes, mayShare: false, now: now)

        let most = lane.mostConnections(configuration)
        var connecting = prompt.flatMap { $0.connections(of: lane) }.count {
            $0.state == .connecting
        }
        for node in staysNear ? near : near + prompt.filter({ !$0.isNear }) {
            while connecting < queues[lane.rawValue].count, node.count(of: lane) < most {
                open(lane, to: node)
                connecting += 1
            }
        }
        if connecting == 0, !lane.waits {
            let full = (staysNear ? near : nodes).filter { node in
                node.reconnectAt > now
                    || node.connections(of: lane).count { $0.state == .ready } >= most
            }
            send(lane, to: full, mayShare: true, now: now)
        }
    }

    private func send(_ lane: Lane, to nodes: [Node], mayShare: Bool, now: NIODeadline) {
        while let job = queues[lane.rawValue].first {
            guard !job.isFinished else {
                queues[lane.rawValue].removeFirst()
                continue
            }
            let home = routes.address(for: job.requests[0])
            guard let connection = connection(for: job, home, among: nodes, mayShare: mayShare)
            else { return }
            connection.send(job, now: now)
            queues[lane.rawValue].removeFirst()
            if !mayShare, let home, connection.node.address != home {
                openAhead(lane, to: nodes.first { $0.address == home }, now: now)
            }
        }
    }

    /// A job has gone elsewhere because its own node had no idle connection. The next should find one.
    private func openAhead(_ lane: Lane, to node: Node?, now: NIODeadline) {
        guard let node, node.isAvailable, node.rejection == nil, node.isPrompt(now: now),
            node.count(of: lane) < lane.mostConnections(configuration),
            !node.connections(of: lane).contains(where: { $0.isIdle || $0.state == .connecting })
        else { return }
        open(lane, to: node)
    }

    /// The best ready connection. In this order, it prefers another node than that of the last
    /// attempt, a near node, the job's `home`, and the least load.
    private func connection(for job: Job, _ home: String?, among nodes: [Node], mayShare: Bool)
        -> Connection?
    {
        var best: Connection?
        var bestCost = Int.max
        for offset in nodes.indices {
            let node = nodes[(firstNode + offset) % nodes.count]
            guard node.isAvailable else { continue }
            var rank = node === job.lastNode ? 4 : 0
            if !node.isNear { rank += 2 }
            if node.address != home { rank += 1 }
            for connection in node.connections(of: job.lane) where connection.state == .ready {
                let cost = (rank << 32) + connection.load
                if cost < bestCost, mayShare || connection.isIdle {
                    (best, bestCost) = (connection, cost)
                }
            }
        }
        return best
    }

    private func openConnections(of lane: Lane, now: NIODeadline) {
        for node in nodes where node.isAvailable && node.reconnectAt <= now {
            for _ in node.count(of: lane)..<configuration.connectionsPerNode {
                open(lane, to: node)
            }
        }
    }

    private func open(_ lane: Lane?, to node: Node) {
        let connection = Connection(to: node, for: lane, dispatcher: self)
        node.connections.append(connection)
        connection.open(tls: tls)
        startHeartbeats()
    }

    /// Outside the pipelined lanes, silence may be the fault of the store or a provider, so it does not
    /// count against the node. If the node itself is silent, its next new connection shows that.
    func closeStalled(_ connection: Connection) {
        let (node, reason) = (connection.node, "no reply within \(configuration.replyTimeout)")
        for other in node.connections where other.isIdle && other.lane != .shared {
            other.close(reason)
        }
        if connection.lane?.isPipelined == true { return connection.fail(reason) }
        connection.close("\(node.address): \(reason)")
    }

    func connectionOpened(_ connection: Connection) {
        connection.node.rejection = nil
        guard connection.lane == nil else { return }
        connection.close("the probe has ended")
        connection.node.breaker.probeEnded(succeeded: true)
        connection.node.reconnectAt = .distantPast
    }

    func connectionFailed(_ connection: Connection, _ reason: String, rejection: DownpourError?) {
        let node = connection.node
        lastFailure = reason
        node.rejection = rejection
        let stillServes = rejection != nil && !node.fallbacks(for: .shared).isEmpty
        if connection.lane == nil {
            node.breaker.probeEnded(succeeded: false)
            scheduleProbe(of: node)
        } else if !stillServes, connection.lane == .shared || connection.progressAt > node.failedAt
        {
            // The many connections of other lanes that one fault breaks count once.
            node.failedAt = .now()
            if node.breaker.connectionFailed() { scheduleProbe(of: node) }
        }
        let backoff = configuration.backoff(
            afterFailures: max(node.breaker.failures, 1), jitter: .random(in: 0...1))
        node.reconnectAt = .now() + (stillServes ? configuration.maxBackoff : backoff).timeAmount

        // Waiting does not correct a password, so callers get that error unless another node may work.
        guard let rejection, node.rejectsAccount,
            nodes.allSatisfy({ $0.rejectsAccount || $0.breaker.failures > 0 || $0.isUnlisted })
        else { return }
        for lane in Lane.allCases
        where nodes.allSatisfy({ $0.count(of: lane) == 0 && $0.fallbacks(for: lane).isEmpty }) {
            for job in queues[lane.rawValue] { abandon(job, rejection) }
        }
    }

    /// The probe is a handshake on a new connection, so no caller's command is put at risk.
    private func scheduleProbe(of node: Node) {
        loop.assumeIsolatedUnsafeUnchecked().scheduleTask(
            in: configuration.breakerCooldown.timeAmount
        ) { [weak self] in
            guard let self, !isClosed, nodes.contains(where: { $0 === node }) else { return }
            node.breaker.cooldownEnded()
            open(nil, to: node)
        }
    }
}
