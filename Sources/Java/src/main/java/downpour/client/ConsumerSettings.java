package downpour.client;

import java.util.List;

/**
 * The checked settings of a {@link GroupConsumer}.
 *
 * @param types null to leave the group's setting as it is
 * @param attempts null to leave the group's setting as it is
 */
record ConsumerSettings(
        String group, List<String> types, Long attempts, boolean startsAtNext, int count,
        long leaseMs, long firstDelayMs, long longestDelayMs, long longestHandlingMs) {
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

    /** Null if there is nothing to set. */
    Call<Boolean> set() {
        if (types == null && attempts == null) {
            return null;
        }
        var call = Commands.eventsSet(group);
        call = types == null ? call : call.types(String.join(",", types));
        call = attempts == null ? call : call.attempts(attempts);
        return startsAtNext ? call.start(Commands.EventsSetCall.Start.NEXT) : call;
    }

    /** A consumer that stops waits for its read, so the wait is short. */
    Commands.EventsReadCall read(long size) {
        var call = Commands.eventsRead(group).count(size).waitMs(1_000).lease(leaseMs);
        return startsAtNext ? call.start(Commands.EventsReadCall.Start.NEXT) : call;
    }
}
