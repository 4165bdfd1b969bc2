/// Bugs in the delivery of events, for `EventGroupsOracle` to find. Each is in what the simulator
/// gives the product's code: its store, or its view of the log.
public enum EventDefect: String, Sendable, CaseIterable {
    /// A position passes open events, and their rows are not written.
    case dropsRows
    /// A save does not compare the position, so it does not notice a restore.
    case savesUnchecked
    /// A page from the store that was cut short claims to cover its whole range.
    case fetchEndsEarly
    /// A cursor starts at the store's watermark, and not at its position.
    case loadsWatermark
    /// A primary delivers events that its backups and its disk do not have yet.
    case deliversUncommitted
    /// The ring takes an order's quantity from elsewhere than the store does.
    case otherFacts
    /// The entry that the ring keeps for a reservation's text is not the one in the journal.
    case otherEntry
    /// A sink's sender passes the types that its own settings lack.
    case senderFilters
}
