package downpour.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import javax.net.ssl.SSLContext;

/**
 * The client of a cluster. Create one and share it: it is safe for any number of threads, whose
 * calls share its connections. It connects when it is first used.
 *
 * <pre>{@code
 * Downpour edge = Downpour.builder("10.0.0.1:7601", "10.0.0.2:7601").build();
 * Grab grab = edge.call(Commands.rainGrab("lunch", "42"));
 * }</pre>
 */
public final class Downpour implements AutoCloseable {
    private final Dispatcher dispatcher;
    private final Duration timeout;
    /** Each consumer adds itself while it runs. */
    final Set<ConsumerRun> consumers = ConcurrentHashMap.newKeySet();

    private Downpour(Settings settings) {
        dispatcher = new Dispatcher(settings);
        timeout = settings.timeout();
        dispatcher.start();
    }

    /** Starts with the addresses of some nodes, or of a load balancer, as {@code host:port}. */
    public static Builder builder(String... nodes) {
        return new Builder(Lists.of(nodes));
    }

    /**
     * Sends a call, with retries, and waits for its reply. An interrupt ends the call, except for
     * {@code lockRelease}, {@code walletVoid} and {@code orderCancel}, which run to their end.
     *
     * @throws DownpourException if it fails
     */
    public <T> T call(Call<T> call) {
        return call(call, timeout);
    }

    /** As {@link #call(Call)}, with another time for all attempts. */
    public <T> T call(Call<T> call, Duration timeout) {
        Job<T> job = new Job<>(call, positive("timeout", timeout).toNanos(), Job.Caller.THREAD);
        boolean isCleanup = call.signature.declaration().isCleanup();
        if (!isCleanup && Thread.currentThread().isInterrupted()) {
            throw job.exception(Dispatcher.CANCELLED, false);
        }
        dispatcher.submit(Lists.of(job));
        ClientThread.wakeOthers();
        try {
            return isCleanup ? job.result.join() : job.result.get();
        } catch (ExecutionException | CompletionException failed) {
            throw (DownpourException) failed.getCause().fillInStackTrace();
        } catch (InterruptedException interrupted) {
            job.result.cancel(false);
            Thread.currentThread().interrupt();
            throw job.exception(Dispatcher.CANCELLED, true);
        }
    }

    /** Returns false if the call fails. Neither an interrupt nor slow callbacks affect it. */
    boolean attempt(Call<?> call, Duration timeout) {
        Job<?> job = new Job<>(call, timeout.toNanos(), Job.Caller.THREAD);
        dispatcher.submit(Lists.of(job));
        ClientThread.wakeOthers();
        try {
            job.result.join();
            return true;
        } catch (CompletionException failed) {
            return false;
        }
    }

    /** As {@link #attempt(Call, Duration)}, with the client's {@code timeout}. */
    boolean attempt(Call<?> call) {
        return attempt(call, timeout);
    }

    /**
     * Sends a call without waiting. The future fails with a {@link DownpourException}.
     *
     * <p>Its callbacks share 128 threads of the client, so give slow work your own executor.
     * Cancelling it ends the retries, but takes back no attempt.
     */
    public <T> CompletableFuture<T> send(Call<T> call) {
        return send(call, timeout);
    }

    /** As {@link #send(Call)}, with another time for all attempts. */
    public <T> CompletableFuture<T> send(Call<T> call, Duration timeout) {
        Job<T> job = new Job<>(call, positive("timeout", timeout).toNanos(), Job.Caller.FUTURE);
        dispatcher.submit(Lists.of(job));
        return job.result;
    }

    /**
     * Sends calls in their order on one connection. It is no transaction: each call has its own
     * result, and one that is retried takes effect after those behind it.
     */
    public <T> List<CompletableFuture<T>> batch(List<? extends Call<T>> calls) {
        List<Job<T>> jobs = new ArrayList<>(calls.size());
        calls.forEach(call -> jobs.add(new Job<>(call, timeout.toNanos(), Job.Caller.FUTURE)));
        if (!jobs.isEmpty()) {
            dispatcher.submit(jobs);
        }
        return Lists.from(jobs.stream().map(job -> job.result));
    }

    /** Prepares a consumer that retries a failed event, and goes on with the others meanwhile. */
    public GroupConsumer.Builder consumer(String group) {
        return new GroupConsumer.Builder(this, group);
    }

