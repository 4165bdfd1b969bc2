/// A source of time zone offsets, so that the code that evaluates schedules performs no IO.
///
/// Schedules rely on two properties of the IANA database since 1970: an offset is less than a day,
/// and a zone changes its offset at most once in any two days, on a whole second.
public protocol TimeZoneRules: Sendable {
    /// The seconds by which the zone's clocks are ahead of UTC at a Unix time, which may be
    /// negative; nil if there is no such zone.
    func offsetSeconds(in zone: String, atMs: Int64) -> Int?
}
