package downpour.client;

import downpour.client.DownpourException.Failure;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Chooses a node for each attempt, and decides what is sent again and when. */
final class Dispatcher {
    static final Failure CLOSED = new Failure(DownpourException.CLOSED, "the client is closed");
    static final Failure CANCELLED =
            new Failure(DownpourException.INTERRUPTED, "the caller was interrupted, or gave up");

    /** How often deadlines and breakers are looked at. */
    private static final long SWEEP_MS = 50;
    /** A small {@code maxPendingCalls} must not reject calls for a short queue of callbacks. */
    private static final long LEAST_CALLBACK_LIMIT = 100_000;

    final Settings settings;
    final List<Node> nodes = new CopyOnWriteArrayList<>();

    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(1, body -> new ClientThread("timer", body));
    private final Callbacks callbacks = new Callbacks(this::wakeWriters);
    private final Discovery discovery;
    private final Set<Job<?>> backingOff = ConcurrentHashMap.newKeySet();
    private final AtomicInteger pendingCalls = new AtomicInteger();
    private final AtomicLong pendingBytes = new AtomicLong();
    /** The jobs without a result for which {@link #close} waits. */
    private final AtomicInteger toDrain = new AtomicInteger();
    /** Where ties between nodes are broken. It is random, so that processes spread out. */
    private final int firstNode = ThreadLocalRandom.current().nextInt(1 << 16);
    private volatile boolean isClosing;
    private volatile boolean isClosed;

    Dispatcher(Settings settings) {
        this.settings = settings;
        discovery = new Discovery(this);
        settings.nodes().stream().distinct().forEach(one -> nodes.add(new Node(this, one)));
    }

    void start() {
        timer.scheduleWithFixedDelay(this::sweep, SWEEP_MS, SWEEP_MS, TimeUnit.MILLISECONDS);
        if (settings.discovers()) {
            long interval = settings.discoveryInterval().toNanos();
            timer.scheduleWithFixedDelay(discovery::askNodes, 0, interval, TimeUnit.NANOSECONDS);
        }
    }

    boolean isClosed() {
        return isClosed;
    }

    int pendingCalls() {
        return pendingCalls.get();
    }

    /** A command of the client itself, which counts against no limit. */
    Job<Reply> ownJob(Call.Retry retry, String command) {
        return new Job<>(Call.raw(retry, command), settings.timeout().toNanos(), Job.Caller.CLIENT);
    }

    /** Takes the application's jobs, unless the client is closing or full. */
    void submit(List<? extends Job<?>> jobs) {
        long bytes = 0;
        for (Job<?> job : jobs) {
            bytes += job.bytes.length;
            toDrain.addAndGet(job.isDrained() ? 1 : 0);
        }
        boolean isFull = pendingCalls.addAndGet(jobs.size()) > settings.maxPendingCalls();
        isFull |= pendingBytes.addAndGet(bytes) > settings.maxPendingBytes();
        if (isClosing) {
            jobs.forEach(job -> fail(job, CLOSED));
        } else if (isFull) {
            String detail = "the calls in progress exceed maxPendingCalls or maxPendingBytes";
            jobs.forEach(job -> fail(job, new Failure(DownpourException.OVERLOADED, detail)));
        } else if (jobs.get(0).caller == Job.Caller.FUTURE && areCallbacksBehind()) {
            String detail = "too many callbacks are queued; run slow ones on your own Executor";
            jobs.forEach(job -> fail(job, new Failure(DownpourException.OVERLOADED, detail)));
        } else {
            begin(jobs);
        }
    }

    private boolean areCallbacksBehind() {
        long limit = Math.max(LEAST_CALLBACK_LIMIT, 2L * settings.maxPendingCalls());
        return callbacks.backlog() >= limit;
    }

    /** Starts the first attempt of the jobs, in their order and on one connection. */
    void begin(List<? extends Job<?>> jobs) {
        Lane lane = jobs.get(0).lane();
        for (Job<?> job : jobs) {
            lane = lane.joinedWith(job.lane());
        }
        Node node = choose(jobs.get(0), lane);
        if (node == null) {
            jobs.forEach(job -> fail(job, allBreakersOpen()));
        } else {
            attempt(jobs, node, lane);
        }
    }

