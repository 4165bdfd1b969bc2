import Testing

@testable import NodeRuntime

@Suite struct ProcessMemoryTests {
    private func limit(_ groups: String, _ files: [String: String]) -> Int? {
        ProcessMemory.cgroupLimitBytes { path in
            path == "/proc/self/cgroup"
                ? groups : files[String(path.dropFirst("/sys/fs/cgroup/".count))]
        }
    }

    @Test("the lowest limit of a cgroup and its ancestors counts")
    func ancestors() {
        var files = ["a/memory.max": "900\n", "a/b/memory.max": "max\n", "c/memory.max": "5\n"]
        #expect(limit("0::/a/b\n", files) == 900)
        files["a/b/memory.high"] = "700\n"
        #expect(limit("0::/a/b\n", files) == 700)
    }

    @Test("a container sees its own limit at the root, in both versions")
    func container() {
        #expect(limit("0::/\n", ["memory.max": "512\n"]) == 512)
        #expect(
            limit("5:cpu:/x\n4:memory:/docker/1\n", ["memory/memory.limit_in_bytes": "64\n"]) == 64)
    }

    @Test("without a number there is no limit")
    func unlimited() {
        #expect(limit("0::/\n", ["memory.max": "max\n"]) == nil)
        #expect(limit("", [:]) == nil)
    }
}
