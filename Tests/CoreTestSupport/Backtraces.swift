import Glibc

/// Swift Testing records a backtrace of each thrown error, which it does not print. The cashier throws
/// whenever it waits, so that took over a third of its tests' time. This removes the runtime's hooks.
let stopRecordingBacktraces: Void = {
    for hook in ["_swift_willThrow", "_swift_willThrowTypedImpl"] {
        dlsym(nil, hook)?.storeBytes(of: nil, as: UnsafeRawPointer?.self)
    }
}()
