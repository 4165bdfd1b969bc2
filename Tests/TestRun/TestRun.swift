import Glibc

/// True under `./Tests/run --long`, where slow tests take more seeds and larger inputs.
package let isLongRun = getenv("DOWNPOUR_LONG") != nil

/// The seed of random tests: `DOWNPOUR_SEED`, or else a pinned one, so that a run can be repeated.
package let testSeed: UInt64 = getenv("DOWNPOUR_SEED").flatMap { UInt64(String(cString: $0)) } ?? 1
