package downpour.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * A real, empty node for a test, on free ports of this machine. Closing it, or the JVM's exit, ends
 * the node and deletes its data. It runs {@code DOWNPOUR_BINARY}, or {@code downpour} on the path.
 */
public final class TestNode implements AutoCloseable {
    private static final long START_SECONDS = 60;

    private final Path folder;
    private final Thread atExit = new Thread(this::stop, "downpour test node");
    private String tokenKey;
    private Process process;
    private Reply ready;

    private TestNode() throws IOException {
        folder = Files.createTempDirectory("downpour-test-");
    }

    /** Returns once the node serves. */
    public static TestNode start() {
        return start(Map.of());
    }

    /**
     * With settings by their variables' names. Those of the JVM's own environment are left out, so
     * that a test cannot reach a real store.
     *
     * @throws UncheckedIOException with the node's log, if it does not start
     */
    public static TestNode start(Map<String, String> settings) {
        TestNode node = null;
        try {
            node = new TestNode();
            node.launch(settings);
            node.awaitReady();
            return node;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while the node started", interrupted);
        } finally {
            if (node != null && node.ready == null) {
                node.close();
            }
        }
    }

    /** The address for {@link Downpour#builder}. */
    public String address() {
        return ready.get("resp").text();
    }

    /** The URL for phones. */
    public String url() {
        return "http://" + ready.get("http").text();
    }

    /** The node's key for {@link Tokens}. */
    public String tokenKey() {
        return tokenKey;
    }

    private void launch(Map<String, String> settings) throws IOException {
        String program = System.getenv().getOrDefault("DOWNPOUR_BINARY", "downpour");
        var builder = new ProcessBuilder(
                program, "node", "--data=" + folder.resolve("data"),
                "--ready-file=" + folder.resolve("ready.json"), "--http=127.0.0.1:0",
                "--resp=127.0.0.1:0", "--admin=127.0.0.1:0");
        Map<String, String> environment = builder.environment();
        environment.keySet().removeIf(name -> name.startsWith("DOWNPOUR_"));
        environment.putAll(Map.of(
                "DOWNPOUR_CORES", "1", "DOWNPOUR_SHARDS", "4",
                "DOWNPOUR_TOKEN_KEY", UUID.randomUUID().toString()));
        environment.putAll(settings);
        tokenKey = environment.get("DOWNPOUR_TOKEN_KEY");
        builder.redirectErrorStream(true).redirectOutput(folder.resolve("log").toFile());
        try {
            process = builder.start();
        } catch (IOException error) {
            throw new IOException("install downpour, or set DOWNPOUR_BINARY: " + error, error);
        }
        Runtime.getRuntime().addShutdownHook(atExit);
    }

    private void awaitReady() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
        Path file = folder.resolve("ready.json");
        while (!Files.exists(file) || !Files.readString(file).strip().endsWith("}")) {
            if (process.waitFor(10, TimeUnit.MILLISECONDS) || System.nanoTime() - deadline > 0) {
                String log = Files.readString(folder.resolve("log"));
                throw new IOException("the node did not start:\n" + log);
            }
        }
        ready = new Reply(Json.parse(Files.readString(file)));
    }

    @Override
    public void close() {
        stop();
        try {
            Runtime.getRuntime().removeShutdownHook(atExit);
        } catch (IllegalStateException exiting) {
            // The hook finds nothing left to do.
        }
    }

    private synchronized void stop() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
        if (Files.exists(folder)) {
            try (var paths = Files.walk(folder)) {
                paths.sorted(Comparator.reverseOrder()).forEach(path -> path.toFile().delete());
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }
}
