package shop.edge;

import static downpour.client.Commands.*;

import downpour.client.*;
import downpour.client.Replies.*;
import java.util.List;
import java.util.Locale;
import shop.*;

/** What users do in the hot minutes. An exception other than Rejected means "try again". */
public final class Buyers {
    private final Downpour client;
    private final Books books;
    private final Deadlines deadlines;

    Buyers(Downpour client, Books books, Deadlines deadlines) {
        this.client = client;
        this.books = books;
        this.deadlines = deadlines;
    }

    public String grab(String rain, String user, String tap) {
        Grab grab = call(rainGrab(rain, user).request(tap));
        boolean hasWon = grab.outcome() == Grab.Outcome.GRANTED
                || grab.outcome() == Grab.Outcome.REPEAT;
        return hasWon ? "won " + grab.fen() : word(grab.outcome());
    }

    /** Reserves all lines or none, and returns the total with postage. */
    public long checkOut(String order, String user, String address, List<Books.Line> lines) {
        try {
            for (Books.Line line : lines) {
                Reservation reply = call(stockReserve(line.sale, user, line.qty)
                        .request(order + "/" + line.qty).note(order));
                // With LIMIT, the reply's order belongs to another cart.
                if (reply.outcome() != Reservation.Outcome.RESERVED
                        && reply.outcome() != Reservation.Outcome.REPEAT) {
                    throw new Rejected(line.sale + " " + word(reply.outcome()));
                }
                line.reservation = reply.order();
            }
            return books.addOrder(order, user, address, lines);
        } catch (Rejected rejected) {
            // What an earlier attempt has made into an order stays.
            for (Books.Line line : lines) {
                if (line.reservation != null && !books.isOrdered(line)) {
                    call(orderCancel(line.reservation).unpaid(OrderCancelCall.Unpaid.NO));
                    deadlines.end(line.sale, line.reservation);
                }
            }
            throw rejected;
        }
    }

    private static String word(Enum<?> outcome) {
        return outcome.name().toLowerCase(Locale.ROOT);
    }

    private <T> T call(Call<T> call) {
        try {
            return client.call(call);
        } catch (DownpourException error) {
            boolean isFinal = error.code().matches("NORAIN|NOSTOCK|BADARG");
            throw isFinal ? new Rejected(error.detail()) : error;
        }
    }
}
