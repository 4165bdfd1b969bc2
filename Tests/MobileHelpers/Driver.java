import downpour.mobile.DownpourTaps;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.json.JSONObject;

/** An app around the Android helper: `Driver URL BALANCED FOLDER`. PhoneClient/apps.mjs describes its lines. */
public final class Driver implements DownpourTaps.App {
    private final Path folder;
    private final Map<String, DownpourTaps.Reply> rpcs = new ConcurrentHashMap<>();
    private final AtomicInteger lastRpc = new AtomicInteger();

    private Driver(Path folder) { this.folder = folder; }

    private static synchronized void say(String... words) { System.out.println(String.join("\t", words)); }

    private String read(String name) throws IOException {
        return new String(Files.readAllBytes(folder.resolve(name)), StandardCharsets.UTF_8);
    }

    @Override public String token(boolean renew) throws IOException {
        if (renew) Files.copy(folder.resolve("renewed"), folder.resolve("token"), StandardCopyOption.REPLACE_EXISTING);
        return read("token");
    }

    @Override public String load() {
        try { return read("state"); } catch (IOException none) { return null; }
    }

    @Override public void save(String state) {
        try {
            Files.write(folder.resolve("next"), state.getBytes(StandardCharsets.UTF_8));
            Files.move(folder.resolve("next"), folder.resolve("state"), StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    @Override public void rpc(String method, String json, DownpourTaps.Reply reply) {
        String id = "" + lastRpc.incrementAndGet();
        rpcs.put(id, reply);
        say("rpc", id, method, json);
    }

    @Override public void reconnect(String socketUrl) { say("reconnect", socketUrl); }

    @Override public void onResult(JSONObject result) { say("result", result.toString()); }

    private static Object call(DownpourTaps taps, String[] words) throws Exception {
        switch (words[0]) {
            case "start":
                taps.start();
                return JSONObject.quote(taps.socketUrl());
            case "now": return taps.now();
            case "grab": return taps.grab(words[2], words[3].equals("true"));
            case "reserve": return taps.reserve(words[2], 1, "门口 \"3\"", false);
            case "cancel": return taps.cancel(words[2]);
            default: return taps.sendGift(words[2], words[3], 1, Long.parseLong(words[4]), null);
        }
    }

    public static void main(String[] arguments) throws IOException {
        Driver app = new Driver(Paths.get(arguments[2]));
        DownpourTaps taps = new DownpourTaps(Arrays.asList(arguments[0]), arguments[1].equals("true"), null, app);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split("\t");
            if (words[0].equals("reply")) {
                app.rpcs.remove(words[1]).done(Integer.parseInt(words[2]), words[3]);
                continue;
            }
            new Thread(() -> {
                try {
                    say("done", words[1], call(taps, words).toString());
                } catch (DownpourTaps.Failure failure) {
                    say("failed", words[1], "" + failure.code, failure.getMessage());
                } catch (Exception error) {
                    say("failed", words[1], "-1", error.toString());
                }
            }).start();
        }
        System.exit(0);
    }
}
