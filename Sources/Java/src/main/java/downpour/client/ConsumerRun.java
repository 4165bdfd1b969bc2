package downpour.client;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Lets a client that closes stop one of its consumers, and wait until its events are back. */
final class ConsumerRun {
    /** The time that a read may take beyond its wait. After that its node counts as silent. */
    private static final long READ_MARGIN_MS = 1_000;

    private final CountDownLatch ended = new CountDownLatch(1);
    private final Thread thread;
    private final Runnable giveBack;
    private volatile boolean isStopping;
    private volatile Long readDueNs;

    /** @param giveBack gives back the events that wait behind a handler that is still running */
    ConsumerRun(Thread thread, Runnable giveBack) {
        this.thread = thread;
        this.giveBack = giveBack;
    }

    void stop() {
        isStopping = true;
    }

    boolean isStopping() {
        return isStopping;
    }

    /** Runs a read that may wait for events at its node. */
    <T> T read(long waitMs, Supplier<T> read) {
        readDueNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs + READ_MARGIN_MS);
        try {
            return read.get();
        } finally {
            readDueNs = null;
        }
    }

    void end() {
        ended.countDown();
    }

    /** Waits until the consumer has ended, its read is overdue, or the deadline has come. */
    void await(long deadlineNs) {
        try {
            while (thread != Thread.currentThread() && System.nanoTime() - deadlineNs < 0) {
                Long dueNs = readDueNs;
                if (ended.await(20, TimeUnit.MILLISECONDS)
                        || (dueNs != null && System.nanoTime() - dueNs >= 0)) {
                    return;
                }
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
        giveBack.run();
    }
}
