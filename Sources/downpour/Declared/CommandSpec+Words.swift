import ArgumentParser
import EdgeMachine

extension CommandSpec {
    /// Turns the words of a command line into those of RESP: `--count 5` and `--count=5` mean
    /// `COUNT 5`.
    ///
    /// Before `--`, no flag is ever taken for a value. Otherwise a flag such as `--dry-run` could
    /// become a request id, and the command would run.
    func respWords(from commandLine: [String]) throws -> [[UInt8]] {
        let positional = arguments.filter { $0.form == .positional || $0.form == .oneOrMore }
        let advice = "use downpour \(group) \(verb) \(syntax)"
        var words: [String] = []
        var (takesFlagsAsText, awaitsValue) = (false, false)
        for word in commandLine {
            if word == "--", !takesFlagsAsText {
                takesFlagsAsText = true
                continue
            }
            let missing = positional.dropFirst(words.count).first
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let option = arguments.first { $0.hasKeyword && "--" + $0.name == parts[0] }
            if let option, missing == nil, !awaitsValue {
                words += [option.name] + parts.dropFirst().map(String.init)
                awaitsValue = parts.count == 1
            } else if takesFlagsAsText || !Self.isFlag(word, inPlaceOf: missing) {
                words.append(word)
                awaitsValue = false
            } else if option == nil {
                throw ValidationError("Unknown option \(word.debugDescription); \(advice)")
            } else {
                let name = missing?.name ?? "the value of --\(words[words.count - 1])"
                throw ValidationError("\(name) is missing before \(parts[0]); \(advice)")
            }
        }
        return words.map { Array($0.utf8) }
    }

    /// A value may begin with one hyphen, as a negative number or a long random id does. But no
    /// one means `-n`, `-a5000` or `-dry-run` as a request id.
    private static func isFlag(_ word: String, inPlaceOf argument: Argument?) -> Bool {
        if word.utf8.starts(with: "--".utf8) { return true }
        guard argument?.kind == .request, word.hasPrefix("-") else { return false }
        let name = word.dropFirst().prefix { $0 != "=" }
        return name.first?.isLetter == true && name.count < 12
    }
}
