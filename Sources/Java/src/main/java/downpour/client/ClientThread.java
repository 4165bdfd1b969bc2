package downpour.client;

import java.util.ArrayList;
import java.util.List;

/** A thread of the client. It can put off waking other threads until it has more for them. */
final class ClientThread extends Thread {
    private boolean gathers;
    private final List<Runnable> wakeUps = new ArrayList<>();

    ClientThread(String job, Runnable body) {
        super(body, "downpour " + job);
        setDaemon(true);
    }

    /** From now on the current thread puts wake-ups off, until it calls {@link #wakeOthers}. */
    static void gather() {
        ((ClientThread) Thread.currentThread()).gathers = true;
    }

    static void wake(Runnable wakeUp) {
        if (!(Thread.currentThread() instanceof ClientThread thread) || !thread.gathers) {
            wakeUp.run();
        } else if (!thread.wakeUps.contains(wakeUp)) {
            thread.wakeUps.add(wakeUp);
        }
    }

    static void wakeOthers() {
        if (Thread.currentThread() instanceof ClientThread thread) {
            thread.wakeUps.forEach(Runnable::run);
            thread.wakeUps.clear();
        }
    }
}
