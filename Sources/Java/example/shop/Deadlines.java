package shop;

import java.util.List;
import shop.Database.Row;

/**
 * The time that buyers have to pay. A payment and the timer change the same row from `open`, so
 * only one of them succeeds. Each method joins its caller's transaction.
 */
public final class Deadlines {
    private final Database db;

    public Deadlines(Database db) {
        this.db = db;
    }

    /** Starts a cart's time, which is the shortest of its sales. Ignores another's sale. */
    public void begin(String cart, String sale) {
        db.update("INSERT INTO deadlines (cart, due_at) SELECT ?, ? + 1000 * seconds FROM loans"
                + " WHERE id = ? AND sku IS NOT NULL"
                + " ON DUPLICATE KEY UPDATE due_at = least(due_at, VALUES(due_at))",
                cart, System.currentTimeMillis(), sale);
    }

    /** Ends a cart's time, and gives the cart that replaces it no more than was left. */
    void pass(String oldCart, String cart) {
        for (Row old : db.query("SELECT due_at FROM deadlines WHERE cart = ? AND state = 'open'"
                + " AND due_at > ? FOR UPDATE", oldCart, System.currentTimeMillis())) {
            db.update("UPDATE deadlines SET due_at = least(due_at, ?) WHERE cart = ?",
                    old.number("due_at"), cart);
            end(oldCart);
        }
    }

    /** Returns false if it is too late. Otherwise the timer will never end this cart. */
    boolean charge(String cart) {
        return db.update("UPDATE deadlines SET state = 'charged' WHERE cart = ?"
                + " AND state = 'open' AND due_at > ?", cart, System.currentTimeMillis());
    }

    /** Ends what is overdue and not charged, and returns all carts to cancel. */
    public List<Row> endOverdue() {
        db.update("UPDATE deadlines SET state = 'ended' WHERE state = 'open' AND due_at <= ?",
                System.currentTimeMillis());
        return db.query("SELECT cart FROM deadlines WHERE state = 'ended'");
    }

    /** Has the cart cancelled, because its money has gone back or another replaces it. */
    void end(String cart) {
        db.update("UPDATE deadlines SET state = 'ended' WHERE cart = ?", cart);
    }

    /** Has the carts whose time ended in the last seconds cancelled again. */
    public void repeat(long seconds) {
        db.update("UPDATE deadlines SET state = 'ended' WHERE state = 'done' AND due_at > ?",
                System.currentTimeMillis() - 1000 * seconds);
    }

    public void cancelled(String cart) {
        db.update("UPDATE deadlines SET state = 'done' WHERE cart = ?", cart);
    }
}
