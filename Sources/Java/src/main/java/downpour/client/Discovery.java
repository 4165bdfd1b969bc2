package downpour.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** Follows the cluster's serving nodes and its routes. After a failure the known ones stay. */
final class Discovery {
    /** The most nodes that are used beside the configured ones, in the region and outside it. */
    private static final int MOST_NEAR = 64;
    private static final int MOST_FAR = 2;

    private record Listed(String address, String region, boolean isServing) {
        static Listed of(Reply node) {
            Reply serving = node.get("serving");
            return new Listed(
                    node.get("resp").orNull(Reply::text), node.get("region").orNull(Reply::text),
                    serving.isNull() ? node.get("state").text().equals("alive") : serving.flag());
        }
    }

    private final Dispatcher dispatcher;
    private final Settings settings;
    private final AtomicLong routesDueAt = new AtomicLong(System.nanoTime());
    private volatile Routes routes = Routes.NONE;

    Discovery(Dispatcher dispatcher) {
        this.dispatcher = dispatcher;
        this.settings = dispatcher.settings;
    }

    void askNodes() {
        ask("NODES").thenAccept(reply -> follow(reply.list(Listed::of)));
    }

    /** The address of a job's user's or order's node, or null. Renews an old table meanwhile. */
    String home(Job<?> job) {
        String user = job.call.routedUser();
        int shard = Routes.shardOfOrder(job.call.routedOrder());
        if (user == null && shard < 0) {
            return null;
        }
        long due = routesDueAt.get();
        long next = job.startedAt + routes.lifetime() * settings.discoveryInterval().toNanos();
        if (job.startedAt - due >= 0 && routesDueAt.compareAndSet(due, next)) {
            ask("NODES").thenAcceptBoth(ask("SHARDS"), this::route);
        }
        return user == null ? routes.address(shard) : routes.address(user, job.call.region());
    }

    private void route(Reply nodes, Reply shards) {
        Map<String, String> regions = new HashMap<>();
        nodes.list(Listed::of).forEach(node -> regions.put(node.address(), node.region()));
        routes = new Routes(shards.list(shard -> shard.get("resp").orNull(Reply::text)), regions);
    }

    private CompletableFuture<Reply> ask(String command) {
        Job<Reply> job = dispatcher.ownJob(Call.Retry.READ, command);
        dispatcher.begin(Lists.of(job));
        return job.result;
    }

    private synchronized void follow(List<Listed> listed) {
        List<Listed> serving = new ArrayList<>(listed);
        serving.removeIf(one -> !one.isServing() || one.address() == null);
        // A node without a topology names its listener, which in a container is a wildcard address.
        serving.removeIf(one -> one.address().matches("(0\\.0\\.0\\.0|\\[::]):\\d+"));
        if (serving.isEmpty()) {
            return;
        }
        Set<String> known = new HashSet<>();
        dispatcher.nodes.forEach(node -> known.add(node.address));
        Collections.shuffle(serving);
        // Known nodes come first, so that connections last.
        serving.sort(Comparator.comparing(one -> !known.contains(one.address())));
        List<String> near = choose(serving, true, MOST_NEAR);
        Set<String> wanted = new HashSet<>(near);
        wanted.addAll(choose(serving, false, MOST_FAR));
        wanted.addAll(settings.nodes());
        for (String address : wanted) {
            if (!known.contains(address)) {
                Node node = new Node(dispatcher, address);
                node.awaitFirstConnection();
                dispatcher.nodes.add(node);
            }
        }
        for (Node node : dispatcher.nodes) {
            // A node that was dropped by the list before, and owes no reply, goes for good.
            boolean isIdle = node.connections.stream().allMatch(one -> one.load() == 0);
            boolean isGone = !node.isListed && !wanted.contains(node.address) && isIdle;
            node.isNear = near.contains(node.address);
            node.isListed = wanted.contains(node.address);
            if (isGone) {
                dispatcher.nodes.remove(node);
            }
            if (isGone || dispatcher.isClosed()) {
                node.close();
            }
        }
    }

    private List<String> choose(List<Listed> serving, boolean isNear, int most) {
        String region = settings.region();
        return Lists.from(serving.stream()
                .filter(one -> (region == null || region.equals(one.region())) == isNear)
                .map(Listed::address).limit(most));
    }
}
