package downpour.client;

import java.time.Duration;

/**
 * What a reply may wait for. A connection's replies keep their order, so each lane has its own
 * connections. A batch takes the last lane of its calls.
 */
enum Lane {
    /** Only the cluster's own nodes. A few connections carry any number of calls. */
    SHARED,
    /** The store, if the pool, order or trade has left memory. */
    ARCHIVE,
    STORE,
    PROVIDER,
    /** A lock or an event. Such calls never share a connection. */
    WAITING;

    /** True if its idle connections are closed, except for one. */
    boolean hasSpares() {
        return this != SHARED && this != WAITING;
    }

    int mostConnections(Settings settings) {
        return switch (this) {
            case SHARED -> settings.connectionsPerNode();
            case ARCHIVE, STORE, PROVIDER -> settings.slowConnectionsPerNode();
            case WAITING -> settings.waitingConnectionsPerNode();
        };
    }

    /** A node gives up on its store or a provider after 5 s, and must have time to say so. */
    long replyTimeoutNanos(Settings settings) {
        long least = this == STORE || this == PROVIDER ? Duration.ofSeconds(6).toNanos() : 0;
        return Math.max(least, settings.replyTimeout().toNanos());
    }
}
