import ArgumentParser
import Glibc
import NIOCore

/// Connections to all nodes, and what is on its way on them.
///
/// Who is told to try again, or loses its connection, is sent again after a while, to the next
/// node, until it is answered. All commands are idempotent. One thread.
final class StormLines {
    /// What is bounded; by itself nothing is.
    struct Bounds {
        /// How often one is sent again before it has to take "try again" for an answer.
        var attempts: UInt16 = .max
        /// Commands that wait for an answer.
        var open = Int.max
    }

    /// One command, as often as it takes.
    struct Job {
        /// A user, or a command's place in a list.
        var number: UInt32
        /// Jobs of the same place go over the same connection, in order, at first.
        var place: UInt32
        var attempts: UInt16 = 0
        /// A winner who asks again.
        var isCheck = false
        /// When it was meant to be sent.
        var meantNs: UInt64
    }

    /// A connection, and whose replies come next.
    private final class Line {
        var pipe: RESPPipe
        var waiting: [Job] = []
        var answered = 0
        init(_ pipe: consuming RESPPipe) { self.pipe = pipe }

        func open(byNs deadlineNs: UInt64) throws {
            while true {
                try pipe.open()
                guard !pipe.isOpen else { return }
                guard StormLines.now() < deadlineNs else {
                    throw RESPPipe.Failure(description: "no answer")
                }
                var one = pollfd(fd: pipe.descriptor, events: pipe.events, revents: 0)
                poll(&one, 1, 10)
            }
        }
    }

    let bounds: Bounds
    private let addresses: [SocketAddress]
    private let login: RESPPipe.Login?
    private let tls: ClientTLS?
    /// nil: it broke. Neighbors lead to different nodes.
    private var lines: [Line?] = []
    /// When a line that is not open is dialled again.
    private var redialNs: [UInt64]
    /// Who is sent again, by the millisecond in which that is.
    private var later = [[Job]](repeating: [], count: 1_024)
    private var laterMs: UInt64 = 0
    var count: Int { lines.count }
    /// Commands that have not been answered.
    private(set) var open = 0
    /// Replies by node, and how often one was told to try again or lost its connection.
    private(set) var served: [Int]
    private(set) var refused = 0

    private static let redialAfterNs: UInt64 = 50_000_000
    private static let connectWithinNs: UInt64 = 1_000_000_000
    private static let mostWaitMs: UInt64 = 400

    /// Connects; ends with an error where one of the nodes does not answer within 5 s.
    init(
        _ addresses: [SocketAddress], count: Int, login: RESPPipe.Login? = nil,
        tls: ClientTLS? = nil, bounds: Bounds = Bounds()
    ) throws {
        self.addresses = addresses
        self.login = login
        self.tls = tls
        self.bounds = bounds
        served = Array(repeating: 0, count: addresses.count)
        redialNs = Array(repeating: 0, count: count)
        for place in 0..<count {
            lines.append(
                Line(try RESPPipe(to: addresses[place % addresses.count], login: login, tls: tls)))
        }
        let deadlineNs = Self.now() + 5_000_000_000
        for (place, line) in lines.enumerated() {
            let address = addresses[place % addresses.count]
            do { try line?.open(byNs: deadlineNs) } catch var failure as RESPPipe.Failure {
                failure.description =
                    "\(address.ipAddress ?? ""):\(address.port ?? 0): \(failure.description)"
                throw failure
            }
        }
        laterMs = Self.now() / 1_000_000
    }

    /// Reads `HOST:PORT,…` and looks the hosts up.
    static func addresses(_ text: String, flag: String = "--resp") throws -> [SocketAddress] {
        try text.split(separator: ",", omittingEmptySubsequences: false).map { address in
            guard let colon = address.lastIndex(of: ":"), colon > address.startIndex,
                let port = UInt16(address[address.index(after: colon)...])
            else { throw ValidationError("\(flag) HOST:PORT,…") }
            let host = address[..<colon].drop { $0 == "[" }.prefix { $0 != "]" }
            do {
                return try SocketAddress.makeAddressResolvingHost(String(host), port: Int(port))
            } catch {
                throw RESPPipe.Failure(description: "\(host) is not known")
            }
        }
    }

    static func now() -> UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    /// Sends a new job.
    func start(_ job: Job, _ command: (Job) -> String) {
        open += 1
        send(job, command)
    }

