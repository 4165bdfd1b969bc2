import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import NIOCore
import Rooms
import WordFilter

/// The file of banned words cannot be used.
struct BannedWordsError: Error, CustomStringConvertible {
    let description: String
}

extension NodeOptions {
    /// Reads and compiles the list; nil if there is none. It can take seconds.
    func readBannedWords(isReload: Bool = false) throws(BannedWordsError) -> WordFilter? {
        guard let path = bannedWordsPath else { return nil }
        let size = try? FileManager.default.attributesOfItem(atPath: path)[.size] as? NSNumber
        if let bytes = size?.intValue, bytes > WordFilter.maxListBytes {
            throw BannedWordsError(
                description: "\(path): \(WordListError.fileTooLarge(bytes: bytes))")
        }
        guard let data = FileManager.default.contents(atPath: path) else {
            throw BannedWordsError(description: "cannot read \(path); check its name and owner")
        }
        do {
            return try WordFilter(list: Array(data), isReload: isReload)
        } catch {
            throw BannedWordsError(description: "\(path): \(error)")
        }
    }
}

extension WordFilter {
    func logWarnings(to log: Logger) {
        for warning in warnings { log.warning("banned words: \(warning)") }
    }
}

extension NodeRunner {
    /// Runs a back end's command.
    package func ask(_ call: RoomCall) async -> CoreAnswer { await loops[0].ask(call) }

    /// Closes the viewers' connections over most of the drain time, so that they come back to the
    /// other nodes a few at a time.
    func drainViewers(ms: Int64) {
        for loop in loops { loop.eventLoop.execute { loop.rooms.drain(withinMs: ms * 4 / 5) } }
    }

    /// A list that is rejected leaves the present one in place.
    func reloadBannedWords() async {
        guard options.bannedWordsPath != nil else { return }
        do {
            let filter = try await BackgroundThread.run { [options] in
                try options.readBannedWords(isReload: true)
            }
            for loop in loops {
                try await loop.eventLoop.submit { loop.rooms.core.setBannedWords(filter) }.get()
            }
            log.info("reloaded the banned words", metadata: ["entries": "\(filter?.count ?? 0)"])
            filter?.logWarnings(to: log)
        } catch {
            log.error(
                "cannot reload the banned words; keeping the previous list",
                metadata: ["error": "\(error)"])
        }
    }
}