    /**
     * Gives a consumer group's events to {@code handler} on this thread, at least once, and waits
     * out outages. It returns when the thread is interrupted or the client is closed.
     *
     * <p>An event is acknowledged after the handler has returned. If the handler throws, so does
     * this method, and the rest of the page is delivered again when its lease ends.
     */
    public void consume(String group, Consumer<Event> handler) {
        consume(group, read -> read, handler);
    }

    /** As {@link #consume(String, Consumer)}, with options such as {@code r -> r.count(10)}. */
    public void consume(
            String group, UnaryOperator<Commands.EventsReadCall> options, Consumer<Event> handler) {
        new EventReader(this, group, options.apply(Commands.eventsRead(group))).run(handler);
    }

    /**
     * Returns once a node has accepted a connection with this client's account and TLS settings.
     * Call it when your service starts, or in its readiness check.
     *
     * @throws DownpourException with {@code WRONGPASS} or {@code NOAUTH} for a wrong account, and
     *     after {@code timeout} if no node can be reached
     */
    public void checkConnection() {
        call(Call.raw(Call.Retry.READ, "PING"));
    }

    /**
     * The addresses of the nodes in use whose latest connection has not failed. A node that has not
     * been tried yet is listed too: see {@link #checkConnection}.
     */
    public List<String> healthyNodes() {
        return Lists.from(dispatcher.nodes.stream()
                .filter(node -> node.isListed && !node.isSuspect())
                .map(node -> node.address).sorted());
    }

    /** The calls in progress, which {@code maxPendingCalls} limits. */
    public int pendingCalls() {
        return dispatcher.pendingCalls();
    }

    /** As {@link #close(Duration)}, with the client's {@code timeout}. */
    @Override
    public void close() {
        close(timeout);
    }

    /**
     * First stops the consumers, which finish their current events and give the others back. Then
     * rejects new calls, and waits for those in progress and their callbacks, but not for calls
     * with {@code waitMs}. What is left after that long fails with the code {@code closed}.
     */
    public void close(Duration patience) {
        long patienceNs = patience.isZero() ? 0 : positive("patience", patience).toNanos();
        long deadlineNs = System.nanoTime() + patienceNs;
        consumers.forEach(ConsumerRun::stop);
        if (patienceNs > 0) {
            consumers.forEach(consumer -> consumer.await(deadlineNs));
        }
        dispatcher.close(Duration.ofNanos(Math.max(0, deadlineNs - System.nanoTime())));
    }

    private static Duration positive(String field, Duration value) {
        if (value == null || value.compareTo(Duration.ofMillis(1)) < 0 || value.toDays() > 365) {
            throw new IllegalArgumentException(field + " must be 1 ms to 365 days, not " + value);
        }
        return value;
    }

    private static void requirePositive(String field, long value) {
        if (value < 1) {
            throw new IllegalArgumentException(field + " must be at least 1, not " + value);
        }
    }

    /** The settings of a client. */
    public static final class Builder {
        private final List<String> nodes;
        private String username;
        private Supplier<String> password;
        private Listener listener;
        private Duration heartbeatInterval = Duration.ofSeconds(10);
        private SSLContext tls;
        private String tlsServerName;
        private boolean discovers;
        private String region;
        private Duration discoveryInterval = Duration.ofSeconds(5);
        private Duration timeout = Duration.ofSeconds(10);
        private Duration connectTimeout = Duration.ofSeconds(2);
        private Duration replyTimeout = Duration.ofSeconds(3);
        private Duration firstBackoff = Duration.ofMillis(20);
        private Duration maxBackoff = Duration.ofSeconds(1);
        private int breakerThreshold = 5;
        private Duration breakerCooldown = Duration.ofSeconds(1);
        private int connectionsPerNode = 2;
        private int slowConnectionsPerNode = 32;
        private int waitingConnectionsPerNode = 16;
        private int maxPendingCalls = 65_536;
        private long maxPendingBytes = 64L << 20;

        private Builder(List<String> nodes) {
            if (nodes.isEmpty()) {
                throw new IllegalArgumentException("nodes must have at least one host:port");
            }
            this.nodes = nodes;
        }

        /** An account of {@code DOWNPOUR_RESP_USERS}, or {@code default}. */
        public Builder account(String username, String password) {
            if (password == null || Check.utf8Length(password) < 1) {
                throw new IllegalArgumentException("account: password must be a text");
            }
            return account(username, () -> password);
        }

