package downpour.client;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A test's node in a container, run by Docker's command or by one that takes its arguments. */
final class TestContainer extends TestProcess {
    private static final String LOOPBACK = "127.0.0.1";
    private static final int HTTP_PORT = 7600;
    private static final int RESP_PORT = 7601;
    private static final long COMMAND_SECONDS = 30;
    private static final int PROBE_MS = 2000;

    private final List<String> engine;
    private final String image;
    private final String name = "downpour-test-" + UUID.randomUUID();
    /** The ports of this machine that the engine has chosen; 0 until it has. */
    private volatile int httpPort;
    private int respPort;

    TestContainer(List<String> engine, String image) {
        this.engine = engine;
        this.image = Objects.requireNonNull(image, "image");
    }

    @Override
    List<String> command(Map<String, String> settings) {
        List<String> command = engine("run", "--rm", "--name", name,
                "-p", LOOPBACK + "::" + HTTP_PORT, "-p", LOOPBACK + "::" + RESP_PORT);
        // The values come from the environment, so they need no quoting, and stay out of `ps`.
        for (String variable : new TreeSet<>(settings.keySet())) {
            Collections.addAll(command, "-e", variable);
        }
        // A published port does not reach the container's loopback, and any other address needs
        // either passwords or --insecure.
        Collections.addAll(command, image, "node", "--insecure",
                "--http=0.0.0.0:" + HTTP_PORT, "--resp=0.0.0.0:" + RESP_PORT);
        return command;
    }

    @Override
    String remedy() {
        return "install " + engine.get(0) + ", or set DOWNPOUR_TEST_CONTAINER_COMMAND";
    }

    @Override
    Addresses addresses() throws IOException {
        if (httpPort == 0 || respPort == 0) {
            Path output = file("ports");
            run(output, "port", name);
            String ports = read(output);
            httpPort = published(HTTP_PORT, ports);
            respPort = published(RESP_PORT, ports);
        }
        if (httpPort == 0 || respPort == 0 || !isReady()) {
            return null;
        }
        return new Addresses(LOOPBACK + ":" + respPort, LOOPBACK + ":" + httpPort);
    }

    @Override
    void cleanUp() {
        String problem;
        try {
            Path output = file("removal");
            problem = run(output, "rm", "-f", "-v", name) == 0 ? null : read(output);
        } catch (IOException error) {
            problem = error.toString();
        }
        // Removing fails too if the container was never created.
        if (problem != null && httpPort != 0) {
            Log.WARNING.log("the container " + name + " may still be running: " + problem);
        }
    }

    private static int published(int port, String ports) {
        Matcher line = Pattern.compile("(?m)^" + port + "/tcp -> \\S+:(\\d{1,5})\\b").matcher(ports);
        return line.find() ? Integer.parseInt(line.group(1)) : 0;
    }

    /** The engine accepts connections before the node does, so only a reply counts. */
    private boolean isReady() {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(LOOPBACK, httpPort), PROBE_MS);
            socket.setSoTimeout(PROBE_MS);
            String request = "GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            InputStream reply = socket.getInputStream();
            for (char expected : "HTTP/1.1 200".toCharArray()) {
                if (reply.read() != expected) {
                    return false;
                }
            }
            return true;
        } catch (IOException starting) {
            return false;
        }
    }

    /** Returns the exit code. */
    private int run(Path output, String... arguments) throws IOException {
        Process process = new ProcessBuilder(engine(arguments)).redirectErrorStream(true)
                .redirectOutput(output.toFile()).start();
        end(process, COMMAND_SECONDS);
        return process.exitValue();
    }

    private List<String> engine(String... arguments) {
        List<String> command = new ArrayList<>(engine);
        Collections.addAll(command, arguments);
        return command;
    }
}
