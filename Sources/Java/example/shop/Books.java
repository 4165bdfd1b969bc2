package shop;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import shop.Database.Row;

/** The shop's wallets, stock and orders. Each method joins its caller's transaction. */
public final class Books {
    static final String MARKETING = "marketing";
    private static final long POSTAGE_FEN = 600;

    private final Database db;
    private final Deadlines deadlines;
    private final Set<String> openedRains = ConcurrentHashMap.newKeySet();
    private final Map<String, Long> openedPrices = new ConcurrentHashMap<>();

    public Books(Database db, Deadlines deadlines) {
        this.db = db;
        this.deadlines = deadlines;
    }

    /** Moves money into a wallet, or out of it. Returns false if this key is booked already. */
    public boolean post(String key, String owner, long fen, String reason) {
        boolean[] isNew = {false};
        db.transaction(() -> {
            isNew[0] = db.insertOnce(
                    "INSERT INTO wallet_entries VALUES (?, ?, ?, ?)", key, owner, fen, reason);
            if (isNew[0]) {
                db.update("INSERT INTO wallets VALUES (?, ?) ON DUPLICATE KEY UPDATE fen = fen + ?",
                        owner, fen, fen);
                if (balance(owner) < 0) {
                    throw new Rejected("not enough money");
                }
            }
        });
        return isNew[0];
    }

    public long balance(String owner) {
        List<Row> rows = db.query("SELECT fen FROM wallets WHERE owner = ?", owner);
        return rows.isEmpty() ? 0 : rows.get(0).number("fen");
    }

    /** Adds units, or removes them, and returns the new stock. */
    long restock(String sku, long units) {
        db.update("UPDATE products SET stock = stock + ? WHERE sku = ?", units, sku);
        return db.require("no such product", "SELECT stock FROM products WHERE sku = ?", sku)
                .number("stock");
    }

    /** False for a rain that somebody has created elsewhere, for example for a load test. */
    public boolean hasFunded(String rain) {
        if (openedRains.contains(rain)) {
            return true;
        }
        List<Row> loans = db.query("SELECT state FROM loans WHERE id = ? AND sku IS NULL"
                + " AND state <> 'rejected'", rain);
        if (!loans.isEmpty() && !loans.get(0).text("state").equals("new")) {
            openedRains.add(rain);
        }
        return !loans.isEmpty();
    }

    /** Returns false if this win is credited already, or is not the shop's to pay. */
    public boolean creditWin(String key, String user, long fen, String rain) {
        return hasFunded(rain) && post("win/" + key, user, fen, "rain/" + rain);
    }

    private long price(String sale) {
        Long known = openedPrices.get(sale);
        if (known != null) {
            return known;
        }
        Row loan = db.require("no such sale", "SELECT fen, state FROM loans WHERE id = ?"
                + " AND sku IS NOT NULL AND state <> 'rejected'", sale);
        if (!loan.text("state").equals("new")) {
            openedPrices.put(sale, loan.number("fen"));
        }
        return loan.number("fen");
    }

    /**
     * What the buyer pays for each line of items like tea-1=2,cups-1=1. The first line has the
     * postage. An operator may have changed a price, so goodsFen is divided by the shop's prices.
     */
    public String due(String items, long goodsFen) {
        long[] worth = Arrays.stream(items.split(",")).map(item -> item.split("="))
                .mapToLong(line -> price(line[0]) * Long.parseLong(line[1])).toArray();
        long worthLeft = Arrays.stream(worth).sum(), fenLeft = goodsFen, extraFen = POSTAGE_FEN;
        StringJoiner due = new StringJoiner(",");
        for (long line : worth) {
            long fen = BigInteger.valueOf(fenLeft).multiply(BigInteger.valueOf(line))
                    .divide(BigInteger.valueOf(worthLeft)).longValue();
            due.add(Long.toString(fen + extraFen));
            fenLeft -= fen;
            worthLeft -= line;
            extraFen = 0;
        }
        return due.toString();
    }

    /** Returns the order's total with postage. oldCart is the one that it replaces, or null. */
    public long addOrder(String order, String user, String address, String items, String cart,
            long goodsFen, String oldCart) {
        db.transaction(() -> {
            if (db.insertOnce("INSERT INTO orders (id, user_id, address, cart, fen)"
                    + " VALUES (?, ?, ?, ?, ?)", order, user, address, cart,
                    goodsFen + POSTAGE_FEN)) {
                for (String item : items.split(",")) {
                    String[] line = item.split("=");
                    if (!db.update("INSERT INTO order_lines SELECT ?, id, ?, 0 FROM loans WHERE"
                            + " id = ? AND sku IS NOT NULL AND state <> 'rejected'",
                            order, line[1], line[0])) {
                        throw new Rejected("no such sale");
                    }
                    deadlines.begin(cart, line[0]);
                }
                if (oldCart != null) {
                    deadlines.pass(oldCart, cart);
                }
            }
        });
        return db.require("this cart was ordered with other items or another address",
                "SELECT fen FROM orders WHERE id = ? AND cart = ? AND address = ?",
                order, cart, address).number("fen");
    }

