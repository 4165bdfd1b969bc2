package shop.edge;

import downpour.client.*;
import downpour.client.Events.*;
import shop.*;

/** Books each event once, in any order, however often the queue delivers it. */
final class Bookkeeper {
    static final String[] TYPES = {RainClaimed.TYPE, RainSettled.TYPE, RainResolved.TYPE,
        OrderReserved.TYPE, OrderPaid.TYPE, OrderExpired.TYPE, OrderCancelled.TYPE,
        OrderRefunded.TYPE, RefundDue.TYPE, StockRefilled.TYPE, StockWithdrawn.TYPE,
        StockClosed.TYPE, StockResolved.TYPE};

    private final Downpour client;
    private final Database db;
    private final Books books;
    private final Loans loans;
    private final Deadlines deadlines;

    Bookkeeper(Downpour client, Database db, Books books, Loans loans, Deadlines deadlines) {
        this.client = client;
        this.db = db;
        this.books = books;
        this.loans = loans;
        this.deadlines = deadlines;
    }

    void book(String json) {
        Event event = Event.parse(json);
        Data data = event.typed();
        db.transaction(() -> {
            if (!db.insertOnce("INSERT INTO seen_events (fact_key) VALUES (?)", event.factKey())) {
                return;
            } else if (event.type().startsWith("order.")) {
                bookOrder(data, event.factKey());
            } else if (event.type().startsWith("rain.") && books.hasFunded(event.subject())) {
                bookRain(event.subject(), data);
            } else if (event.type().startsWith("stock.") && loans.isSale(event.subject())) {
                bookSale(event.subject(), data);
            }
        });
        if (data instanceof RefundDue) {
            refund((RefundDue) data);
        }
    }

    private void bookRain(String rain, Data data) {
        if (data instanceof RainClaimed) {
            RainClaimed win = (RainClaimed) data;
            books.creditWin(win.grantKey(), win.user(), win.owedFen(), rain);
        } else if (data instanceof RainSettled) {
            RainSettled totals = (RainSettled) data;
            loans.ended(rain, totals.returnedFen(), totals.quarantinedFen());
        } else if (data instanceof RainResolved && !((RainResolved) data).inTotals()) {
            loans.resolved(rain, ((RainResolved) data).fen());
        }
    }

    private void bookSale(String sale, Data data) {
        if (data instanceof StockRefilled) {
            loans.refilled(sale, ((StockRefilled) data).units());
        } else if (data instanceof StockWithdrawn) {
            loans.takeBack(sale, ((StockWithdrawn) data).units());
        } else if (data instanceof StockClosed) {
            StockClosed totals = (StockClosed) data;
            loans.ended(sale, totals.returned(), totals.quarantined());
        } else if (data instanceof StockResolved && !((StockResolved) data).inTotals()) {
            loans.resolved(sale, ((StockResolved) data).units());
        }
    }

    /** Each line of a cart has its own event, and the first of them moves the order on. */
    private void bookOrder(Data data, String key) {
        if (data instanceof OrderReserved) {
            // A checkout that has crashed leaves a cart without an order. It must end too.
            OrderReserved line = (OrderReserved) data;
            if (line.cart() != null && line.note() != null) {
                deadlines.begin(line.cart(), line.sku());
            }
        } else if (data instanceof OrderPaid) {
            books.paid(((OrderPaid) data).cart(), ((OrderPaid) data).payment());
        } else if (data instanceof OrderExpired) {
            books.advance(((OrderExpired) data).cart(), "ended");
        } else if (data instanceof OrderCancelled) {
            books.advance(((OrderCancelled) data).cart(), "ended");
        } else if (data instanceof OrderRefunded) {
            OrderRefunded refund = (OrderRefunded) data;
            books.returned(key, refund.cart(), refund.sku(), refund.owedFen(), refund.restocked());
        }
    }

    /** Both steps can be repeated. A payment that the shop has not taken is not its to return. */
    private void refund(RefundDue due) {
        if (due.owedFen() == 0 || !books.refund(due.cart(), due.payment())) {
            return;
        }
        try {
            client.call(Commands.orderRefund(due.order(), due.owedFen())
                    .request("due").payment(due.payment()));
        } catch (DownpourException error) {
            // An operator has recorded the refund already, or a restore has lost the order.
            if (!error.code().matches("BADARG|NOORDER")) {
                throw error;
            }
        }
    }
}
