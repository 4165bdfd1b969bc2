import ChildNodes
import Foundation

/// Settings of glibc's allocator, which it reads only when a process starts.
enum AllocatorTuning: String {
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

    /// Starts this program again with the same process id and arguments, unless the environment already
    /// has such settings. If that fails, the program goes on without them.
    func apply() {
        guard getenv(Self.variable) == nil, Self.canStartAgain else { return }
        setenv(Self.variable, rawValue, 1)
        execv(ChildProcess.ownExecutable, CommandLine.unsafeArgv)
        unsetenv(Self.variable)
    }

    /// False with file capabilities or a set-user-ID bit, where glibc removes the variable and the program
    /// would start for ever. Also false if another loader than the tarball's was run by hand.
    private static var canStartAgain: Bool {
        guard let symbol = dlsym(nil, "getauxval") else { return false }
        // SAFETY: this is the type of glibc's function, and these are `AT_SECURE` and `AT_BASE`.
        let value = unsafeBitCast(symbol, to: (@convention(c) (UInt) -> UInt).self)
        let (isPrivileged, loaderAddress) = (value(23) != 0, value(7))
        return !isPrivileged && (loaderAddress != 0 || ChildProcess.launcher != nil)
    }
}
