import Glibc

/// Zeroed memory for tables.
///
/// Large regions come from the kernel page by page as they are touched, so that making one costs
/// microseconds whatever its size, and they can be given back in pieces.
@usableFromInline
enum Region {
    /// From here on a region is mapped rather than taken from the heap.
    private static let mappedFromBytes = 128 * 1_024
    /// How much is given back at a time, which takes some microseconds.
    static let pieceBytes = 256 * 1_024

    static func allocate(_ sizeBytes: Int) -> UnsafeMutableRawPointer {
        precondition(sizeBytes > 0)
        guard sizeBytes >= mappedFromBytes else {
            guard let made = calloc(sizeBytes, 1) else { preconditionFailure("out of memory") }
            return made
        }
        // SAFETY: an anonymous private mapping is zeroed and ours alone.
        let made = mmap(nil, sizeBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        guard let made, made != MAP_FAILED else { preconditionFailure("out of memory") }
        return made
    }

    static func free(_ base: UnsafeMutableRawPointer, _ sizeBytes: Int) {
        if sizeBytes >= mappedFromBytes { munmap(base, sizeBytes) } else { Glibc.free(base) }
    }

    /// Gives the whole pages inside a block back to the system. The heap would keep them after
    /// the block is freed.
    static func discard(_ base: UnsafeMutableRawPointer, _ sizeBytes: Int) {
        // The kernel rounds a length up to its own pages, which have 64 KiB on some systems.
        let page = Int(getpagesize())
        let first = (UInt(bitPattern: base) + UInt(page - 1)) & ~UInt(page - 1)
        let end = (UInt(bitPattern: base) + UInt(sizeBytes)) & ~UInt(page - 1)
        guard first < end, let start = UnsafeMutableRawPointer(bitPattern: first) else { return }
        // SAFETY: the pages lie inside the block, whose content nobody reads any more; what the
        // heap keeps about it lies outside.
        madvise(start, Int(end - first), MADV_DONTNEED)
    }

    /// Gives one piece of a large region back to the system; nobody reads it any more.
    static func release(_ base: UnsafeMutableRawPointer, _ sizeBytes: Int, at offset: Int) {
        guard sizeBytes >= mappedFromBytes, offset + pieceBytes <= sizeBytes else { return }
        discard(base + offset, pieceBytes)
    }
}

extension UnsafeRawBufferPointer {
    /// Gives the pages of a large block of the heap back piece by piece, before it is freed. Nobody reads
    /// them any more. O(bytes); nothing for a block below 4 MiB.
    ///
    /// Freeing a full block is one `munmap`, which holds the lock of the whole address space: where a thread
    /// of low priority loses its processor in there, every event loop whose heap grows waits for it.
    public func discardPages() {
        guard count >= 4 << 20, let base = UnsafeMutableRawPointer(mutating: baseAddress) else {
            return
        }
        let pieceBytes = 1 << 20
        for offset in stride(from: 0, to: count, by: pieceBytes) {
            Region.discard(base + offset, Swift.min(pieceBytes, count - offset))
        }
    }
}
