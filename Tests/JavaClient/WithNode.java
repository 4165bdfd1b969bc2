import static downpour.client.Commands.*;
import static java.util.Arrays.asList;
import static java.util.stream.Collectors.toList;

import downpour.client.Downpour;
import downpour.client.DownpourException;
import downpour.client.Replies.CartReserveReply;
import downpour.client.Replies.Grab;
import downpour.client.Replies.LockAcquireReply;
import downpour.client.Replies.LockInfoReply;
import downpour.client.Replies.Order;
import downpour.client.Replies.OrderDetails;
import downpour.client.Replies.Refund;
import downpour.client.Replies.WalletStatementReply;
import downpour.client.Reply;
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Calls to a real node with TLS and accounts. Arguments: its address and its certificate. */
public final class WithNode {
    public static void main(String[] arguments) throws Exception {
        SSLContext tls = trusting(arguments[1]);
        try (Downpour edge = client(arguments[0]).tls(tls).build()) {
            edge.checkConnection();
            pools(edge);
            money(edge);
            ownBooks(edge);
            carts(edge);
            waiting(edge);
            events(edge);
        }
        try (Downpour edge = client(arguments[0]).tls(tls).account("ops", "wrong").build()) {
            Expect.failure("WRONGPASS", edge::checkConnection);
            Expect.equal(edge.healthyNodes(), asList());
            Expect.failure("WRONGPASS", () -> edge.call(rainInfo("r")));
        }
        try (Downpour edge = Downpour.builder(arguments[0]).tls(tls).build()) {
            Expect.failure("NOAUTH", edge::checkConnection);
        }
        for (Downpour.Builder builder : asList(
                client(arguments[0]).tls(tls, "other.example"),
                client(arguments[0]).tls(SSLContext.getDefault()))) {
            try (Downpour edge = builder.breaker(1, Duration.ofHours(1)).build()) {
                edge.send(rainInfo("r"));
                Expect.eventually("the failure", () -> edge.healthyNodes().isEmpty());
                DownpourException error =
                        Expect.failure("circuit-open", () -> edge.call(rainInfo("r")));
                Expect.that(error.detail().contains("SSLHandshakeException"), error);
                Expect.failure("circuit-open", edge::checkConnection);
                edge.close(Duration.ZERO);
            }
        }
    }

    private static Downpour.Builder client(String address) {
        return Downpour.builder(address).account("ops", "o-secret").timeout(Duration.ofMinutes(1));
    }

    private static SSLContext trusting(String file) throws Exception {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null);
        try (FileInputStream input = new FileInputStream(file)) {
            store.setCertificateEntry(
                    "node", CertificateFactory.getInstance("X.509").generateCertificate(input));
        }
        TrustManagerFactory trust =
                TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    private static void pools(Downpour edge) {
        edge.call(rainCreate("r", 1000, 2).kind(RainCreateCall.Kind.EQUAL).slices(1)
                .closes("+1h"));
        Stream<RainGrabCall> calls =
                asList("张三", "张三", "😀", "3").stream().map(user -> rainGrab("r", user));
        Expect.equal(
                edge.batch(calls.collect(toList())).stream().map(grab -> grab.join().outcome())
                        .collect(toList()),
                asList(Grab.Outcome.GRANTED, Grab.Outcome.REPEAT, Grab.Outcome.GRANTED,
                        Grab.Outcome.SOLDOUT));
        Expect.equal(edge.call(rainClaims("r", "😀")).get(0).fen(), 500L);
        Expect.equal(edge.call(rainInfo("r")).grantedFen(), 1000L);
        Expect.equal(edge.call(rainList().cursor("0")).ids(), asList("r"));
        Expect.equal(edge.call(groupInfo("none")), null);
        Expect.that(!Expect.failure("NORAIN", () -> edge.call(rainGrab("x", "1"))).mayHaveApplied(),
                "a rejection is certain");
    }

    private static void money(Downpour edge) throws InterruptedException {
        edge.call(walletTransfer("external:bank", "user:ann", 5000));
        edge.call(stockCreate("tea", 5).price(1000));
        String order = edge.call(stockReserve("tea", "ann", 1)).order();
        edge.call(orderPrice(order, "merchant:1").shipping(200).fee("platform:fees", 500));
        Expect.eventually("the credit", () -> edge.call(walletInfo("user:ann")).balance() == 5000);
        edge.call(orderCharge(order));
        Refund refund = edge.call(refundCreate(order).fen(300));
        OrderDetails details = edge.call(orderDetails(order));
        Expect.that(details.priced() && details.fen() == 1200, details);
        Expect.equal(details.way(), OrderDetails.Way.WALLET);
        Expect.equal(refund.fen(), 300L);
        WalletStatementReply csv =
                edge.call(walletStatement("user:ann").format(WalletStatementCall.Format.CSV));
        Expect.that(csv.postings() == null && csv.postingsText().contains(","), csv);
    }

