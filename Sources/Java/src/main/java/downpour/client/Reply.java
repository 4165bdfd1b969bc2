package downpour.client;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/**
 * A reply, or a part of one, as the node has sent it. It has the fields and the words that are
 * newer than this client.
 *
 * @param value null, a String, a Long, a Boolean, a Double, a List or a Map
 */
public record Reply(Object value) {
    private static final Reply NULL = new Reply(null);

    /** Reads what {@code redis-cli --json} prints. Throws IllegalArgumentException for other text. */
    public static Reply parse(String json) {
        return new Reply(Json.parse(json));
    }

    /** True for null, and for an item or a field that the reply lacks. */
    public boolean isNull() {
        return value == null;
    }

    /** An item of an array; a null reply if the array is shorter. */
    public Reply get(int index) {
        List<?> items = as(List.class, "an array");
        return index < items.size() ? new Reply(items.get(index)) : NULL;
    }

    /** A field of a map; a null reply if the map lacks it. */
    public Reply get(String field) {
        return new Reply(as(Map.class, "a map").get(field));
    }

    /** A text, or the digits of an integer. */
    public String text() {
        return value instanceof Long ? value.toString() : as(String.class, "a text");
    }

    /** An integer. */
    public long integer() {
        return as(Long.class, "an integer");
    }

    /** A boolean, or whether an integer is other than 0. */
    public boolean flag() {
        return value instanceof Boolean ? (Boolean) value : as(Long.class, "a flag") != 0;
    }

    /** The items of an array. */
    public <T> List<T> list(Function<Reply, T> item) {
        List<?> items = as(List.class, "an array");
        return Lists.from(items.stream().map(one -> item.apply(new Reply(one))));
    }

    /** The items for which {@code item} does not return null. */
    <T> List<T> listWithoutNulls(Function<Reply, T> item) {
        return Lists.from(list(item).stream().filter(Objects::nonNull));
    }

    <T> T orNull(Function<Reply, T> read) {
        return value == null ? null : read.apply(this);
    }

    /** Null if the reply has another form, such as the other of two that are declared. */
    <T> T ifFits(Function<Reply, T> read) {
        try {
            return read.apply(this);
        } catch (IllegalStateException other) {
            return null;
        }
    }

    /** The constant that is named like the word, or {@code other}. */
    <E extends Enum<E>> E word(Map<String, E> words, E other) {
        return words.getOrDefault(text(), other);
    }

    private <T> T as(Class<T> type, String expected) {
        if (!type.isInstance(value)) {
            throw new IllegalStateException("expected " + expected + ", but got " + value);
        }
        return type.cast(value);
    }

    @Override
    public String toString() {
        return String.valueOf(value);
    }
}
