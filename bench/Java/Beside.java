import downpour.client.Call;
import downpour.client.Commands;
import downpour.client.Downpour;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Prints the grabs a second of 16 threads, while their client makes 30 slow calls a second, and
 * while a second client does. Arguments: address, rain, and payments or queries.
 */
public final class Beside {
    private static final double ROUND_SECONDS = 1.5;
    private static final AtomicLong USERS = new AtomicLong();

    public static void main(String[] arguments) throws Exception {
        round(arguments, false);
        round(arguments, true);
        double shared = round(arguments, true);
        double apart = round(arguments, false) + round(arguments, false);
        shared += round(arguments, true);
        System.out.println(Math.round(shared / 2) + " " + Math.round(apart / 2));
    }

    private static double round(String[] arguments, boolean isShared) throws Exception {
        Downpour edge = Downpour.builder(arguments[0]).build();
        Downpour slow = isShared ? edge : Downpour.builder(arguments[0]).build();
        var threads = Executors.newScheduledThreadPool(17);
        try {
            threads.scheduleAtFixedRate(
                    () -> slow.send(slowCall(arguments[2])), 0, 33, TimeUnit.MILLISECONDS);
            long first = USERS.get();
            long start = System.nanoTime();
            Callable<Void> grabs = () -> {
                while (System.nanoTime() - start < ROUND_SECONDS * 1e9) {
                    edge.call(Commands.rainGrab(arguments[1], "" + USERS.incrementAndGet()));
                }
                return null;
            };
            for (var thread : threads.invokeAll(Collections.nCopies(16, grabs))) {
                thread.get();
            }
            return (USERS.get() - first) * 1e9 / (System.nanoTime() - start);
        } finally {
            threads.shutdownNow();
            edge.close(Duration.ZERO);
            slow.close(Duration.ZERO);
        }
    }

    private static Call<?> slowCall(String kind) {
        String wallet = "user:" + USERS.get();
        return kind.equals("payments")
                ? Commands.paymentCreate("wx", 100).wallet(wallet)
                : Commands.walletHistory(wallet);
    }
}