    private static void ownBooks(Downpour edge) {
        edge.call(stockCreate("mug", 2).price(990));
        String kept = edge.call(stockReserve("mug", "ann", 1).note("杭州市")).order();
        String dropped = edge.call(stockReserve("mug", "bob", 1)).order();
        Expect.equal(
                edge.call(stockWithdraw("mug", 1).pending(StockWithdrawCall.Pending.YES)), 0L);
        Expect.equal(edge.call(stockInfo("mug")).withdrawing(), 1L);
        edge.call(orderCancel(dropped).unpaid(OrderCancelCall.Unpaid.NO));
        edge.call(orderPay(kept, "wx-1").fen(990).charged(1590));
        Expect.equal(edge.call(orderInfo(kept)).charged(), 1590L);
    }

    private static void carts(Downpour edge) throws ReflectiveOperationException {
        edge.call(groupSet("show"));
        for (String sku : asList("skirt-s", "skirt-m")) {
            edge.call(stockCreate(sku, 1).price(900).group("show").product("skirt").require("fan"));
        }
        Expect.equal(edge.call(cartReserve("ann", "skirt-s=1").tags("-")).sku(), "skirt-s");
        String old = edge.call(cartReserve("ann", "skirt-s=1").tags("fan")).cart();
        CartReserveReply second = edge.call(cartReserve("ann", "skirt-m=1").tags("fan"));
        Expect.equal(asList(second.limit(), second.sku()), asList("PRODUCT skirt", null));
        String cart = edge.call(cartReserve("ann", "skirt-m=1").tags("fan").due("850").replaces(old))
                .cart();
        Expect.equal(edge.call(cartInfo(cart)).payable(), 850L);

        // A team's sample has none of the fields that were added later.
        String json = "{'order':'1001z00000000','state':'paid','sku':'tea','user':'42','qty':2,"
                + "'price':990,'expires':0,'payment':'p1','refunded':0,'restocked':0,'due':[]}";
        Order sample = Order.of(Reply.parse(json.replace('\'', '"')));
        Expect.equal(asList(sample.state(), sample.qty(), sample.payable()),
                asList(Order.State.PAID, 2L, null));
    }

    /** A call that waits at the node holds up no other. */
    private static void waiting(Downpour edge) throws InterruptedException {
        long token = edge.call(lockAcquire("l", "ann", 600_000)).token();
        CompletableFuture<LockAcquireReply> bob =
                edge.send(lockAcquire("l", "bob", 600_000).waitMs(30_000));
        Expect.eventually("the waiter", () -> edge.call(lockInfo("l")).waiters() == 1);
        CompletableFuture<LockInfoReply> inCallback =
                bob.thenApply(reply -> edge.call(lockInfo("l")));
        edge.send(lockRelease("l", "ann", token));
        Expect.equal(inCallback.join().owner(), "bob");
        Expect.equal(bob.join().outcome(), LockAcquireReply.Outcome.ACQUIRED);
    }

    /** Handled events are acknowledged, and the one whose handler threw comes again. */
    private static void events(Downpour edge) {
        edge.call(stockCreate("cup", 3));
        List<String> orders = IntStream.range(0, 3)
                .mapToObj(user -> edge.call(stockReserve("cup", "u" + user, 1)).order())
                        .collect(toList());
        List<String> seen = new ArrayList<>();
        Expect.thrown(ArithmeticException.class, () -> edge.consume("g", r -> r.lease(1), event -> {
            if (orders.contains(event.subject())) {
                if (seen.size() == 1) {
                    throw new ArithmeticException();
                }
                seen.add(event.subject());
            }
        }));
        edge.consume("g", event -> {
            if (orders.contains(event.subject())) {
                Expect.equal(event.data().get("sku").text(), "cup");
                seen.add(event.subject());
            }
            if (seen.containsAll(orders)) {
                Thread.currentThread().interrupt();
            }
        });
        Expect.that(Thread.interrupted(), "the interrupt stays set");
        Expect.equal(seen.stream().sorted()
                .collect(toList()), orders.stream().sorted().collect(toList()));
    }
}
