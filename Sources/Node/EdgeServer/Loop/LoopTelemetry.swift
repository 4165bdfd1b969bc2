/// What a loop counts and times.
package struct LoopTelemetry {
    var statistics = LoopStatistics()
    var durations = CommandDurations()
    var acknowledgements = AcknowledgementTimer()
    package var poolActivity: PoolActivity
    /// Nil while tracing is off.
    package var tracer: LoopTracer?
    /// When the replies that are being written were released.
    var releaseNs: UInt64 = 0

    init(countsPools: Bool) { poolActivity = PoolActivity(isOn: countsPools) }
}
