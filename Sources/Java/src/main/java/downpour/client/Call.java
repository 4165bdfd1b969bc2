package downpour.client;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * A command with its arguments, whose reply is a {@code T}. {@link Commands} makes them.
 *
 * <p>A call is immutable: a method that sets an option returns a new one. Where the command takes
 * a request id and you give none, the call gets one when it is made. Sending the same call again
 * is therefore a retry, and not a second grab or payment.
 */
public class Call<T> {
    /** Whether a command may be sent again when an attempt may have been applied. */
    public enum Retry {
        /** The command changes nothing. */
        READ,
        /** A second attempt has no further effect. */
        SAFE,
        /** The command is sent again only after a reply which says that it was not applied. */
        UNSAFE
    }

    /**
     * What all calls of one command share.
     *
     * @param keywords for each argument, the word before its value, or null
     * @param request the place of the request id, or -1
     * @param waiting the place of the time that the node may wait, or -1
     */
    record Signature<T>(
            String name, Retry retry, String[] keywords, int request, int waiting,
            Function<Reply, T> decode, Declaration declaration) {
        Signature(
                String name, Retry retry, String[] keywords, int request, int waiting,
                Function<Reply, T> decode) {
            this(name, retry, keywords, request, waiting, decode,
                    Declaration.of(name.toUpperCase(Locale.ROOT)));
        }
    }

    private static final List<String> CONNECTION_COMMANDS =
            Lists.of("AUTH", "HELLO", "QUIT", "RESET", "MULTI", "EXEC", "DISCARD");
    private static final int MOST_WORDS = 64;
    private static final int MOST_BYTES = 1 << 20;
    private static final String PROCESS = processId();
    private static final AtomicLong REQUESTS = new AtomicLong();

    final Signature<T> signature;
    private final String[] values;

    Call(Signature<T> signature, String[] values) {
        this.signature = signature;
        this.values = values;
    }

    /**
     * Any command, such as one that is newer than this client. It must not wait at the node.
     * Connections are shared, so those that change one, such as {@code MULTI}, are rejected.
     */
    public static Call<Reply> raw(Retry retry, String name, String... arguments) {
        Check.text("a raw command", "name", name);
        if (CONNECTION_COMMANDS.contains(name.toUpperCase(Locale.ROOT))) {
            throw new IllegalArgumentException(name + " would change a shared connection");
        }
        if (arguments.length >= MOST_WORDS) {
            throw new IllegalArgumentException(name + ": a command has at most 64 words");
        }
        String[] values = arguments.clone();
        for (int i = 0; i < values.length; i++) {
            Check.text(name, "argument " + (i + 1), values[i]);
        }
        String[] keywords = new String[values.length];
        Call<Reply> call =
                new Call<>(new Signature<>(name, retry, keywords, -1, -1, r -> r), values);
        if (call.encode().length > MOST_BYTES) {
            throw new IllegalArgumentException(name + ": a command has at most 1 MiB");
        }
        return call;
    }

    /** The request id; null if the command takes none. */
    public final String requestId() {
        return signature.request < 0 ? null : values[signature.request];
    }

    final Retry retry() {
        boolean hasNoId = signature.retry == Retry.SAFE && "-".equals(requestId());
        return hasNoId ? Retry.UNSAFE : signature.retry;
    }

    final long waitMs() {
        String text = signature.waiting < 0 ? null : values[signature.waiting];
        return text == null ? 0 : Long.parseLong(text);
    }

    /** The user whose node should get it, or null. A pool with a region lies in that region. */
    final String routedUser() {
        int place = signature.declaration.userPlace();
        boolean isRouted = place > 0 && values.length >= place;
        return isRouted && (place == 1 || values[0].indexOf('@') < 0) ? values[place - 1] : null;
    }

    /** The id of the order or cart whose node should get it, or null. */
    final String routedOrder() {
        if (!signature.declaration.isRoutedByOrder() || values.length == 0) {
            return null;
        }
        return values[Math.max(0, Arrays.asList(signature.keywords).indexOf("ORDER"))];
    }

    /** The user whose tokens it revokes, or null. */
    final String revokedUser() {
        return signature.name.equalsIgnoreCase("USER.REVOKE") ? values[0] : null;
    }

    final String region() {
        int place = Arrays.asList(signature.keywords).indexOf("REGION");
        return place < 0 ? null : values[place];
    }

    /** A copy of the values, with others from {@code place} on. */
    final String[] with(int place, String... others) {
        String[] copy = values.clone();
        System.arraycopy(others, 0, copy, place, others.length);
        return copy;
    }

    static String newRequestId() {
        return PROCESS + Long.toHexString(REQUESTS.incrementAndGet());
    }

    private static String processId() {
        byte[] random = new byte[12];
        new SecureRandom().nextBytes(random);
        return String.format("%024x", new BigInteger(1, random));
    }

    final byte[] encode() {
        String[] words = new String[1 + 2 * values.length];
        int count = 0;
        words[count++] = signature.name;
        for (int i = 0; i < values.length; i++) {
            if (values[i] == null) {
                continue;
            }
            if (signature.keywords[i] != null) {
                words[count++] = signature.keywords[i];
            }
            words[count++] = values[i];
        }
        return encode(words, count);
    }

    static byte[] encode(List<String> words) {
        return encode(words.toArray(new String[0]), words.size());
    }

    private static byte[] encode(String[] words, int count) {
        StringBuilder text = new StringBuilder(128).append('*').append(count).append("\r\n");
        for (int i = 0; i < count; i++) {
            text.append('$').append(Check.utf8Length(words[i])).append("\r\n");
            text.append(words[i]).append("\r\n");
        }
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }

    /** The command's name. The arguments are left out, since they name users. */
    @Override
    public final String toString() {
        return signature.name;
    }
}
