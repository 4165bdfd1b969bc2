import Foundation
import Glibc
import Logging
import Supervision
import Synchronization

/// Where words go: results to stdout, everything else to stderr.
package enum Console {
    package static func say(_ text: String) { write(text + "\n", to: 1) }

    /// A carriage return in a quoted value is spelt out, or the terminal would overwrite the line.
    ///
    /// - Parameter level: for systemd's journal. Without one, the line has the unit's default.
    package static func note(_ text: String, as level: Logger.Level? = nil) {
        let plain = text.map { $0 == "\r" ? #"\r"# : String($0) }.joined()
        write((level.map { SystemLog.marked(plain, as: $0) } ?? plain) + "\n", to: 2)
    }

    private static let noted = Mutex<Set<String>>([])

    /// For a warning from work that a command repeats.
    package static func noteOnce(_ text: String) {
        if noted.withLock({ $0.insert(text).inserted }) { note(text) }
    }

    package static var isTerminal: Bool { isatty(2) == 1 }

    /// Asks at a terminal. Without one, the answer is no.
    package static func confirms(_ question: String) -> Bool {
        guard isatty(0) == 1, isTerminal else { return false }
        note(question)
        return readLine()?.trimmingCharacters(in: .whitespaces).lowercased() == "yes"
    }

    /// Columns of the terminal that results go to; 80 where there is none.
    package static var width: Int {
        var size = winsize()
        guard ioctl(1, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return 80 }
        return Int(size.ws_col)
    }

    private static func write(_ text: String, to descriptor: Int32) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 else { return }
            bytes = bytes.dropFirst(count)
        }
    }
}