    private func send(_ job: Job, _ command: (Job) -> String) {
        let first = Int(job.place) + Int(job.attempts) + (job.isCheck ? 1 : 0)
        for step in lines.indices {
            guard let line = lines[(first + step) % lines.count], line.pipe.isOpen else {
                continue
            }
            line.pipe.append(command(job))
            line.waiting.append(job)
            return
        }
        sendLater(job)
    }

    private func sendLater(_ job: Job) {
        refused += 1
        var job = job
        let mostMs = min(Self.mostWaitMs, 25 << UInt64(min(job.attempts, 10)))
        job.attempts = min(job.attempts, .max - 1) + 1
        // Spread, or all come back together.
        let draw = Crowd.draw(UInt64(job.attempts), UInt64(job.number), 11)
        let waitMs = mostMs / 2 + UInt64(draw * Double(mostMs) / 2)
        later[Int((laterMs + 1 + waitMs) % UInt64(later.count))].append(job)
    }

    /// Writes, waits, reads.
    ///
    /// - Parameters:
    ///   - isBrief: waits for a tenth of a millisecond at most, instead of a whole one.
    ///   - answered: takes what is neither to be sent again nor lost.
    func exchange(
        isBrief: Bool = false, _ command: (Job) -> String,
        _ answered: (Job, RESPReply) -> Void
    ) {
        wake(command)
        redial()
        var places: [Int] = []
        var polls: [pollfd] = []
        for (place, line) in lines.enumerated() {
            guard let line else { continue }
            guard (try? line.pipe.flush()) != nil else {
                lose(place)
                continue
            }
            places.append(place)
            polls.append(
                pollfd(fd: line.pipe.descriptor, events: line.pipe.events, revents: 0))
        }
        guard poll(&polls, UInt(polls.count), isBrief ? 0 : 1) > 0 else {
            if isBrief { usleep(100) }
            return
        }
        for (index, place) in places.enumerated() where polls[index].revents != 0 {
            let isReadable = polls[index].revents & Int16(POLLIN | POLLHUP | POLLERR) != 0
            if isReadable { read(place, answered) }
        }
    }

    private func read(_ place: Int, _ answered: (Job, RESPReply) -> Void) {
        guard let line = lines[place] else { return }
        guard line.pipe.isOpen else {
            if (try? line.pipe.open()) == nil { lose(place) }
            return
        }
        let isWhole = (try? line.pipe.fill()) != nil
        while line.answered < line.waiting.count, let reply = line.pipe.next() {
            let job = line.waiting[line.answered]
            line.answered += 1
            served[place % addresses.count] += 1
            guard !reply.saysTryAgain || job.attempts >= bounds.attempts else {
                sendLater(job)
                continue
            }
            open -= 1
            answered(job, reply)
        }
        if line.answered > 4_096 {
            line.waiting.removeFirst(line.answered)
            line.answered = 0
        }
        if !isWhole { lose(place) }
    }

    /// Gives up what has not been answered, and the connections on which an answer may yet come.
    func abandon() -> [Job] {
        guard open > 0 else { return [] }
        var jobs = later.flatMap { $0 }
        for slot in later.indices { later[slot] = [] }
        for place in lines.indices {
            guard let line = lines[place] else { continue }
            jobs += line.waiting[line.answered...]
            lines[place] = nil
        }
        open = 0
        return jobs
    }

    /// Sends what has waited long enough.
    private func wake(_ command: (Job) -> String) {
        let nowMs = Self.now() / 1_000_000
        while laterMs < nowMs {
            laterMs += 1
            let slot = Int(laterMs % UInt64(later.count))
            guard !later[slot].isEmpty else { continue }
            var jobs: [Job] = []
            swap(&jobs, &later[slot])
            for job in jobs { send(job, command) }
        }
    }

    /// What was on its way over a connection that broke may have been applied, or not.
    private func lose(_ place: Int) {
        guard let line = lines[place] else { return }
        lines[place] = nil
        redialNs[place] = Self.now() + Self.redialAfterNs
        for job in line.waiting[line.answered...] { sendLater(job) }
    }

    private func redial() {
        for place in lines.indices where lines[place]?.pipe.isOpen != true {
            let now = Self.now()
            guard now >= redialNs[place] else { continue }
            lines[place] = nil
            redialNs[place] = now + Self.redialAfterNs
            let address = addresses[place % addresses.count]
            guard let pipe = try? RESPPipe(to: address, login: login, tls: tls) else { continue }
            lines[place] = Line(pipe)
            redialNs[place] = now + Self.connectWithinNs
        }
    }
}
