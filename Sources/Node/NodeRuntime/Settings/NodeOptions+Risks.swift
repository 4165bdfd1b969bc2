import Sinks

extension NodeOptions {

    /// For status. The setting lasts as long as the process, and would accept a later loss too.
    package var acceptLossWarnings: [String] {
        guard acceptsLoss else { return [] }
        return [
            "\(name) runs with --accept-loss (DOWNPOUR_ACCEPT_LOSS), so it gives up lost entries "
                + "without asking; once its shards serve, remove the setting and restart it"
        ]
    }
}
