import Foundation

/// What Linux says about this process's memory.
package enum ProcessMemory {
    /// The default of `--max-memory`. The rest is for sockets, snapshots and the work that goes on.
    package static var defaultBudgetBytes: Int {
        let machine = Int(clamping: ProcessInfo.processInfo.physicalMemory)
        return min(cgroupLimitBytes(read: text) ?? machine, machine) / 5 * 4
    }

    /// Resident memory without mapped files, whose pages the kernel can drop. 0 without `/proc`.
    package static var usedBytes: Int {
        let pages = (text("/proc/self/statm") ?? "").split(separator: " ").compactMap { Int($0) }
        return pages.count > 2 ? (pages[1] - pages[2]) * Int(getpagesize()) : 0
    }

    /// The lowest limit of this process's cgroup and its ancestors, in version 1 or 2.
    static func cgroupLimitBytes(read: (String) -> String?) -> Int? {
        let files = ControlGroup.folders(of: "memory", read: read).flatMap { folder, isUnified in
            (isUnified ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]).map {
                folder + $0
            }
        }
        return files.compactMap(read).compactMap { Int($0.prefix(while: \.isNumber)) }.min()
    }

    /// Has the allocator return its free pages, which would otherwise go on counting as used.
    static func trim() {
        guard let symbol = dlsym(nil, "malloc_trim") else { return }
        // SAFETY: this is the type of glibc's function, which Swift's Glibc module does not declare.
        _ = unsafeBitCast(symbol, to: (@convention(c) (Int) -> Int32).self)(0)
    }

    /// glibc lets the free end of each arena grow to 64 MiB, and `trim` does not reach those.
    static func limitSpareMemory() {
        guard let symbol = dlsym(nil, "mallopt") else { return }
        // SAFETY: this is the type of glibc's function, and these are its names for the options.
        let setOption = unsafeBitCast(symbol, to: (@convention(c) (Int32, Int32) -> Int32).self)
        let (trimThreshold, mapThreshold): (Int32, Int32) = (-1, -3)
        _ = setOption(trimThreshold, 2 << 20)
        _ = setOption(mapThreshold, 2 << 20)
    }

    static func text(_ path: String) -> String? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 8_192)
        let count = fread(&bytes, 1, 8_192, file)
        return String(decoding: bytes[..<count], as: UTF8.self)
    }
}
