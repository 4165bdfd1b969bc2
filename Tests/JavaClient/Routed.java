import static downpour.client.Commands.*;
import static java.util.Arrays.asList;

import downpour.client.Downpour;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;

/**
 * For each line of its input, users of every form grab and reserve, and one order is read 30 times.
 * Argument: one node.
 */
public final class Routed {
    public static void main(String[] arguments) {
        List<String> users = new ArrayList<>(asList(
                "0", "007a", "+7", "-0", "张三", "18446744073709551615", "18446744073709551616"));
        for (int i = 1; i <= 40; i++) {
            users.addAll(asList("" + i, Java8.repeat("x", i) + "é"));
        }
        try (Downpour edge = Downpour.builder(arguments).discover()
                .discoveryInterval(Duration.ofMillis(200)).timeout(Duration.ofMinutes(1)).build()) {
            edge.call(rainCreate("r", 900_000, 30_000));
            edge.call(stockCreate("s", 30_000).regions("all"));
            edge.call(groupSet("g"));
            edge.call(stockCreate("c", 30_000).price(1).group("g"));
            String order = edge.call(stockReserve("s", "first", 1).region("here")).order();
            for (Scanner input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
                List<CompletableFuture<?>> calls = new ArrayList<>();
                for (String user : users) {
                    calls.add(edge.send(rainGrab("r", user)));
                    calls.add(edge.send(stockReserve("s", user, 1).region("here")));
                    calls.add(edge.send(cartReserve(user, "c=1")));
                }
                for (int i = 0; i < 30; i++) {
                    calls.add(edge.send(orderInfo(order)));
                }
                calls.forEach(CompletableFuture::join);
                System.out.println(calls.size() + " " + order);
            }
        }
    }
}
