import CZstd
import Glibc

/// Reads a file of zstd frames piece by piece, and makes frames for such a file.
package final class ZstdFile {
    package struct Damage: Error, CustomStringConvertible {
        package let description: String
    }

    package static let suffix = ".zst"

    private let descriptor: Int32
    private let context = ZSTD_createDCtx()
    private let packed = RawBuffer(capacity: 128 << 10)
    private var input = ZSTD_inBuffer()
    private var isInFrame = false

    /// One frame with a checksum. Frames that follow each other are a file that `zstd -d` reads.
    package static func frame(of bytes: UnsafeRawBufferPointer) throws -> [UInt8] {
        let buffer = try Zstd.compress(bytes)
        return withExtendedLifetime(buffer) { Array(buffer.bytes) }
    }

    /// The caller closes the descriptor.
    package init(descriptor: Int32) { self.descriptor = descriptor }

    deinit { ZSTD_freeDCtx(context) }

    /// As `read(2)`: the number of bytes, 0 at the end, or -1 with `errno` set.
    package func read(into space: UnsafeMutableRawPointer, count: Int) throws(Damage) -> Int {
        // SAFETY: zstd stays within `count` bytes of `space`, and within what was read into `packed`.
        var output = ZSTD_outBuffer(dst: space, size: count, pos: 0)
        while output.pos == 0 {
            if input.pos == input.size {
                let size = Glibc.read(descriptor, packed.region.baseAddress, packed.region.count)
                if size < 0 || (size == 0 && !isInFrame) { return size }
                input = ZSTD_inBuffer(src: packed.region.baseAddress, size: size, pos: 0)
            }
            let code = ZSTD_decompressStream(context, &output, &input)
            guard ZSTD_isError(code) == 0 else {
                throw Damage(description: String(cString: ZSTD_getErrorName(code)))
            }
            isInFrame = code != 0
            if input.size == 0, output.pos == 0, isInFrame {
                throw Damage(description: "the file is incomplete")
            }
        }
        return output.pos
    }
}
