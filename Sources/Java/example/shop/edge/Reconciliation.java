package shop.edge;

import java.util.LinkedHashSet;
import java.util.Set;
import shop.*;
import shop.Database.Row;

/** Compares a day in Downpour's views with the shop's tables. Each query uses an index. */
public final class Reconciliation {
    private static final String WINS = "SELECT c.grant_key, c.pool, c.owed_fen,"
            + " coalesce(c.user_text, c.user) AS winner FROM v1_rains r CROSS JOIN v1_claims c"
            + " ON c.pool = r.pool WHERE (r.closed_at >= ? OR r.closed_at IS NULL)"
            + " AND c.granted_at >= ? AND c.granted_at < ?";
    private static final String PAYMENTS = "SELECT payment, outcome, sum(fen) AS fen"
            + " FROM v1_payments WHERE at >= ? AND at < ? GROUP BY payment, outcome";

    /** Credits the wins whose events were lost, and returns a line for each difference. */
    public static Set<String> of(long from, long to, Database db, Books books) {
        Database store = new Database(Settings.get("SHOP_STORE"));
        Set<String> found = new LinkedHashSet<>();
        for (Row win : store.query(WINS, from, from, to)) {
            String key = win.text("grant_key"), rain = win.text("pool");
            if (!books.hasFunded(rain)) {
                found.add("rain " + rain + " is not the shop's, so its wins are not credited");
            } else if (books.creditWin(key, win.text("winner"), win.number("owed_fen"), rain)) {
                found.add("win " + key + " was missing, and is credited now");
            }
        }
        for (Row paid : store.query(PAYMENTS, from, to)) {
            if (db.query("SELECT 1 FROM orders WHERE id = ? AND fen = ? AND state = ?",
                    paid.text("payment"), paid.text("fen"),
                    paid.text("outcome").startsWith("refund") ? "refunded" : "paid").isEmpty()) {
                found.add("payment " + paid.text("payment") + " differs from its order");
            }
        }
        return found;
    }
}
