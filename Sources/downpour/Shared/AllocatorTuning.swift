import ChildNodes
import Foundation
import Supervision

/// Settings of glibc's allocator, which it reads only when a process starts.
package enum AllocatorTuning: String {
    /// A loop frees hundreds of small blocks after a batch, and needs as many for the next. By default,
    /// a thread keeps only 7 of each size.
    case node = "glibc.malloc.tcache_count=512"
    /// One heap in pages of 2 MiB, which grows by 64 MiB. A large simulation reads tens of thousands of
    /// pages at random, and with pages of 4 KiB it spends a sixth of its time on finding them.
    case simulation = """
        glibc.malloc.hugetlb=1:glibc.malloc.arena_max=1\
        :glibc.malloc.mmap_threshold=1073741824:glibc.malloc.top_pad=67108864
        """

    private static let variable = "GLIBC_TUNABLES"

    /// Starts this program again with the same process id, name and arguments, unless the environment
    /// already has such settings. If that fails, the program goes on without them.
    package func apply() {
        guard getenv(Self.variable) == nil, let path = Self.pathToStartAgain else { return }
        setenv(Self.variable, rawValue, 1)
        FirstProcess.holdingSignals { _ = execv(path, CommandLine.unsafeArgv) }
        unsetenv(Self.variable)
    }

    /// Nil with file capabilities or a set-user-ID bit, where glibc removes the variable and the program
    /// would start for ever. Also nil if another loader than the tarball's was run by hand.
    private static var pathToStartAgain: String? {
        guard let symbol = dlsym(nil, "getauxval") else { return nil }
        // SAFETY: this is the type of glibc's function. The keys are `AT_SECURE`, `AT_BASE` and
        // `AT_EXECFN`, whose value is a C string that lasts as long as the process.
        let value = unsafeBitCast(symbol, to: (@convention(c) (UInt) -> UInt).self)
        let (isPrivileged, loaderAddress) = (value(23) != 0, value(7))
        guard !isPrivileged else { return nil }
        guard loaderAddress != 0 else { return ChildProcess.launcher }
        // The path as it was given, because a process is named after it, also if it is a link.
        return UnsafePointer<CChar>(bitPattern: value(31)).map { String(cString: $0) }
    }
}
