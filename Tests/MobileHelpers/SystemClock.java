package android.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Paths;

/** Stands in for Android's class. A JDK has no clock that counts sleep, so this adds the sleep that clocks.c reads. */
public final class SystemClock {
    private SystemClock() {}

    public static long elapsedRealtime() {
        String shifts = System.getenv("CLOCK_SHIFTS");
        try {
            String slept = shifts == null ? "0" : Files.readAllLines(Paths.get(shifts)).get(0).split(" ")[1];
            return System.nanoTime() / 1_000_000 + 1000 * Long.parseLong(slept);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
