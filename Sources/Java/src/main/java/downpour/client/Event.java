package downpour.client;

import java.util.Map;

/**
 * One of Downpour's CloudEvents.
 *
 * @param id the same whenever this event is delivered again
 * @param type such as {@code order.paid}
 * @param subject the id of the order, rain, room or timer
 * @param time in the format of RFC 3339
 * @param data such as {@code data().get("fen").integer()}; see also {@link #typed}
 * @param json the complete event, for a JSON library of your own
 */
public record Event(String id, String type, String subject, String time, Reply data, String json) {
    /** Reads an event from any source, such as Kafka, a webhook or a row of {@code outbox}. */
    public static Event parse(String json) {
        Reply event = new Reply(Json.parse(json));
        return new Event(
                event.get("id").text(), event.get("type").text(),
                event.get("subject").orNull(Reply::text), event.get("time").orNull(Reply::text),
                event.get("data"), json);
    }

    /**
     * The data as the class of its type, such as {@link Events.OrderPaid}. A type that is newer
     * than this client is {@link Events.Unrecognized}.
     */
    public Events.Data typed() {
        return Events.of(type, data);
    }

    /** {@code /downpour}, followed by the installation's id unless an early release founded it. */
    public String source() {
        Reply source = new Reply(Json.parse(json)).get("source");
        return source.isNull() ? "/downpour" : source.text();
    }

    /**
     * Recognises a duplicate, also among the events of several installations, and after a restore
     * from a backup has issued ids again.
     */
    public String factKey() {
        String key = deduplicationKey();
        return source() + "/" + key + (key.equals(id) && time != null ? "/" + time : "");
    }

    /**
     * Recognises a duplicate within one installation; new code uses {@link #factKey}. After a
     * restore from a backup, a timer fires again and a provider reports a top-up again; those
     * events have a new id, but the same key.
     */
    public String deduplicationKey() {
        if (type.equals("timer.fired") && has("scheduled")) {
            return type + "/" + subject + "/" + data.get("scheduled");
        }
        if (type.equals("wallet.topped_up") && has("provider") && has("payment")) {
            return type + "/" + data.get("provider") + "/" + data.get("payment");
        }
        return id;
    }

    /** How often its group has got it, counting this time; 0 if the source does not count. */
    public long deliveries() {
        Reply count = new Reply(Json.parse(json)).get("deliveries");
        return count.isNull() ? 0 : count.integer();
    }

    private boolean has(String field) {
        return data.value() instanceof Map && !data.get(field).isNull();
    }
}
