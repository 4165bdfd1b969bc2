package shop;

import java.util.List;
import shop.Database.Row;

/**
 * The time that buyers have to pay. A payment and the timer change the same row from `open`, so
 * only one of them succeeds. Each method joins its caller's transaction.
 */
public final class Deadlines {
    private final Database db;

    Deadlines(Database db) {
        this.db = db;
    }

    /** Starts a reservation's time, unless it has begun. Does nothing if the sale is another's. */
    public void begin(String sale, String reservation) {
        db.insertOnce("INSERT INTO deadlines (sale, reservation, due_at) SELECT id, ?,"
                + " ? + 1000 * seconds FROM loans WHERE id = ? AND sku IS NOT NULL",
                reservation, System.currentTimeMillis(), sale);
    }

    /** Returns false if it is too late. Otherwise the timer will never end this reservation. */
    boolean charge(String sale, String reservation) {
        return db.update("UPDATE deadlines SET state = 'charged' WHERE sale = ? AND reservation = ?"
                + " AND state = 'open' AND due_at > ?",
                sale, reservation, System.currentTimeMillis());
    }

    /** Ends what is overdue and not charged, and returns all reservations to cancel. */
    public List<Row> endOverdue() {
        db.update("UPDATE deadlines SET state = 'ended' WHERE state = 'open' AND due_at <= ?",
                System.currentTimeMillis());
        return db.query("SELECT sale, reservation FROM deadlines WHERE state = 'ended'");
    }

    /** A sale's reservations that nobody can pay any more, whether cancelled already or not. */
    public List<Row> ended(String sale) {
        return db.query("SELECT sale, reservation FROM deadlines WHERE sale = ?"
                + " AND state IN ('ended', 'done')", sale);
    }

    /** Has the reservation cancelled, because its cart is rejected or its money has gone back. */
    public void end(String sale, String reservation) {
        db.update("INSERT INTO deadlines VALUES (?, ?, 0, 'ended')"
                + " ON DUPLICATE KEY UPDATE state = 'ended'", sale, reservation);
    }

    public void cancelled(String sale, String reservation) {
        db.update("UPDATE deadlines SET state = 'done' WHERE sale = ? AND reservation = ?",
                sale, reservation);
    }
}
