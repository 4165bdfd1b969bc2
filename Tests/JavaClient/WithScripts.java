import static downpour.client.Commands.*;
import static java.util.Arrays.asList;

import downpour.client.Call;
import downpour.client.Downpour;
import downpour.client.DownpourException;
import downpour.client.Event;
import downpour.client.Replies;
import downpour.client.Replies.Grab;
import downpour.client.Replies.Wallet;
import downpour.client.Reply;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Replies and faults that a real node does not give on demand. Each public method is a test. */
public final class WithScripts {
    private static final String GRANTED = "*4|+granted|:500|:0|:1|";
    private static final Duration SHORT = Duration.ofMillis(100);

    public static void main(String[] arguments) throws Exception {
        run(new WithScripts());
    }

    static void run(Object tests) throws Exception {
        for (Method test : tests.getClass().getDeclaredMethods()) {
            if (test.getParameterCount() == 0 && test.getModifiers() == 1) {
                test.invoke(tests);
                System.out.println(test.getName());
            }
        }
    }

    /** Patient, so that a slow machine causes no further attempt. */
    static Downpour.Builder client(String... nodes) {
        Duration patience = Duration.ofSeconds(40);
        return Downpour.builder(nodes).timeout(patience).replyTimeout(patience)
                .connectTimeout(patience);
    }

    public void aWrongArgumentIsRejectedByName() {
        Map<String, Runnable> calls = new HashMap<>();
        calls.put("RAIN.GRAB: id", () -> rainGrab("a b", "1"));
        calls.put("RAIN.GRAB: user", () -> rainGrab("r", "\ud800"));
        calls.put("RAIN.GRAB: request", () -> rainGrab("r", "1").request(""));
        calls.put("STOCK.RESERVE: user", () -> stockReserve("s", null, 1));
        calls.put("STOCK.RESERVE: qty", () -> stockReserve("s", "1", 0));
        calls.put("WALLET.TRANSFER: fen", () -> walletTransfer("user:1", "user:2", -1));
        calls.put("ROOM.PUBLISH: data", () -> roomPublish("r", "{\"a\":}"));
        calls.put("ROOM.OPEN: title", () -> roomOpen("r", "1").title(Java8.repeat("x", 70_000)));
        calls.put("EVENTS.ACK: id", () -> eventsAck("g", asList()));
        calls.put("nodes:", () -> Downpour.builder("redis://host:1").build());
        calls.forEach((start, call) -> {
            String message = Expect.thrown(IllegalArgumentException.class, call).getMessage();
            Expect.that(message.startsWith(start + " "), message);
        });
        Expect.thrown(IllegalArgumentException.class, () -> Call.raw(Call.Retry.SAFE, "multi"));
    }

    public void aNewerNodeBreaksNothing() throws Exception {
        try (ScriptedNode node = new ScriptedNode(
                        "*7|+waitlisted|:0|_|:9|_|,1.5|%1|+a|#t|",
                        "%3|+colour|~1|=7|txt:红|+balance|:7|+held|:0|");
                Downpour edge = client(node.address()).build()) {
            Grab grab = edge.call(rainGrab("r", "1"));
            Expect.equal(grab.outcome(), Grab.Outcome.UNRECOGNIZED);
            Expect.equal(grab.reply().get(0).text(), "waitlisted");
            Expect.equal(grab.packet(), null);
            Wallet wallet = edge.call(walletInfo("user:1"));
            Expect.equal(wallet.balance(), 7L);
            Expect.equal(wallet.reply().get("colour").get(0).text(), "红");
        }
    }

    public void everyAttemptHasTheSameRequestId() throws Exception {
        try (ScriptedNode node = new ScriptedNode(
                        "-TRYAGAIN moving|", "-UNKNOWN lost|", ScriptedNode.HANG_UP, GRANTED);
                Downpour edge = client(node.address()).build()) {
            RainGrabCall grab = rainGrab("r", "张三");
            Expect.equal(edge.call(grab).fen(), 500L);
            Expect.equal(node.commands.size(), 4);
            Expect.equal(
                    new HashSet<>(node.commands),
                    Collections.singleton(asList("RAIN.GRAB", "r", "张三", grab.requestId())));
            Expect.that(!grab.requestId().equals(rainGrab("r", "张三").requestId()), "a new id");
        }
    }

