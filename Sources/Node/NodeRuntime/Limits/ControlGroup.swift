import Foundation

/// The limits that Linux's cgroups, of version 1 or 2, put on this process.
package enum ControlGroup {
    /// The cores that this process can keep busy: its CPU quota, rounded down, or those it may run on.
    package static var cores: Int {
        let allowed = ProcessInfo.processInfo.activeProcessorCount
        return max(1, min(quotaCores(read: ProcessMemory.text) ?? allowed, allowed))
    }

    static func quotaCores(read: (String) -> String?) -> Int? {
        folders(of: "cpu", read: read).compactMap { folder, isUnified in
            let names = isUnified ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
            let numbers = names.flatMap {
                (read(folder + $0) ?? "").split(whereSeparator: \.isWhitespace)
            }
            .compactMap { Int($0) }.filter { $0 > 0 }
            return numbers.count == 2 ? numbers[0] / numbers[1] : nil
        }.min()
    }

    /// The folders of this process's cgroup and its ancestors.
    static func folders(
        of controller: Substring, read: (String) -> String?
    ) -> [(path: String, isUnified: Bool)] {
        var folders: [(String, Bool)] = []
        for line in (read("/proc/self/cgroup") ?? "").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isUnified = fields[1].isEmpty
            guard isUnified || fields[1].split(separator: ",").contains(controller) else {
                continue
            }
            var folder = isUnified ? "/sys/fs/cgroup/" : "/sys/fs/cgroup/\(controller)/"
            folders.append((folder, isUnified))
            for part in fields[2].split(separator: "/") {
                folder += "\(part)/"
                folders.append((folder, isUnified))
            }
        }
        return folders
    }
}
