import downpour.client.Commands;
import downpour.client.Downpour;
import downpour.client.Replies.Order;
import downpour.client.TestNode;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Wires the classes of the manual's guide as Spring would, and runs a show through them. */
public final class Guide {
    public static void main(String[] arguments) throws Exception {
        try (var open = TestNode.start();
                var plain = new EdgeConfiguration().downpour(new String[] {open.address()}, "", "");
                var signed = Downpour.builder(open.address()).account("shop", "secret").build()) {
            Expect.equal(plain.call(Commands.walletInfo("user:1")).balance(), 0L);
            Expect.failure("ERR", () -> signed.call(Commands.walletInfo("user:1")));
        }
        try (Downpour edge = new EdgeConfiguration().downpour(arguments, "shop", "s-secret")) {
            var rains = new RainService(edge);
            rains.start("lunch", 1000, 1, Instant.now().minusSeconds(60));
            Expect.equal(rains.grab("lunch", "42", "tap-1"), new RainService.Result("won", 1000));
            Expect.equal(rains.grab("lunch", "42", "tap-1"), new RainService.Result("won", 1000));
            Expect.equal(rains.grab("lunch", "43", "tap-2"), new RainService.Result("soldout", 0));

            var sales = new SaleService(edge);
            sales.start("tea", 1, 1990);
            String order = sales.buy("tea", "42", "tap-3").order();
            Expect.equal(sales.buy("tea", "42", "tap-3").order(), order);
            Expect.equal(sales.buy("tea", "43", "tap-4").status(), "soldout");
            edge.call(Commands.stockCreate("dress", 1).draw("1h"));
            var entry = sales.buy("dress", "42", "tap-6");
            Expect.that(entry.status().equals("entered") && entry.askAgainAt() > 0, entry);

            // A payment that the service has not taken is due, as the cashier's may be.
            sales.start("cups", 1, 500);
            String cancelled = sales.buy("cups", "42", "tap-5").order();
            edge.call(Commands.orderCancel(cancelled));
            edge.call(Commands.orderPay(cancelled, "not-ours"));

            var payments = new PaymentService(edge);
            Expect.equal(payments.paid(order, "wx-0", 1), PaymentService.Result.NOT_RECORDED);
            Expect.equal(payments.paid("none", "wx-0", 1), PaymentService.Result.NOT_RECORDED);
            for (String payment : new String[] {"wx-1", "wx-1", "wx-2"}) {
                String result = payment.equals("wx-1") ? "PAID" : "REFUND_DUE";
                Expect.equal(payments.paid(order, payment, 1990).name(), result);
            }
            Expect.equal(edge.call(Commands.orderInfo(order)).state(), Order.State.PAID);

            Map<String, String> work = new ConcurrentHashMap<>();
            Set<String> asked = ConcurrentHashMap.newKeySet();
            var events = new OrderEvents(edge, new OrderEvents.Work() {
                @Override
                public void ship(String key, String order, String user) {
                    work.put("ship " + order + " " + user, key);
                }

                @Override
                public boolean isOwnPayment(String payment) {
                    asked.add(payment);
                    return payment.startsWith("wx-");
                }

                @Override
                public void refund(String key, String order, String payment, long fen) {
                    work.put("refund " + order + " " + payment + " " + fen, key);
                }
            });
            events.start();
            Expect.eventually("all events", () -> work.size() >= 2 && asked.size() == 2);
            events.stop();
            Expect.equal(work.size(), 2);
            Expect.that(work.containsKey("ship " + order + " 42"), work);
            Expect.that(work.containsKey("refund " + order + " wx-2 1990"), work);
        }
    }
}
