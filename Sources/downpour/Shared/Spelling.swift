import ArgumentParser

/// Finds what a mistyped name was meant to be.
package enum Spelling {
    /// The error for a command line with a mistyped subcommand; nil if no subcommand is near.
    package static func suggestion(for words: [String], under root: any ParsableCommand.Type)
        -> String?
    {
        var (command, path) = (root, root._commandName)
        for word in words.prefix(while: { !$0.hasPrefix("-") && $0 != "help" }) {
            let choices = command.configuration.subcommands
            if let next = choices.first(where: {
                $0._commandName == word || $0.configuration.aliases.contains(word)
            }) {
                (command, path) = (next, path + " " + word)
                continue
            }
            // The word may be an argument of the default subcommand.
            guard command.configuration.defaultSubcommand == nil else { return nil }
            let ranked = choices.filter { $0.configuration.shouldDisplay }.map { choice in
                let name = choice._commandName
                let isNear = name.hasPrefix(word) || name.sorted() == word.sorted()
                return (isNear ? 1 : distance(word.lowercased(), name), name)
            }
            guard let (edits, name) = ranked.min(by: <), edits <= 2 else { return nil }
            return
                "\(path) has no subcommand \(word.debugDescription). Did you mean '\(path) \(name)'?"
        }
        return nil
    }

    /// The number of bytes to insert, delete or replace to turn one text into the other.
    package static func distance(_ one: String, _ other: String) -> Int {
        var row = Array(0...other.utf8.count)
        for byte in one.utf8 {
            var next = [row[0] + 1]
            for (index, otherByte) in other.utf8.enumerated() {
                let replaced = row[index] + (byte == otherByte ? 0 : 1)
                next.append(min(replaced, row[index + 1] + 1, next[index] + 1))
            }
            row = next
        }
        return row[row.count - 1]
    }
}
