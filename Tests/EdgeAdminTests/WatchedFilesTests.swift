import Testing

@testable import NodeRuntime

@Suite("The files of secrets and certificates")
struct WatchedFilesTests {
    @Test("a change counts once, and only when two readings in a row agree")
    func settles() {
        let (old, half) = (["cert": "1", "key": "1"], ["cert": "2", "key": "1"])
        let (new, missing) = (["cert": "2", "key": "2"], ["cert": "2"])
        var files = WatchedFiles(loaded: old)
        let readings = [old, half, new, new, new, missing, new, new, missing, missing]
        let changes = readings.indices.filter { files.hasChanged(to: readings[$0]) }
        #expect(changes == [3, 9])
    }
}
