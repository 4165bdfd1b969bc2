import Glibc
import Simulator
import TestRun
import Testing

/// Waiting times in closed form, in units of the mean service time.
private enum ClosedForm {
    case erlang(servers: Int, load: Double)
    case deterministic(load: Double)

    /// Erlang's C: the probability to wait at all.
    var waits: Double {
        switch self {
        case .deterministic(let load): return load
        case .erlang(let servers, let load):
            // Erlang's B by its recursion over servers.
            var blocked = 1.0
            for server in 1...servers {
                blocked = load * blocked / (Double(server) + load * blocked)
            }
            let utilisation = load / Double(servers)
            return blocked / (1 - utilisation * (1 - blocked))
        }
    }

    var meanWait: Double {
        switch self {
        case .deterministic(let load): return load / (2 * (1 - load))
        case .erlang(let servers, let load): return waits / (Double(servers) - load)
        }
    }

    /// The probability to wait no longer.
    func probability(_ wait: Double) -> Double {
        switch self {
        case .erlang(let servers, let load):
            return 1 - waits * exp(-(Double(servers) - load) * wait)
        case .deterministic(let load):
            // Erlang, "The Theory of Probabilities and Telephone Conversations" (1909).
            var sum = 0.0
            for served in 0...Int(wait) {
                let rest = load * (wait - Double(served))
                sum += pow(-rest, Double(served)) / tgamma(Double(served) + 1) * exp(rest)
            }
            return (1 - load) * sum
        }
    }

    func quantile(_ probability: Double) -> Double {
        var low = 0.0
        var high = 40.0
        for _ in 0..<60 {
            let middle = (low + high) / 2
            if self.probability(middle) < probability { low = middle } else { high = middle }
        }
        return high
    }
}

@Suite("Queues whose waiting times are known")
struct QueueModelTests {
    // The standard deviation of M/M/1's mean wait is 0.18 % with 20 million customers (measured
    // over 50 seeds), and so 0.36 % with the 5 million that a debug build does in 2 seconds: a seed
    // in 200 would miss the 1 %, of M/M/4 more. So seeds are fixed.
    #if DEBUG
        private static let customers = 5_000_000
    #else
        private static let customers = 20_000_000
    #endif
    private static let seeds: [UInt64] = isLongRun ? [1, 2, 3, 4] : [1]
    private static let serviceNs: UInt64 = 1_000_000

    /// Little's law, exactly: what the state said over time is what the customers say.
    private func checkLittle(_ report: borrowing QueueReport, _ name: String) {
        let inSystem = report.meanInSystem
        let littles = report.arrivalsPerNs * report.meanSojournNs
        #expect(inSystem > 0, "\(name)")
        #expect((inSystem / littles - 1).magnitude < 1e-12, "\(name)")
    }

    /// Runs services of mean `serviceNs`, offered `load` of it per mean service time.
    private func check(
        _ service: Distribution, servers: Int, load: Double, against form: ClosedForm, seed: UInt64
    ) {
        let model = QueueModel(
            servers: servers, arrivalMeanNs: UInt64(Double(Self.serviceNs) / load),
            service: service, customers: Self.customers)
        let report = model.run(RandomSource(seed: seed))
        checkLittle(report, "seed \(seed)")
        let mean = report.waits.meanNs / Double(Self.serviceNs)
        let p99 = Double(report.waits.quantileNs(0.99)) / Double(Self.serviceNs)
        #expect((mean / form.meanWait - 1).magnitude < 0.01, "mean \(mean), seed \(seed)")
        #expect((p99 / form.quantile(0.99) - 1).magnitude < 0.03, "p99 \(p99), seed \(seed)")
    }

    @Test("M/M/1 waits as it should, and keeps Little's law", arguments: seeds)
    func exponential(seed: UInt64) {
        check(
            .exponential(meanNs: Self.serviceNs), servers: 1, load: 0.7,
            against: .erlang(servers: 1, load: 0.7), seed: seed)
    }

    @Test("M/M/4 waits as Erlang's C says, and keeps Little's law", arguments: seeds)
    func erlang(seed: UInt64) {
        check(
            .exponential(meanNs: Self.serviceNs), servers: 4, load: 2.8,
            against: .erlang(servers: 4, load: 2.8), seed: seed)
    }

    @Test("M/D/1 waits as it should, and keeps Little's law", arguments: seeds)
    func deterministic(seed: UInt64) {
        check(
            .constant(ns: Self.serviceNs), servers: 1, load: 0.7,
            against: .deterministic(load: 0.7), seed: seed)
    }

    @Test(
        "Little's law holds for any service, idle or overloaded",
        arguments: [
            Distribution.uniform(fromNs: 0, toNs: 2_000), .logNormal(medianNs: 800, sigma: 1),
            .pareto(scaleNs: 400, shape: 1.5),
            .bimodal(shortNs: 100, longNs: 90_000, longProbability: 0.01),
        ], [1, 3])
    func little(service: Distribution, servers: Int) {
        for arrivalMeanNs: UInt64 in [200, 1_200, 40_000] {
            let model = QueueModel(
                servers: servers, arrivalMeanNs: arrivalMeanNs, service: service, customers: 5_000)
            let report = model.run(RandomSource(seed: 3))
            checkLittle(report, "\(service) every \(arrivalMeanNs) ns")
            let waits = report.waits.count
            #expect(waits == 5_000)
        }
    }

    @Test("the closed forms are those of the tables")
    func forms() {
        // Utilisation 0.7: C(4, 2.8), and the mean wait of 1 server.
        #expect((ClosedForm.erlang(servers: 4, load: 2.8).waits - 0.428_654_3).magnitude < 1e-6)
        #expect((ClosedForm.erlang(servers: 1, load: 0.7).meanWait - 7 / 3.0).magnitude < 1e-9)
        // Both ways to the mean of M/D/1: the integral over those who wait longer.
        let form = ClosedForm.deterministic(load: 0.7)
        var mean = 0.0
        for step in 0..<15_000 {
            mean += (1 - form.probability((Double(step) + 0.5) / 1_000)) / 1_000
        }
        #expect((mean - form.meanWait).magnitude < 1e-3)
    }
}

@Suite struct DelayHistogramTests {
    @Test("quantiles are within 1 part in 2,048 of those of the sorted delays")
    func quantiles() {
        let random = RandomSource(seed: 8)
        var histogram = DelayHistogram()
        var delaysNs: [UInt64] = []
        for index in 0..<UInt64(3_000) {
            // Every magnitude up to 2^52.
            let delayNs = random.word(.service, index) >> (12 + index % 52)
            histogram.record(delayNs)
            delaysNs.append(delayNs)
        }
        delaysNs.sort()
        for (probability, rank) in [
            (0.000_1, 1), (0.1, 300), (0.5, 1_500), (0.99, 2_970), (1, 3_000),
        ] {
            let exact = Double(delaysNs[rank - 1])
            let ns = Double(histogram.quantileNs(probability))
            #expect((ns - exact).magnitude <= exact / 2_048, "at \(probability)")
        }
        let (count, meanNs) = (histogram.count, histogram.meanNs)
        #expect(count == 3_000)
        #expect(meanNs == Double(delaysNs.reduce(0, +)) / 3_000)
    }
}
