package shop.edge;

import static downpour.client.Commands.*;

import downpour.client.*;
import downpour.client.Replies.*;
import java.util.ArrayList;
import java.util.List;
import shop.*;
import shop.Database.Row;

/** Ends reservations: by the payment that the shop has taken, or by its deadline. */
public final class Payments {
    /** UNRECORDED: the line is paid, and may be shipped, but the sale does not count its units. */
    private enum Result { PAID, REFUNDED, UNRECORDED }

    private final Downpour client;
    private final Books books;
    private final Loans loans;
    private final Deadlines deadlines;

    Payments(Downpour client, Books books, Loans loans, Deadlines deadlines) {
        this.client = client;
        this.books = books;
        this.loans = loans;
        this.deadlines = deadlines;
    }

    /** Reports a line that the shop has charged. It may be repeated. */
    public String report(Row line) {
        return line.text("sale") + (settle(line) == Result.REFUNDED ? " refunded" : " paid");
    }

    /** Repeats what a restore has lost, and names the paid lines that their sales do not take. */
    public String reportAgain() {
        List<Row> lines = books.repeatReports();
        deadlines.endOverdue().forEach(this::cancel);
        List<String> unrecorded = new ArrayList<>();
        for (Row line : lines) {
            if (settle(line) == Result.UNRECORDED) {
                unrecorded.add("not recorded: " + line.text("order_id") + " " + line.text("sale"));
            }
        }
        return unrecorded.isEmpty() ? "reported" : String.join("\n", unrecorded);
    }

    private Result settle(Row line) {
        Result result = line.text("state").equals("refunded")
                ? Result.REFUNDED : pay(line, line.text("reservation"));
        books.reported(line.text("sale"), line.text("order_id"));
        return result;
    }

    private Result pay(Row line, String reservation) {
        long goods = line.number("goods_fen"), charged = goods + line.number("postage_fen");
        try {
            OrderPayReply reply = client.call(
                    orderPay(reservation, line.text("order_id")).fen(goods).charged(charged));
            switch (reply.outcome()) {
                case PAID:
                case LATE:
                case REPEAT:
                    return Result.PAID;
                case REFUND:
                case REFUNDED:
                    // The event refund.due follows. It takes nothing back from a paid line.
                    return line.text("state").equals("paid") ? Result.UNRECORDED : Result.REFUNDED;
                default:
                    throw new IllegalStateException("unknown outcome " + reply.reply());
            }
        } catch (DownpourException error) {
            if (error.code().equals("NOORDER")) {
                return reserveAgain(line, reservation, true);
            } else if (!error.code().equals("MISMATCH")) {
                throw error;
            }
            // Either this payment is recorded with another amount, or nothing is recorded.
            Order order = client.call(orderInfo(reservation));
            return line.text("order_id").equals(order.payment())
                    ? Result.PAID : giveUp(line, reservation);
        }
    }

    /** A restore has lost the reservation. The new one has no note, and so gets no deadline. */
    private Result reserveAgain(Row line, String lost, boolean isFirstTry) {
        Reservation reply;
        try {
            reply = client.call(
                    stockReserve(line.text("sale"), line.text("user_id"), line.number("qty"))
                            .request("again/" + lost));
        } catch (DownpourException error) {
            if (!error.code().equals("NOSTOCK")) {
                throw error;
            }
            return loans.sellWithoutSale(line) ? Result.PAID : giveUp(line, lost);
        }
        switch (reply.outcome()) {
            case RESERVED:
            case REPEAT:
            case ENDED:
                books.replace(line.text("sale"), lost, reply.order());
                return pay(line, reply.order());
            case SOLDOUT:
            case LIMIT:
                if (!isFirstTry) {
                    return giveUp(line, lost);
                }
                // The restore has also revived the orders that were cancelled after the backup.
                deadlines.ended(line.text("sale")).forEach(this::cancel);
                return reserveAgain(line, lost, false);
            case PAUSED:
            case EARLY:
            case LOST:
                throw new IllegalStateException(line.text("sale") + " waits for an operator");
            default:
                return giveUp(line, lost);
        }
    }

    /** No event will come, so the money goes back now, unless the line is paid already. */
    private Result giveUp(Row line, String reservation) {
        boolean isRefunded = books.refund(line.text("sale"), reservation, line.text("order_id"),
                line.number("goods_fen") + line.number("postage_fen"));
        return isRefunded ? Result.REFUNDED : Result.UNRECORDED;
    }

    /** Cancels a reservation whose deadline has ended, so that no payment can follow. */
    void cancel(Row deadline) {
        String sale = deadline.text("sale"), reservation = deadline.text("reservation");
        try {
            client.call(orderCancel(reservation));
        } catch (DownpourException error) {
            if (!error.code().equals("NOORDER")) {
                throw error;
            }
            books.advance(sale, reservation, "ended");
        }
        deadlines.cancelled(sale, reservation);
    }
}
