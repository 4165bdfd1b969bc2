/// The reason why a list of banned words was rejected. Lines count from 1.
public enum WordListError: Error, Equatable, CustomStringConvertible {
    case fileTooLarge(bytes: Int)
    case tooManyEntries(line: Int)
    case lineTooLong(line: Int, bytes: Int)
    case invalidEncoding(line: Int)
    case severalColumns(line: Int)
    case emptyAllowedPhrase(line: Int)
    case ambiguousComment(line: Int)
    case empty

    public var description: String {
        switch self {
        case .fileTooLarge(let bytes):
            "the list has \(bytes) bytes, more than the limit of \(WordFilter.maxListBytes); "
                + "remove entries or comments"
        case .tooManyEntries(let line):
            "line \(line): the list has more than \(WordFilter.maxEntries) entries; remove some"
        case .lineTooLong(let line, let bytes):
            "line \(line) has \(bytes) bytes, more than the limit of \(WordFilter.maxLineBytes); "
                + "put each entry on a line of its own"
        case .invalidEncoding(let line):
            "line \(line) is not UTF-8 text; save the list as plain text in UTF-8 "
                + "(iconv -f GB18030 -t UTF-8 converts from GBK, and -f UTF-16 from UTF-16)"
        case .severalColumns(let line):
            "line \(line) has several columns or entries; put each entry on a line of its own, "
                + "and write a single phrase without its spaces and punctuation"
        case .empty:
            "the list has no banned entry; add one, or restart without a list to filter nothing"
        case .emptyAllowedPhrase(let line):
            "line \(line) has no phrase after '+'; add the phrase to allow, or remove the line"
        case .ambiguousComment(let line):
            "line \(line): '#' begins a comment, so only the letter before it would be banned; "
                + "put a space before a comment, or write a full-width '＃' inside an entry"
        }
    }
}
