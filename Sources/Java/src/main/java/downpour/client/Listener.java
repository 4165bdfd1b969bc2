package downpour.client;

import java.time.Duration;

/** Gets what a service's metrics need. It is called on the client's threads, several at a time. */
public interface Listener {
    /**
     * A call has ended.
     *
     * @param command such as {@code RAIN.GRAB}
     * @param time of all attempts together
     * @param error null if the call has a reply
     */
    default void callEnded(String command, Duration time, int retries, DownpourException error) {}

    /** A node has failed, or works again. */
    default void nodeChanged(String address, boolean isHealthy) {}
}
