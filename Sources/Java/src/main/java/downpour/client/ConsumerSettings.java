package downpour.client;

import downpour.client.Commands.EventsReadCall;
import downpour.client.Commands.EventsSetCall;
import java.util.List;

/**
 * The checked settings of a {@link GroupConsumer}.
 *
 * @param types null to leave the group's setting as it is
 * @param attempts null to leave the group's setting as it is
 * @param isAfterCommit false to leave the group's setting as it is
 */
record ConsumerSettings(
        String group, List<String> types, Long attempts, boolean startsAtNext,
        boolean isAfterCommit, int count, long leaseMs, long firstDelayMs, long longestDelayMs,
        long longestHandlingMs) {
    /** A consumer that stops waits for its read, so the wait is short. */
    static final long WAIT_MS = 1_000;

    /** After this long, the events of a page that have not been begun go back to the group. */
    long pageMs() {
        return Math.min(leaseMs / 3, 2_000);
    }

    long delayMs(long deliveries) {
        return Math.min(longestDelayMs, firstDelayMs << Math.max(0, Math.min(deliveries - 1, 30)));
    }

    boolean wants(Event event) {
        return types == null || types.stream().anyMatch(type -> type.endsWith("*")
                ? event.type().startsWith(type.substring(0, type.length() - 1))
                : event.type().equals(type));
    }

    boolean hasOptions() {
        return types != null || attempts != null || isAfterCommit;
    }

    Call<Boolean> set(boolean withTypes) {
        EventsSetCall call = Commands.eventsSet(group);
        call = types != null && withTypes ? call.types(String.join(",", types)) : call;
        call = attempts == null ? call : call.attempts(attempts);
        call = isAfterCommit ? call.after(EventsSetCall.After.COMMIT) : call;
        return startsAtNext ? call.start(EventsSetCall.Start.NEXT) : call;
    }

    /**
     * Each read carries the group's options, because a restored store may have lost them.
     *
     * @param sinceMs where the group begins if the read has to create it again, or null
     */
    EventsReadCall read(long size, Long sinceMs) {
        EventsReadCall call = Commands.eventsRead(group).count(size).waitMs(WAIT_MS).lease(leaseMs)
                .counted(EventsReadCall.Counted.YES);
        call = startsAtNext ? call.start(EventsReadCall.Start.NEXT) : call;
        call = types == null ? call : call.types(String.join(",", types));
        call = attempts == null ? call : call.attempts(attempts);
        call = isAfterCommit ? call.after(EventsReadCall.After.COMMIT) : call;
        return sinceMs == null ? call : call.since(sinceMs);
    }
}
