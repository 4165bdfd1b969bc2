import Testing

@testable import NodeRuntime

@Suite("The CPU quota of a cgroup")
struct ControlGroupTests {
    private func cores(_ membership: String, _ files: [String: String]) -> Int? {
        ControlGroup.quotaCores {
            $0 == "/proc/self/cgroup"
                ? membership : files[$0.replacing("/sys/fs/cgroup/", with: "")]
        }
    }

    @Test("the lowest quota of the group and its ancestors counts, rounded down")
    func quotas() {
        #expect(
            cores("0::/a/b", ["a/cpu.max": "250000 100000\n", "a/b/cpu.max": "800000 100000"]) == 2)
        #expect(cores("0::/a", ["a/cpu.max": "max 100000\n"]) == nil)
        for (quota, expected) in [("300000", 3), ("-1", nil)] {
            let files = ["cpu/cpu.cfs_quota_us": quota, "cpu/cpu.cfs_period_us": "100000"]
            #expect(cores("4:cpu,cpuacct:/", files) == expected)
        }
    }
}