    private void attempt(List<? extends Job<?>> jobs, Node node, Lane lane) {
        for (Job<?> job : jobs) {
            job.lastNode = node;
        }
        if (!node.add(jobs, lane)) {
            String detail = node.address + " has no free connection; see waitingConnectionsPerNode";
            jobs.forEach(job -> backOff(job, new Failure(DownpourException.OVERLOADED, detail)));
        }
    }

    /** The best node whose breaker is closed; null if there is none. */
    private Node choose(Job<?> job, Lane lane) {
        Object[] all = nodes.toArray();
        String home = all.length == 1 ? null : discovery.home(job);
        Node best = null;
        long bestCost = Long.MAX_VALUE;
        for (int i = 0; i < all.length; i++) {
            Node node = (Node) all[(firstNode + i) % all.length];
            int rank = (node.isSuspect() ? 16 : 0) + (node.isListed ? 0 : 8)
                    + (node == job.lastNode ? 4 : 0) + (node.isNear ? 0 : 2)
                    + (node.address.equals(home) ? 0 : 1);
            long cost = ((long) rank << 32) + (all.length == 1 ? 0 : node.load(lane));
            if (!node.isBreakerOpen() && cost < bestCost) {
                best = node;
                bestCost = cost;
            }
        }
        return best;
    }

    private Failure allBreakersOpen() {
        String last = nodes.stream().map(Node::lastFailure).filter(one -> one != null)
                .map(Failure::detail).findFirst().orElse("");
        return new Failure(DownpourException.CIRCUIT_OPEN, "no node can be reached; " + last);
    }

    <T> void replied(Job<T> job, Object reply) {
        if (reply instanceof Failure) {
            Failure failure = (Failure) reply;
            attemptFailed(job, failure, failure.code().equals("UNKNOWN"));
            return;
        }
        T value;
        try {
            value = job.call.signature.decode().apply(new Reply(reply));
        } catch (RuntimeException error) {
            String detail = job.call + ": " + error.getMessage();
            fail(job, new Failure(DownpourException.UNEXPECTED_REPLY, detail));
            return;
        }
        if (reply instanceof Long && job.call.revokedUser() != null) {
            Revocations.note(job.call.revokedUser(), (Long) reply);
        }
        release(job);
        settle(job, value, null);
    }

    void attemptFailed(Job<?> job, Failure failure, boolean mayHaveApplied) {
        if (mayHaveApplied) {
            job.isInDoubt = true;
        }
        job.isSent = false;
        boolean mayRepeat = !mayHaveApplied || job.call.retry() != Call.Retry.UNSAFE;
        if (mayRepeat && isTemporary(failure, job)) {
            backOff(job, failure);
        } else {
            fail(job, failure);
        }
    }

    private boolean isTemporary(Failure failure, Job<?> job) {
        switch (failure.code()) {
            case "TRYAGAIN":
            case "THROTTLED":
            case "UNKNOWN":
            case DownpourException.CONNECTION_LOST:
                return true;
            case DownpourException.CLOSED:
                // Discovery closes the connections to a node that no longer serves.
                return !isClosed;
            default:
                // Behind a balancer, the same address may lead to another node the next time.
                return failure.rejectsAccount() && (job.attempts < 2 || nodes.stream()
                        .anyMatch(node -> node.isListed && !node.isSuspect()));
        }
    }

