import Glibc

/// The name under which `top` and `perf` show a thread. A new thread inherits its creator's.
package enum ThreadName {
    /// Names the calling thread. Without /proc it does nothing.
    package static func set(_ name: String) {
        precondition(name.utf8.count <= 15, "Linux keeps 15 bytes of a thread's name")
        // Glibc's module has neither prctl nor pthread_setname_np, and Foundation drops a name
        // that is set before the thread has started.
        let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        _ = write(file, name, name.utf8.count)
        close(file)
    }
}
