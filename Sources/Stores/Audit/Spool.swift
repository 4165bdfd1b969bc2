import EdgeJournal
import EdgeMemory
import EdgeReconciler
import Foundation

/// Bytes that an audit puts aside, to read them once more in the same order.
///
/// They are compressed in blocks, and a block ends only where a call of `append` has ended.
final class Spool {
    /// Where the spools of one audit keep their blocks: in memory up to a limit, and then in a
    /// temporary file that has no name.
    final class Space {
        fileprivate enum Block {
            case memory([UInt8])
            case file(offset: Int, count: Int)
        }

        private let compressor = BlockCompressor()
        private let directory: String
        private var freeBytes: Int
        private var descriptor: Int32 = -1
        private var fileBytes = 0

        init(memoryBytes: Int, directory: String) {
            freeBytes = memoryBytes
            self.directory = directory
        }

        deinit { if descriptor >= 0 { close(descriptor) } }

        fileprivate func store(_ bytes: UnsafeRawBufferPointer) throws -> Block {
            let packed = compressor.compress(bytes)
            if packed.count <= freeBytes {
                freeBytes -= packed.count
                // The copy has no spare capacity.
                return .memory(packed.withUnsafeBytes { Array($0) })
            }
            if descriptor < 0 { try create() }
            var done = 0
            while done < packed.count {
                let count = packed[done...].withUnsafeBytes {
                    pwrite(descriptor, $0.baseAddress, $0.count, fileBytes + done)
                }
                guard count > 0 else { throw failure }
                done += count
            }
            fileBytes += done
            return .file(offset: fileBytes - done, count: done)
        }

        fileprivate func load(_ block: Block) throws -> [UInt8] {
            var packed: [UInt8]
            switch block {
            case .memory(let bytes): packed = bytes
            case .file(let offset, let count):
                packed = [UInt8](repeating: 0, count: count)
                guard pread(descriptor, &packed, count, offset) == count else { throw failure }
            }
            let bytes = packed.withUnsafeBytes { BlockCompressor.decompress($0, limit: 1 << 28) }
            guard let bytes else { throw StoreError.io("the audit's temporary file is damaged") }
            return bytes
        }

        private func create() throws {
            var name = Array("\(directory)/downpour-audit-XXXXXX".utf8CString)
            descriptor = mkstemp(&name)
            guard descriptor >= 0 else { throw failure }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
            unlink(name)
        }

        private var failure: StoreError {
            .io(
                "the audit's temporary file in \(directory): \(String(cString: strerror(errno))); "
                    + "set TMPDIR to a directory with more room")
        }
    }

    private static let blockBytes = 32 << 10

    private let space: Space
    private var blocks: [Space.Block] = []
    private var sink = ByteSink(capacity: 256)

    init(in space: Space) { self.space = space }

    func append(_ write: (inout ByteSink) -> Void) throws {
        write(&sink)
        guard sink.count >= Self.blockBytes else { return }
        blocks.append(try space.store(sink.bytes))
        sink.removeAll()
    }

    /// Calls `body` with each block, and leaves the spool empty. `body` must not append to it.
    func drain(_ body: (UnsafeRawBufferPointer) throws -> Void) throws {
        for block in exchange(&blocks, with: []) { try space.load(block).withUnsafeBytes(body) }
        let rest = Array(sink.bytes)
        sink = ByteSink(capacity: 256)
        try rest.withUnsafeBytes(body)
    }
}
