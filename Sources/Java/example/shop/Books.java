package shop;

import java.util.ArrayList;
import java.util.List;
import shop.Database.Row;

/** The shop's wallets, stock and orders. Each method joins its caller's transaction. */
public final class Books {
    static final String MARKETING = "marketing";
    private static final long POSTAGE_FEN = 600;

    private final Database db;
    private final Deadlines deadlines;

    /** One product of a cart. */
    public static final class Line {
        public final String sale;
        public final long qty;
        public String reservation;

        Line(String sale, long qty) {
            this.sale = sale;
            this.qty = qty;
        }
    }

    Books(Database db, Deadlines deadlines) {
        this.db = db;
        this.deadlines = deadlines;
    }

    /** Moves money into a wallet, or out of it. Returns false if this key is booked already. */
    boolean post(String key, String owner, long fen, String reason) {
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

    long balance(String owner) {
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
        return !db.query("SELECT id FROM loans WHERE id = ? AND sku IS NULL"
                + " AND state <> 'rejected'", rain).isEmpty();
    }

    /** Returns false if this win is credited already, or is not the shop's to pay. */
    public boolean creditWin(String key, String user, long fen, String rain) {
        return hasFunded(rain) && post("win/" + key, user, fen, "rain/" + rain);
    }

    /**
     * Returns the order's total. Each line carries a share of the postage, so that it can be
     * refunded by itself.
     */
    public long addOrder(String order, String user, String address, List<Line> lines) {
        db.transaction(() -> {
            if (db.insertOnce("INSERT INTO orders VALUES (?, ?, ?, NULL)", order, user, address)) {
                long odd = POSTAGE_FEN % lines.size();
                for (Line line : lines) {
                    long price = db.require("no such sale", "SELECT fen FROM loans WHERE id = ?"
                            + " AND sku IS NOT NULL AND state <> 'rejected'", line.sale)
                            .number("fen");
                    db.update("INSERT INTO order_lines (sale, reservation, order_id, qty,"
                            + " goods_fen, postage_fen) VALUES (?, ?, ?, ?, ?, ?)",
                            line.sale, line.reservation, order, line.qty, line.qty * price,
                            POSTAGE_FEN / lines.size() + (odd-- > 0 ? 1 : 0));
                    deadlines.begin(line.sale, line.reservation);
                }
            } else if (lines(order).size() != lines.size()
                    || !lines.stream().allMatch(this::isOrdered)
                    || db.query("SELECT id FROM orders WHERE id = ? AND address = ?",
                            order, address).isEmpty()) {
                throw new Rejected("this cart was ordered with other items or another address");
            }
        });
        return total(order);
    }

    public boolean isOrdered(Line line) {
        return !db.query("SELECT order_id FROM order_lines WHERE sale = ? AND reservation = ?",
                line.sale, line.reservation).isEmpty();
    }

    List<Row> lines(String order) {
        return db.query("SELECT l.*, user_id FROM order_lines l JOIN orders ON id = order_id"
                + " WHERE order_id = ? ORDER BY sale", order);
    }

    /** What the order costs with its postage. */
    private long total(String order) {
        return lines(order).stream()
                .mapToLong(line -> line.number("goods_fen") + line.number("postage_fen")).sum();
    }

    /** Takes an order's total from its buyer's wallet, once, and returns its lines. */
    List<Row> charge(String order, String user) {
        db.transaction(() -> {
            db.require("no such order",
                    "SELECT id FROM orders WHERE id = ? AND user_id = ? FOR UPDATE", order, user);
            if (post("order/" + order, user, -total(order), "order")) {
                // The payment could buy nothing, and its reservation may be long forgotten.
                if (!db.query("SELECT id FROM order_lines JOIN loans ON id = sale"
                        + " WHERE order_id = ? AND loans.state = 'ended'", order).isEmpty()) {
                    throw new Rejected("the sale has ended");
                }
                for (Row line : lines(order)) {
                    if (!deadlines.charge(line.text("sale"), line.text("reservation"))) {
                        throw new Rejected("the time to pay is over");
                    }
                }
                db.update("UPDATE orders SET charged_at = ? WHERE id = ?",
                        System.currentTimeMillis(), order);
                db.update("UPDATE order_lines SET is_report_due = 1 WHERE order_id = ?", order);
            }
        });
        return lines(order);
    }

    /** A line only moves on, from unpaid to ended to paid, so the news may come in any order. */
    public void advance(String sale, String reservation, String state) {
        db.update("UPDATE order_lines SET state = ? WHERE sale = ? AND reservation = ?"
                + " AND state IN ('unpaid', 'ended')", state, sale, reservation);
    }

    /** The line and its buyer, if this order was charged for it. */
    private List<Row> charged(String sale, String reservation, String order) {
        return db.query("SELECT user_id, state FROM orders JOIN order_lines ON order_id = id"
                + " WHERE id = ? AND sale = ? AND reservation = ? AND charged_at IS NOT NULL"
                + " FOR UPDATE", order, sale, reservation);
    }

    /** Does nothing if another payment than this order's has bought the reservation. */
    public void paid(String sale, String reservation, String order) {
        if (!charged(sale, reservation, order).isEmpty()) {
            advance(sale, reservation, "paid");
        }
    }

    /**
     * Gives back, once, the money of a line that has bought nothing. Returns false if this order
     * was not charged for it, or if the line is paid: it may be shipped already.
     */
    public boolean refund(String sale, String reservation, String order, long fen) {
        boolean[] isRefunded = {false};
        db.transaction(() -> charged(sale, reservation, order).forEach(line -> {
            isRefunded[0] = !line.text("state").equals("paid");
            if (isRefunded[0]) {
                post("refund/" + order + "/" + sale, line.text("user_id"), fen, "refund");
                advance(sale, reservation, "refunded");
                deadlines.end(sale, reservation);
            }
        }));
        return isRefunded[0];
    }

    /** Books a refund that an operator has recorded. Its units go back to the sale. */
    public void returned(String key, String sale, String reservation, long fen, long units) {
        for (Row buyer : db.query("SELECT user_id FROM orders JOIN order_lines ON order_id = id"
                + " WHERE sale = ? AND reservation = ? AND charged_at IS NOT NULL AND state <>"
                + " 'refunded'", sale, reservation)) {
            post("return/" + key, buyer.text("user_id"), fen, "refund");
            db.update("UPDATE order_lines SET restocked = restocked + ? WHERE sale = ?"
                    + " AND reservation = ?", units, sale, reservation);
        }
    }

    /** Gives a line a new reservation, in place of one that a restore has lost. */
    public void replace(String sale, String lost, String reservation) {
        db.update("UPDATE order_lines SET reservation = ? WHERE sale = ? AND reservation = ?",
                reservation, sale, lost);
    }

    /** The charged lines whose payments have yet to be reported. */
    public List<Row> dueReports() {
        return db.query("SELECT l.*, user_id FROM order_lines l JOIN orders ON id = order_id"
                + " WHERE is_report_due = 1");
    }

    public void reported(String sale, String order) {
        db.update("UPDATE order_lines SET is_report_due = 0 WHERE sale = ? AND order_id = ?",
                sale, order);
    }

    /**
     * After a restore, has the payments and cancellations of the running sales sent again. Returns
     * all lines to report, including those that another process goes on to report first.
     */
    public List<Row> repeatReports() {
        List<Row> lines = new ArrayList<>();
        db.transaction(() -> {
            db.update("UPDATE order_lines l JOIN orders o ON o.id = order_id JOIN loans s"
                    + " ON s.id = sale SET is_report_due = 1 WHERE s.state = 'open'"
                    + " AND charged_at IS NOT NULL AND l.state <> 'refunded'");
            db.update("UPDATE deadlines d JOIN loans s ON s.id = sale SET d.state = 'ended'"
                    + " WHERE s.state = 'open' AND d.state = 'done'");
            lines.addAll(dueReports());
        });
        return lines;
    }
}
