package downpour.client;

import downpour.client.Replies.Delivery;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Reads a consumer group's events, hands them over and acknowledges them. */
final class EventReader {
    /** A read goes on waiting after its client has gone, and would lease events. */
    private static final long WAIT_MS = 2_000;

    private final Downpour client;
    private final String group;
    private final Commands.EventsReadCall read;
    /** The events of the current page that the handler has not begun. */
    private final BlockingQueue<Delivery> waiting = new LinkedBlockingQueue<>();
    private final ConsumerRun run = new ConsumerRun(Thread.currentThread(), this::giveBackWaiting);

    EventReader(Downpour client, String group, Commands.EventsReadCall read) {
        this.client = client;
        this.group = group;
        this.read = read.waitMs(WAIT_MS);
    }

    void run(Consumer<Event> handler) {
        client.consumers.add(run);
        try {
            while (!run.isStopping()) {
                List<Delivery> page = run.read(WAIT_MS, () -> persist(read));
                if (page == null || !handle(page, handler)) {
                    return;
                }
            }
        } finally {
            client.consumers.remove(run);
            run.end();
        }
    }

    /** Returns false if the reader must end. */
    private boolean handle(List<Delivery> page, Consumer<Event> handler) {
        waiting.clear();
        waiting.addAll(page);
        List<String> handled = new ArrayList<>();
        try {
            while (!run.isStopping() && !Thread.currentThread().isInterrupted()) {
                Delivery delivery = waiting.poll();
                if (delivery == null) {
                    break;
                }
                handler.accept(Event.parse(delivery.json()));
                handled.add(delivery.id());
            }
        } catch (RuntimeException error) {
            acknowledgeOnce(handled);
            throw error;
        }
        if (run.isStopping()) {
            giveBackWaiting();
        }
        if (!handled.isEmpty() && persist(Commands.eventsAck(group, handled)) == null) {
            acknowledgeOnce(handled);
            return false;
        }
        return true;
    }

    /** If it fails, the events come again when their lease ends. */
    private void giveBackWaiting() {
        List<Delivery> untried = new ArrayList<>();
        if (waiting.drainTo(untried) > 0) {
            String ids = untried.stream().map(Delivery::id).collect(Collectors.joining(","));
            client.attempt(
                    Commands.eventsNack(group, ids).untried(Commands.EventsNackCall.Untried.YES));
        }
    }

    /** For a reader that ends. If it fails, the events are delivered again. */
    private void acknowledgeOnce(List<String> ids) {
        if (!ids.isEmpty()) {
            client.attempt(Commands.eventsAck(group, ids));
        }
    }

    /** Waits out outages. Returns null once the thread is interrupted or the client is closed. */
    private <T> T persist(Call<T> call) {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                return client.call(call);
            } catch (DownpourException error) {
                if (error.code().equals(DownpourException.CLOSED)
                        || error.code().equals(DownpourException.INTERRUPTED)) {
                    return null;
                }
                if (!error.isTemporary()) {
                    throw error;
                }
                pause(error.retryAfter() == null ? 0 : error.retryAfter().toMillis());
            }
        }
        return null;
    }

    private static void pause(long askedMs) {
        try {
            Thread.sleep(askedMs + ThreadLocalRandom.current().nextLong(100, 300));
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
