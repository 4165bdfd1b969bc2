import EdgeTypes

/// What a pool's rules make of a request that its own terms allow.
enum Ruling {
    /// It is served in order of arrival.
    case proceed
    case reply(Outcome, timeMs: UnixMs)
    case fail(ErrorCode, String)
    /// The user has won the last round under another request id, and gets that win.
    case repeatWin

    static var underWay: Ruling { .fail(.tryAgain, "the draw is under way; retry the same") }
}
