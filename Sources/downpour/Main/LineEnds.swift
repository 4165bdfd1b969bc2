import CLIShared
import Foundation
import Logging

/// A shell that reads a file with CRLF leaves a carriage return at the end of each value.
enum LineEnds {
    /// Names one such variable, without its value. It is no error, since most secrets are trimmed.
    static func warnAboutEnvironment() {
        let affected = ProcessInfo.processInfo.environment.filter {
            $0.key.hasPrefix("DOWNPOUR_") && $0.value.utf8.last == UInt8(ascii: "\r")
        }
        guard let variable = affected.keys.min() else { return }
        Console.note(
            "downpour: warning: \(variable) ends in a carriage return, so its file has Windows "
                + #"line ends (CRLF); run `sed -i 's/\r$//' FILE`, and load the file again"#,
            as: .warning)
    }
}