    public void anUnsafeCallIsRepeatedOnlyIfItWasNotApplied() throws Exception {
        try (ScriptedNode node =
                new ScriptedNode("-TRYAGAIN no|", "-UNKNOWN lost|", ScriptedNode.HANG_UP);
                Downpour edge = client(node.address()).build()) {
            DownpourException error =
                    Expect.failure("UNKNOWN", () -> edge.call(rateTake("k", 1, 1000)));
            Expect.that(error.mayHaveApplied(), error);
            Expect.failure("connection-lost", () -> edge.call(roomPublish("r", "1").request("-")));
            Expect.equal(node.commands.size(), 3);
        }
    }

    public void aLaterRejectionKeepsTheDoubt() throws Exception {
        try (ScriptedNode node =
                new ScriptedNode("-UNKNOWN lost|", "-FULL disk|", "-FULL disk|", ":1|");
                Downpour edge = client(node.address()).build()) {
            RainGrabCall grab = rainGrab("r", "1").request("tap");
            DownpourException error = Expect.failure("FULL", () -> edge.call(grab));
            Expect.that(error.mayHaveApplied() && error.requestId().equals("tap"), error);
            Expect.that(!Expect.failure("FULL", () -> edge.call(grab)).mayHaveApplied(), "certain");
            error = Expect.failure("unexpected-reply", () -> edge.call(grab));
            Expect.that(error.mayHaveApplied(), error);
        }
    }

    public void itWaitsAsLongAsItIsTold() throws Exception {
        try (ScriptedNode node = new ScriptedNode(
                        "-TRYAGAIN overloaded; wait 300 ms|", "-THROTTLED 200|", GRANTED,
                        "-THROTTLED 900000|");
                Downpour edge = client(node.address()).build()) {
            edge.call(rainGrab("r", "1"));
            Expect.that(node.arrivals.get(1) - node.arrivals.get(0) >= 300_000_000, "too early");
            Expect.that(node.arrivals.get(2) - node.arrivals.get(1) >= 200_000_000, "too early");
            DownpourException error =
                    Expect.failure("THROTTLED", () -> edge.call(rainGrab("r", "2")));
            Expect.equal(error.retryAfter(), Duration.ofSeconds(900));
        }
    }

    public void aSilentConnectionIsReplaced() throws Exception {
        try (ScriptedNode node = new ScriptedNode(ScriptedNode.SILENCE, GRANTED, GRANTED, GRANTED);
                Downpour edge = client(node.address()).replyTimeout(SHORT.multipliedBy(5))
                        .build()) {
            Expect.equal(edge.call(rainGrab("r", "1")).fen(), 500L);
        }
    }

    public void callsEndAtTheirTimeAndAtTheLimitAndAtClose() throws Exception {
        try (ScriptedNode node = new ScriptedNode()) {
            Downpour edge = client(node.address()).maxPendingCalls(2).build();
            Expect.failure("timed-out", () -> edge.call(rainInfo("r"), SHORT));
            edge.close();
            Downpour full = client(node.address()).maxPendingCalls(1).build();
            CompletableFuture<Grab> open = full.send(rainGrab("r", "1"));
            Expect.eventually("the grab", () -> node.commands.toString().contains("GRAB"));
            Expect.failure("overloaded", () -> full.call(rainGrab("r", "2")));
            full.close(Duration.ZERO);
            Expect.that(Expect.failure("closed", open::join).mayHaveApplied(), "it was sent");
            Expect.failure("closed", () -> full.call(rainInfo("r")));
            Expect.eventually("the threads' end", () -> Thread.getAllStackTraces().keySet().stream()
                    .noneMatch(thread -> thread.getName().startsWith("downpour")));
        }
    }