    public Row order(String id) {
        return db.require("no such order", "SELECT * FROM orders WHERE id = ? FOR UPDATE", id);
    }

    /** Takes an order's total from its buyer's wallet, once, and returns the order. */
    public Row charge(String id) {
        db.transaction(() -> {
            Row order = order(id);
            if (post("order/" + id, order.text("user_id"), -order.number("fen"), "order")) {
                // The payment could buy nothing, and its cart may be long forgotten.
                if (!db.query("SELECT id FROM order_lines JOIN loans ON id = sale"
                        + " WHERE order_id = ? AND state = 'ended'", id).isEmpty()) {
                    throw new Rejected("the sale has ended");
                } else if (!deadlines.charge(order.text("cart"))) {
                    throw new Rejected("the time to pay is over");
                }
                db.update("UPDATE orders SET charged_at = ?, is_report_due = 1 WHERE id = ?",
                        System.currentTimeMillis(), id);
            }
        });
        return order(id);
    }

    /** An order only moves on, from unpaid to ended to paid, so the news may come in any order. */
    public void advance(String cart, String state) {
        db.update("UPDATE orders SET state = ? WHERE cart = ? AND state IN ('unpaid', 'ended')",
                state, cart);
    }

    /** The order, if it was charged for this cart. */
    private List<Row> charged(String cart, String order) {
        return db.query("SELECT * FROM orders WHERE id = ? AND cart = ? AND charged_at IS NOT NULL"
                + " FOR UPDATE", order, cart);
    }

    /** Does nothing if another payment than this order's has bought the cart. */
    public void paid(String cart, String order) {
        charged(cart, order).forEach(row -> advance(cart, "paid"));
    }

    /**
     * Gives back, once, the money of an order that has bought nothing. Returns false if it was not
     * charged for this cart, or if it is paid: it may be shipped already.
     */
    public boolean refund(String cart, String order) {
        boolean[] isRefunded = {false};
        db.transaction(() -> charged(cart, order).forEach(row -> {
            isRefunded[0] = !row.text("state").equals("paid");
            if (isRefunded[0]) {
                post("refund/" + order, row.text("user_id"), row.number("fen"), "refund");
                advance(cart, "refunded");
                deadlines.end(cart);
            }
        }));
        return isRefunded[0];
    }

    /** Books a line's refund that an operator has recorded. Its units go back to the sale. */
    public void returned(String key, String cart, String sale, long fen, long units) {
        for (Row order : db.query("SELECT id, user_id FROM orders WHERE cart = ?"
                + " AND charged_at IS NOT NULL AND state <> 'refunded'", cart)) {
            post("return/" + key, order.text("user_id"), fen, "refund");
            db.update("UPDATE order_lines SET restocked = restocked + ? WHERE order_id = ?"
                    + " AND sale = ?", units, order.text("id"), sale);
        }
    }

    /** An order's items, without those that a sale's totals have counted. Null if none is left. */
    public String itemsToRecord(String order) {
        return db.query("SELECT group_concat(sale, '=', qty ORDER BY sale) AS items FROM orders o"
                + " JOIN order_lines ON order_id = o.id JOIN loans s ON s.id = sale WHERE o.id = ?"
                + " AND (s.state <> 'ended' OR o.state <> 'paid')", order).get(0).text("items");
    }

    /** Gives an order a new cart, in place of one that a restore has lost. */
    public void replace(String lost, String cart) {
        db.update("UPDATE orders SET cart = ? WHERE cart = ?", cart, lost);
    }

    /** The charged orders whose payments have yet to be reported. */
    public List<Row> dueReports() {
        return db.query("SELECT * FROM orders WHERE is_report_due = 1");
    }

    public void reported(String order) {
        db.update("UPDATE orders SET is_report_due = 0 WHERE id = ?", order);
    }

    /**
     * After a restore, has the payments of the running sales sent again. Returns all orders to
     * report, including those that another process goes on to report first.
     */
    public List<Row> repeatReports() {
        List<Row> orders = new ArrayList<>();
        db.transaction(() -> {
            db.update("UPDATE orders o JOIN order_lines ON order_id = o.id JOIN loans s"
                    + " ON s.id = sale SET is_report_due = 1 WHERE s.state = 'open'"
                    + " AND charged_at IS NOT NULL AND o.state <> 'refunded'");
            orders.addAll(dueReports());
        });
        return orders;
    }
}
