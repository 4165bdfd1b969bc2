import ArgumentParser
import EdgeTypes
import Foundation

/// The option of `verify` that names an entrant.
struct EntrantOption: ParsableArguments {
    @Option(help: "Also show this user's entries in the draw, with their ranks.")
    var user: String?

    var name: UserName? { user.flatMap { UserName($0) } }

    func validate() throws {
        if user != nil, name == nil { throw ValidationError(UserName.rule) }
    }
}

/// One user's entries in a draw, each with its place among those of its round and slice.
struct EntrantStanding {
    private let user: UserName
    private var own: [DrawCheck.Entry] = []
    private var ranks: [DrawCheck.Round: [UInt64]] = [:]

    init(_ user: UserName) { self.user = user }

    mutating func take(_ entry: DrawCheck.Entry) {
        if entry.user == user { own.append(entry) }
        if let rank = entry.rank { ranks[entry.round, default: []].append(rank) }
    }

    private func place(of entry: DrawCheck.Entry) -> (rank: UInt64, number: Int, among: Int)? {
        guard let rank = entry.rank, let all = ranks[entry.round] else { return nil }
        return (rank, 1 + all.count { $0 < rank }, all.count)
    }

    var lines: [String] {
        let name = "user \(user.description.debugDescription)"
        guard !own.isEmpty else { return ["\(name) has no stored entry"] }
        return own.map { entry in
            let start = "\(name) entered round \(entry.round.number)"
            guard let place = place(of: entry) else { return "\(start), which was not drawn" }
            let result =
                ["won": "won", "passed": "was passed over"][entry.outcome] ?? "did not win"
            return "\(start) and \(result): place \(place.number) of \(place.among) "
                + "in slice \(entry.round.slice), rank \(place.rank)"
        }
    }

    /// A rank is a string, because many readers of JSON round a number of 64 bits.
    var documents: [[String: Any]] {
        own.map { entry in
            var document: [String: Any] = [
                "round": entry.round.number, "slice": entry.round.slice, "outcome": entry.outcome,
            ]
            if let place = place(of: entry) {
                document["rank"] = String(place.rank)
                (document["place"], document["among"]) = (place.number, place.among)
            }
            return document
        }
    }
}