    public void aCallbackThatWaitsAfterATimeoutStopsNoOtherCall() throws Exception {
        try (ScriptedNode node = new ScriptedNode();
                Downpour edge = client(node.address()).build()) {
            CompletableFuture<Void> isWaiting = new CompletableFuture<Void>();
            CompletableFuture<Void> mayEnd = new CompletableFuture<Void>();
            Thread test = Thread.currentThread();
            // The callback runs on this thread if the call has timed out before it is added.
            while (!isWaiting.isDone()) {
                CompletableFuture<Grab> done = edge.send(rainGrab("r", "1"), SHORT)
                        .whenComplete((grab, error) -> {
                    if (Thread.currentThread() != test) {
                        isWaiting.complete(null);
                        mayEnd.join();
                    }
                });
                Expect.eventually("the callback", () -> isWaiting.isDone() || done.isDone());
            }
            CompletableFuture<Grab> other = edge.send(rainGrab("r", "2"), SHORT);
            Expect.eventually("the other call's timeout", other::isDone);
            Expect.failure("timed-out", other::join);
            mayEnd.complete(null);
        }
    }

    public void aCallTimesOutWhileItWaitsForItsRetry() throws Exception {
        try (ScriptedNode node = new ScriptedNode("-TRYAGAIN moving|");
                Downpour edge = client(node.address()).maxPendingCalls(1)
                        .backoff(Duration.ofHours(1), Duration.ofHours(1)).build()) {
            Expect.failure("timed-out", () -> edge.call(rainGrab("r", "1"), SHORT.multipliedBy(5)));
            Expect.eventually("room for another call", () -> edge.send(rainInfo("r"), SHORT)
                    .handle((info, error) -> error.getMessage().startsWith("timed-out")).join());
        }
    }

    public void aBreakerOpensUntilAProbeSucceeds() throws Exception {
        try (ScriptedNode node = new ScriptedNode(GRANTED);
                Downpour edge = client(node.address()).breaker(1, SHORT).build()) {
            node.isDown = true;
            CompletableFuture<Grab> earlier = edge.send(rainGrab("r", "1"));
            Expect.eventually("the failure", () -> edge.healthyNodes().isEmpty());
            Expect.failure("circuit-open", () -> edge.call(rainGrab("r", "2")));
            node.isDown = false;
            Expect.equal(earlier.join().fen(), 500L);
        }
    }

    private static Event event(String json) {
        return Event.parse(json.replace('\'', '"'));
    }

    /** The jar for Java 8 has classes in place of the records. */
    public void repliesAreValues() {
        Grab[] grabs = new Grab[3];
        Arrays.setAll(grabs, i ->
                new Grab(Grab.Outcome.GRANTED, 500 + i / 2, 1000L, 7, null, new Reply("raw")));
        Expect.that(grabs[0].equals(grabs[1]) && !grabs[0].equals(grabs[2]), "equality");
        Expect.equal(grabs[0].hashCode(), grabs[1].hashCode());
        Expect.equal(grabs[0].toString(),
                "Grab[outcome=GRANTED, fen=500, packet=1000, at=7, prize=null, reply=raw]");
    }

    public void anEventHasItsKey() {
        Event event = event("{'id':'1-2','type':'timer.fired','subject':'t\\u4e00',\n"
                + "'new':[1e3,null,true],'data':{'scheduled':9007199254740993,'late':true}}");
        Expect.equal(event.data().get("late").flag(), true);
        Expect.equal(event.deduplicationKey(), "timer.fired/t一/9007199254740993");
        Expect.equal(event.factKey(), "/downpour/timer.fired/t一/9007199254740993");
        event = event("{'id':'1-2','source':'/downpour/1f','type':'order.paid','time':'noon'}");
        Expect.equal(event.deduplicationKey(), "1-2");
        Expect.equal(event.factKey(), "/downpour/1f/1-2/noon");
    }

    public void aCreationKeepsItsRequestId() throws Exception {
        try (ScriptedNode node = new ScriptedNode("-UNKNOWN lost|", "+OK|", "-BADARG b|");
                Downpour edge = client(node.address()).build()) {
            Call<Void> create = stockCreate("s", 1);
            edge.call(create);
            List<String> words =
                    asList("STOCK.CREATE", "s", "UNITS", "1", "REQUEST", create.requestId());
            Expect.equal(node.commands, asList(words, words));
            DownpourException error =
                    Expect.failure("BADARG", () -> edge.call(rainCreate("r", 1, 2)));
            Expect.that(error.detail().equals("b") && !error.mayHaveApplied(), error);
        }
    }
}