        /** An account whose password can be replaced: each new connection asks for it. */
        public Builder account(String username, Supplier<String> password) {
            this.username = Check.text("account", "username", username);
            this.password = Objects.requireNonNull(password, "password");
            return this;
        }

        /** Gets each call's end and each change of a node's health. */
        public Builder listener(Listener listener) {
            this.listener = Objects.requireNonNull(listener, "listener");
            return this;
        }

        /** Uses TLS, and checks that each certificate names the address's host. */
        public Builder tls(SSLContext context) {
            tls = Objects.requireNonNull(context, "tls");
            return this;
        }

        /** Uses TLS, and checks that each certificate has this name. */
        public Builder tls(SSLContext context, String serverName) {
            tlsServerName = Objects.requireNonNull(serverName, "serverName");
            return tls(context);
        }

        /** Asks the cluster for its serving nodes, so that one address is enough. */
        public Builder discover() {
            discovers = true;
            return this;
        }

        /** As {@link #discover()}, and prefers the nodes of the region in which this runs. */
        public Builder region(String region) {
            this.region = Check.id("region", "region", region);
            return discover();
        }

        /** How often it asks for the serving nodes, and for the users' nodes (5 s). */
        public Builder discoveryInterval(Duration interval) {
            discoveryInterval = positive("discoveryInterval", interval);
            return this;
        }

        /** The time for all attempts of a call (10 s). */
        public Builder timeout(Duration timeout) {
            this.timeout = positive("timeout", timeout);
            return this;
        }

        /** The time for each step of making a connection (2 s). */
        public Builder connectTimeout(Duration timeout) {
            connectTimeout = positive("connectTimeout", timeout);
            return this;
        }

        /** The silence after which a connection that owes a reply counts as broken (3 s). */
        public Builder replyTimeout(Duration timeout) {
            replyTimeout = positive("replyTimeout", timeout);
            return this;
        }

        /** When an idle connection is tested, or closed if it is a spare one (10 s). */
        public Builder heartbeatInterval(Duration interval) {
            heartbeatInterval = positive("heartbeatInterval", interval);
            return this;
        }

        /** The wait before the first retry (20 ms), and the most that it doubles to (1 s). */
        public Builder backoff(Duration first, Duration max) {
            firstBackoff = positive("backoff", first);
            maxBackoff = positive("backoff", max);
            return this;
        }

        /** The failed connections in a row that open a breaker (5), and the probes' pause (1 s). */
        public Builder breaker(int threshold, Duration cooldown) {
            requirePositive("threshold", threshold);
            breakerThreshold = threshold;
            breakerCooldown = positive("cooldown", cooldown);
            return this;
        }

        /** The connections to each node for each kind of quick call, such as grabs (2). */
        public Builder connectionsPerNode(int count) {
            requirePositive("connectionsPerNode", count);
            connectionsPerNode = count;
            return this;
        }

        /** The most for each kind of call that may wait for the store or a provider (32). */
        public Builder slowConnectionsPerNode(int count) {
            requirePositive("slowConnectionsPerNode", count);
            slowConnectionsPerNode = count;
            return this;
        }

        /** The most calls that wait for locks at one node, each on its own connection (16). */
        public Builder waitingConnectionsPerNode(int count) {
            requirePositive("waitingConnectionsPerNode", count);
            waitingConnectionsPerNode = count;
            return this;
        }

        /** The calls in progress beyond which a call fails with {@code overloaded} (65,536). */
        public Builder maxPendingCalls(int count) {
            requirePositive("maxPendingCalls", count);
            maxPendingCalls = count;
            return this;
        }

        /** The same for their bytes (64 MiB). */
        public Builder maxPendingBytes(long bytes) {
            requirePositive("maxPendingBytes", bytes);
            maxPendingBytes = bytes;
            return this;
        }

        /** Creates the client. It does not fail if the nodes are down. */
        public Downpour build() {
            return new Downpour(new Settings(
                    nodes, username, password, tls, tlsServerName, listener, heartbeatInterval,
                    discovers, region, discoveryInterval, timeout, connectTimeout, replyTimeout,
                    firstBackoff, maxBackoff, breakerThreshold, breakerCooldown, connectionsPerNode,
                    slowConnectionsPerNode, waitingConnectionsPerNode, maxPendingCalls,
                    maxPendingBytes));
        }
    }
}
