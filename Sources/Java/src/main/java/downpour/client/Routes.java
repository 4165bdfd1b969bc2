package downpour.client;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The node that decides for each order, and for each user in a large pool. It is a hint: any other
 * node forwards.
 */
final class Routes {
    static final Routes NONE = new Routes(Lists.of(), Collections.emptyMap());

    private static final long USER = 1L << 56;
    private static final String ORDER_DIGITS = "0123456789abcdefghjkmnpqrstvwxyz";

    /** By shard, the address of its primary, or null. */
    private final List<String> primaries;
    /** The same for the users who must stay in a region. */
    private final Map<String, List<String>> byRegion = new HashMap<>();

    /** @param regions the region of each address */
    Routes(List<String> primaries, Map<String, String> regions) {
        this.primaries = primaries;
        Map<String, Integer> counts = new LinkedHashMap<>();
        primaries.forEach(address -> counts.merge(address, 1, Integer::sum));
        Map<String, List<String>> turnsByRegion = new HashMap<>();
        counts.forEach((address, count) -> turnsByRegion
                .computeIfAbsent(regions.get(address), region -> new ArrayList<>())
                .addAll(Collections.nCopies(count, address)));
        turnsByRegion.remove(null);
        // Other regions' shards are dealt as in the nodes' SliceLayout.table(within:).
        turnsByRegion.forEach((region, turns) -> {
            List<String> table = new ArrayList<>(primaries);
            int others = table.size() - turns.size();
            for (int shard = 0, rank = 0; shard < table.size(); shard++) {
                if (!region.equals(regions.get(table.get(shard)))) {
                    table.set(shard, turns.get(rank++ * turns.size() / others));
                }
            }
            byRegion.put(region, table);
        });
    }

    /** The discovery intervals for which the table is kept. A large one costs its node more. */
    int lifetime() {
        return Math.min(Math.max(primaries.size() / 256, 1), 12);
    }

    /** Null if it is not known. The region may be null. */
    String address(String user, String region) {
        List<String> table = byRegion.getOrDefault(region, primaries);
        return table.isEmpty() ? null : table.get((int) highWord(key(user), table.size()));
    }

    /** Null if it is not known. */
    String address(int shard) {
        return shard < primaries.size() ? primaries.get(shard) : null;
    }

    /** The shard that the id of an order or a cart names; -1 for any other text, and for null. */
    static int shardOfOrder(String id) {
        if (id == null || id.length() != 13 || id.charAt(0) != '1') {
            return -1;
        }
        long bits = 0;
        for (int i = 0; i < id.length(); i++) {
            int digit = ORDER_DIGITS.indexOf(Character.toLowerCase(id.charAt(i)));
            if (digit < 0) {
                return -1;
            }
            bits = (bits << 5) | digit;
        }
        return (bits >>> 56) == 0x10 ? (int) (bits >>> 40) & 0xffff : -1;
    }

    /** The nodes' PoolUser.walletKey, which is the same in every release. */
    private static long key(String user) {
        byte[] bytes = user.getBytes(StandardCharsets.UTF_8);
        boolean isNumber = true;
        for (byte one : bytes) {
            isNumber &= one >= '0' && one <= '9';
        }
        if (isNumber) {
            try {
                return keyed(Long.parseUnsignedLong(user), USER | (0xffL << 48));
            } catch (NumberFormatException tooLarge) {
                // Digits that do not fit 64 bits are a text.
            }
        }
        long salt = USER | ((long) bytes.length << 48);
        if (bytes.length <= 14) {
            return keyed(word(bytes, 0), salt | word(bytes, 8));
        }
        long state = mix(bytes.length, salt);
        for (int start = 0; start < bytes.length; start += 8) {
            state = keyed(word(bytes, start), state);
        }
        return state;
    }

    private static long word(byte[] bytes, int start) {
        long word = 0;
        for (int i = Math.min(start + 8, bytes.length) - 1; i >= start; i--) {
            word = (word << 8) | (bytes[i] & 0xff);
        }
        return word;
    }

    private static long keyed(long word, long salt) {
        return mix(mix(word, salt), 0x4b33a62ed433d4a3L);
    }

    private static long mix(long first, long second) {
        long a = first ^ 0x2d358dccaa6c78a5L;
        long b = second ^ 0x8bb84b93962eacc9L;
        return highWord(a, b) ^ (a * b);
    }

    /** The upper half of the unsigned product. */
    private static long highWord(long a, long b) {
        long half = 0xffffffffL;
        long first = (a >>> 32) * (b & half) + (((a & half) * (b & half)) >>> 32);
        long second = (a & half) * (b >>> 32) + (first & half);
        return (a >>> 32) * (b >>> 32) + (first >>> 32) + (second >>> 32);
    }
}
