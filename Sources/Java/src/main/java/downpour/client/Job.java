package downpour.client;

import downpour.client.DownpourException.Failure;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * One call, through all its attempts. It is in one connection's queues, or waits for its retry, or
 * belongs to the thread that has taken it from there; that thread settles it or passes it on.
 */
final class Job<T> {
    /** Who gets the result. Only a future can have callbacks of the application. */
    enum Caller { THREAD, FUTURE, CLIENT }

    final Call<T> call;
    final Caller caller;
    final long startedAt = System.nanoTime();
    final long waitNanos;
    final long deadline;
    /** The caller, or the dispatcher at the deadline, may complete it while a reply is owed. */
    final CompletableFuture<T> result = new CompletableFuture<>();

    private final AtomicBoolean isSettled = new AtomicBoolean();

    /** The command as it is sent. */
    final byte[] bytes;
    int attempts;
    /** The node of the latest attempt, which a retry avoids. */
    Node lastNode;
    volatile Failure lastFailure;
    /** True once an attempt has ended without saying whether it was applied. */
    volatile boolean isInDoubt;
    /** True from the moment that a connection takes it for writing, until its reply. */
    volatile boolean isSent;

    Job(Call<T> call, long timeoutNanos, Caller caller) {
        this.call = call;
        this.caller = caller;
        bytes = call.encode();
        waitNanos = TimeUnit.MILLISECONDS.toNanos(call.waitMs());
        deadline = startedAt + timeoutNanos + waitNanos;
    }

    boolean isExpired(long now) {
        return now - deadline >= 0;
    }

    Lane lane() {
        Lane declared = call.signature.declaration().lane();
        if (waitNanos == 0) {
            return declared;
        }
        // A command that waits on the store waits for events.
        return declared == Lane.STORE ? Lane.EVENTS : Lane.WAITING;
    }

    /** True if a client that is closing waits for it. */
    boolean isDrained() {
        return caller != Caller.CLIENT && waitNanos == 0;
    }

    /** True once its result is decided, or its caller has cancelled it. */
    boolean isOver() {
        return isSettled.get() || result.isDone();
    }

    /** Returns true for the one thread that decides the result. */
    boolean settle() {
        return !isSettled.getAndSet(true);
    }

    void complete(T value, DownpourException error) {
        if (error == null) {
            result.complete(value);
        } else {
            result.completeExceptionally(error);
        }
    }

    DownpourException exception(Failure failure) {
        // A connection sets isInDoubt before it clears isSent, so isSent is read first.
        return exception(failure, isSent || isInDoubt);
    }

    DownpourException exception(Failure failure, boolean mayHaveApplied) {
        boolean writes = call.retry() != Call.Retry.READ;
        return new DownpourException(failure, writes && mayHaveApplied, call.requestId());
    }

    Failure timeout() {
        Failure last = lastFailure;
        String earlier = last == null ? "" : "; an earlier attempt ended in " + last;
        return new Failure(DownpourException.TIMED_OUT, call + " got no result in time" + earlier);
    }
}
