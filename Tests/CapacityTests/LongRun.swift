import Glibc

/// True under `./Tests/run --long`, where slow tests take more seeds and larger inputs.
let isLongRun = getenv("DOWNPOUR_LONG") != nil
