/// The real file system, with the owner's time instead of the wall clock in the stamps of files. A
/// file's age is then judged by the same time that stamped it.
public final class ClockedFileSystem: LiveFileSystem, @unchecked Sendable {
    // SAFETY: its only state is a constant, sendable closure.
    private let timeMs: @Sendable () -> Int64

    public init(timeMs: @escaping @Sendable () -> Int64) {
        self.timeMs = timeMs
        super.init()
    }

    override public func wallMs() -> Int64 { timeMs() }
}
