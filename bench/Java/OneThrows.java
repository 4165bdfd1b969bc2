import downpour.client.Commands;
import downpour.client.Downpour;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Pays 50 orders, of which one can never be shipped, and prints how many are within 5 s. */
public final class OneThrows {
    public static void main(String[] nodes) throws InterruptedException {
        try (Downpour edge = Downpour.builder(nodes).build()) {
            edge.call(Commands.stockCreate("tea", 50));
            for (int user = 0; user < 50; user++) {
                String order = edge.call(Commands.stockReserve("tea", "u" + user, 1)).order();
                edge.call(Commands.orderPay(order, "wx-" + user));
            }
            Set<String> shipped = ConcurrentHashMap.newKeySet();
            try (var consumer = edge.consumer("shipping").start(event -> {
                if (event.type().equals("order.paid")) {
                    if (event.data().get("user").text().equals("u2")) {
                        throw new IllegalStateException("no address");
                    }
                    shipped.add(event.subject());
                }
            })) {
                Thread.sleep(5_000);
                System.out.println(shipped.size());
            }
        }
    }
}
