package shop.edge;

import static downpour.client.Commands.*;

import downpour.client.*;
import downpour.client.Replies.*;
import shop.*;
import shop.Database.Row;

/** Ends reservations: by the payment that the shop has taken, or by its deadline. */
public final class Payments {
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
        boolean hasBought = !line.text("state").equals("refunded")
                && pay(line, line.text("reservation"));
        books.reported(line.text("sale"), line.text("order_id"));
        return line.text("sale") + (hasBought ? " paid" : " refunded");
    }

    private boolean pay(Row line, String reservation) {
        long goods = line.number("goods_fen"), charged = goods + line.number("postage_fen");
        try {
            OrderPayReply reply = client.call(
                    orderPay(reservation, line.text("order_id")).fen(goods).charged(charged));
            switch (reply.outcome()) {
                case PAID:
                case LATE:
                case REPEAT:
                    return true;
                case REFUND:
                    // The event refund.due follows.
                    return false;
                default:
                    throw new IllegalStateException("unknown outcome " + reply.reply());
            }
        } catch (DownpourException error) {
            if (error.code().equals("NOORDER")) {
                return reserveAgain(line, reservation);
            } else if (!error.code().equals("MISMATCH")) {
                throw error;
            }
            // Either this payment is recorded with another amount, or nothing is recorded.
            Order order = client.call(orderInfo(reservation));
            return line.text("order_id").equals(order.payment()) || giveUp(line, reservation);
        }
    }

    /** A restore has lost the reservation. The new one has no note, and so gets no deadline. */
    private boolean reserveAgain(Row line, String lost) {
        Reservation reply;
        try {
            reply = client.call(
                    stockReserve(line.text("sale"), line.text("user_id"), line.number("qty"))
                            .request("again/" + lost));
        } catch (DownpourException error) {
            if (!error.code().equals("NOSTOCK")) {
                throw error;
            }
            return loans.sellWithoutSale(line) || giveUp(line, lost);
        }
        switch (reply.outcome()) {
            case RESERVED:
            case REPEAT:
            case ENDED:
                books.replace(line.text("sale"), lost, reply.order());
                return pay(line, reply.order());
            case PAUSED:
            case EARLY:
            case LOST:
                throw new IllegalStateException(line.text("sale") + " waits for an operator");
            default:
                return giveUp(line, lost);
        }
    }

    /** No event will come, so the money goes back now. True if the line is paid after all. */
    private boolean giveUp(Row line, String reservation) {
        return !books.refund(line.text("sale"), reservation, line.text("order_id"),
                line.number("goods_fen") + line.number("postage_fen"));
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
