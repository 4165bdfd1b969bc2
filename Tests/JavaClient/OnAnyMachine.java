import static downpour.client.Commands.*;
import static java.util.Collections.emptyMap;
import static java.util.Collections.singletonMap;

import downpour.client.*;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;

/** The same test against the nodes that the environment chooses. The argument names the kind. */
public final class OnAnyMachine {
    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("container")) {
            container();
        } else {
            running();
        }
    }

    private static void container() throws Exception {
        String address;
        try (TestNode node = TestNode.start()) {
            address = node.address();
            play(node);
        }
        Expect.eventually("the container's end", () -> !listens(address));
        expectFailure("shards", () -> TestNode.start(singletonMap("DOWNPOUR_SHARDS", "x")));
        expectFailure("unable to find image", () -> TestNode.startContainer("other", emptyMap()));
        // The JVM's exit has to remove this one.
        System.out.println(TestNode.start(singletonMap("DOWNPOUR_SHARDS", "4")).address());
    }

    private static void running() throws Exception {
        String address;
        try (TestNode node = TestNode.start()) {
            address = node.address();
            play(node);
        }
        TestNode bare = TestNode.running(address, null, null);
        Exception unknown = Expect.thrown(IllegalStateException.class, bare::url);
        Expect.that(unknown.getMessage().contains("DOWNPOUR_TEST_URL"), unknown);
        Expect.thrown(IllegalStateException.class,
                () -> TestNode.start(singletonMap("DOWNPOUR_SHARDS", "2")));
        Expect.thrown(IllegalArgumentException.class,
                () -> TestNode.running("redis://" + address, null, null));
        // The port is this test's own, and nothing listens on it.
        try (Socket unused = new Socket()) {
            unused.bind(new InetSocketAddress("127.0.0.1", 0));
            expectFailure("no node listens",
                    () -> TestNode.running("127.0.0.1:" + unused.getLocalPort(), null, null));
        }
    }

    /** A phone wins the only packet, and the back end sees that. */
    private static void play(TestNode node) throws IOException {
        try (Downpour edge = Downpour.builder(node.address()).discover().build()) {
            edge.call(rainCreate("lunch", 1000, 1));
            Expect.equal(statusOfGrab(node, "not a token"), 401);
            String token = new Tokens(node.tokenKey()).sign("42", Duration.ofHours(1));
            Expect.equal(statusOfGrab(node, token), 200);
            Expect.equal(edge.call(rainClaims("lunch", "42")).size(), 1);
        }
    }

    private static int statusOfGrab(TestNode node, String token) throws IOException {
        HttpURLConnection grab = (HttpURLConnection)
                URI.create(node.url() + "/v1/rains/lunch/grab").toURL().openConnection();
        grab.setRequestMethod("POST");
        grab.setRequestProperty("Authorization", "Bearer " + token);
        return grab.getResponseCode();
    }

    private static boolean listens(String address) {
        try {
            TestNode.running(address, null, null);
            return true;
        } catch (UncheckedIOException gone) {
            return false;
        }
    }

    private static void expectFailure(String words, Runnable body) {
        Exception error = Expect.thrown(UncheckedIOException.class, body);
        Expect.that(error.getMessage().toLowerCase().contains(words), error);
    }
}
