package shop.edge;

import static downpour.client.Commands.*;

import downpour.client.*;
import downpour.client.Replies.*;
import java.util.Locale;
import shop.*;

/**
 * What users do in the hot minutes. A tap that gets nothing does not reach the database. An
 * exception other than Rejected means "try again".
 */
public final class Buyers {
    private final Downpour client;
    private final Books books;

    Buyers(Downpour client, Books books) {
        this.client = client;
        this.books = books;
    }

    public String grab(String rain, String user, String tap) {
        Grab grab = call(rainGrab(rain, user).request(tap));
        boolean hasWon = grab.outcome() == Grab.Outcome.GRANTED
                || grab.outcome() == Grab.Outcome.REPEAT;
        return hasWon ? "won " + grab.fen() : word(grab.outcome());
    }

    /** Reserves all lines or none, and returns the total with postage. oldCart may be null. */
    public long checkOut(
            String order, String user, String address, String items, long seenFen, String oldCart) {
        CartReserveCall wish = cartReserve(user, items).request(order).total(seenFen).note(order)
                .due(books.due(items, seenFen));
        CartReserveReply reply = call(oldCart == null ? wish : wish.replaces(oldCart));
        switch (reply.outcome()) {
            case RESERVED:
            case REPEAT:
                return books.addOrder(
                        order, user, address, items, reply.cart(), reply.fen(), oldCart);
            case PRICE:
                throw new Rejected("price " + reply.fen());
            case LIMIT:
                throw new Rejected(reply.limit() + " limit");
            default:
                throw new Rejected(
                        (reply.sku() == null ? "" : reply.sku() + " ") + word(reply.outcome()));
        }
    }

    private static String word(Enum<?> outcome) {
        return outcome.name().toLowerCase(Locale.ROOT);
    }

    private <T> T call(Call<T> call) {
        try {
            return client.call(call);
        } catch (DownpourException error) {
            boolean isFinal = error.code().matches("NORAIN|NOSTOCK|NOORDER|BADARG|MISMATCH");
            throw isFinal ? new Rejected(error.detail()) : error;
        }
    }
}