    private void backOff(Job<?> job, Failure failure) {
        job.lastFailure = failure;
        long left = job.deadline - System.nanoTime();
        long asked = TimeUnit.MILLISECONDS.toNanos(failure.waitMs());
        if (asked > 0 && asked >= left) {
            fail(job, failure);
            return;
        }
        double doubled = Math.scalb((double) settings.firstBackoff().toNanos(), job.attempts++);
        long backoff = (long) Math.min(doubled, settings.maxBackoff().toNanos());
        backoff -= ThreadLocalRandom.current().nextLong(backoff / 2 + 1);
        backingOff.add(job);
        try {
            long delay = Math.min(Math.max(asked, backoff), left);
            timer.schedule(() -> retry(job), delay, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException closed) {
            retry(job);
        }
    }

    private void retry(Job<?> job) {
        // The sweep ends a job whose time is over.
        if ((!isClosed && job.isExpired(System.nanoTime())) || !backingOff.remove(job)) {
            return;
        }
        Node node = choose(job, job.lane());
        if (isClosed) {
            fail(job, CLOSED);
        } else if (job.isOver()) {
            fail(job, CANCELLED);
        } else if (node == null) {
            backOff(job, allBreakersOpen());
        } else {
            attempt(Lists.of(job), node, job.lane());
        }
    }

    void fail(Job<?> job, Failure failure) {
        release(job);
        settle(job, null, job.exception(failure));
    }

    /** Called once for each job, when it leaves its last queue. */
    void release(Job<?> job) {
        if (job.caller != Job.Caller.CLIENT) {
            pendingCalls.decrementAndGet();
            pendingBytes.addAndGet(-job.bytes.length);
        }
    }

    /** Gives a job its result, unless it has one. No code of the application runs here. */
    private <T> void settle(Job<T> job, T value, DownpourException error) {
        if (!job.settle()) {
            return;
        }
        // Before its first attempt, a job's future has not been handed out.
        if (job.caller == Job.Caller.FUTURE && job.lastNode != null) {
            callbacks.add(() -> job.complete(value, error));
        } else {
            job.complete(value, error);
        }
        Listener listener = settings.listener();
        if (listener != null && job.caller != Job.Caller.CLIENT) {
            Duration time = Duration.ofNanos(System.nanoTime() - job.startedAt);
            callbacks.report(
                    () -> listener.callEnded(job.call.toString(), time, job.attempts, error));
        }
        if (job.isDrained()) {
            toDrain.decrementAndGet();
        }
    }

    void warn(String message) {
        callbacks.add(() -> Log.WARNING.log(message));
    }

    /** @param failure null if the node works again */
    void nodeChanged(String address, Failure failure) {
        callbacks.add(() -> {
            if (failure == null) {
                Log.INFO.log("node " + address + " works again");
            } else {
                Log.WARNING.log("node " + address + " has failed: " + failure);
            }
            if (settings.listener() != null) {
                settings.listener().nodeChanged(address, failure == null);
            }
        });
    }

    /** A slow callback must not hold back what it, or one before it, has sent. */
    private void wakeWriters() {
        nodes.forEach(node -> node.connections.forEach(Connection::wakeWriter));
    }

    private void sweep() {
        long now = System.nanoTime();
        for (Node node : nodes) {
            node.tend(now);
            for (Connection one : node.connections) {
                one.forEachExpired(now, job -> settle(job, null, job.exception(job.timeout())));
            }
        }
        for (Job<?> job : backingOff) {
            if (job.isExpired(now) && backingOff.remove(job)) {
                fail(job, job.timeout());
            }
        }
        wakeWriters();
        callbacks.start();
    }

    private void drain(Duration patience) {
        long deadline = System.nanoTime() + patience.toNanos();
        boolean isCallback = Thread.currentThread() instanceof ClientThread;
        boolean wasInterrupted = false;
        while (!isClosed && (toDrain.get() > 0 || !(isCallback || callbacks.isIdle()))
                && System.nanoTime() - deadline < 0) {
            wasInterrupted |= Thread.interrupted();
            LockSupport.parkNanos(1_000_000);
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    void close(Duration patience) {
        isClosing = true;
        drain(patience);
        if (toDrain.get() > 0) {
            Log.WARNING.log("the client closes with calls in progress: " + toDrain);
        }
        isClosed = true;
        timer.shutdownNow();
        nodes.forEach(Node::close);
        backingOff.forEach(this::retry);
    }
}
