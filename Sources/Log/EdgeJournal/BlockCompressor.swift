import CZstd

/// Compresses many small blocks with one zstd context, which costs more to create than to use.
///
/// Each block becomes a zstd frame with its size and a checksum. Used from one thread at a time.
public final class BlockCompressor {
    private let context: OpaquePointer

    public init() {
        guard let context = ZSTD_createCCtx() else { preconditionFailure("out of memory") }
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1)
        ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1)
        self.context = context
    }

    deinit { ZSTD_freeCCtx(context) }

    public func compress(_ block: UnsafeRawBufferPointer) -> [UInt8] {
        // SAFETY: zstd writes at most `frame.count` bytes, and returns how many.
        [UInt8](unsafeUninitializedCapacity: ZSTD_compressBound(block.count)) { frame, count in
            let size = ZSTD_compress2(
                context, frame.baseAddress, frame.count, block.baseAddress, block.count)
            precondition(ZSTD_isError(size) == 0, "out of memory")
            count = size
        }
    }

    /// Nil if the frame is damaged, or holds more than `limit` bytes.
    public static func decompress(_ frame: UnsafeRawBufferPointer, limit: Int) -> [UInt8]? {
        guard let block = try? Zstd.decompress(frame, limit: limit) else { return nil }
        return withExtendedLifetime(block) { Array(block.bytes) }
    }
}
