package shop.app;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UnsupportedEncodingException;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.logging.Logger;
import shop.*;

/**
 * Takes forms by POST, and replies in plain text, in place of Spring MVC. 400 is final. After 503
 * the result is unknown, and the caller sends the same form again.
 */
final class Web {
    static final String STAFF = "staff";

    private final Login login;
    private final Map<String, Function<Form, Object>> routes = new HashMap<>();

    /** A request's fields, and its user. */
    static final class Form {
        private final Map<String, String> fields = new HashMap<>();
        String user;

        boolean has(String name) {
            return fields.containsKey(name);
        }

        String text(String name) {
            return matching(name, "(?s).{1,200}", "1 to 200 characters");
        }

        String id(String name) {
            return matching(name, "[\\w.-]{1,32}", "1 to 32 of A-Z a-z 0-9 _ . -");
        }

        long number(String name) {
            return Long.parseLong(matching(name, "[1-9]\\d{0,8}", "1 to 999999999"));
        }

        String items(String name) {
            String item = "[\\w.-]{1,32}=[1-9]\\d?";
            return matching(name, item + "(," + item + "){0,9}", "like tea-1=2,cups-1=1");
        }

        private String matching(String name, String pattern, String rule) {
            if (!fields.getOrDefault(name, "").matches(pattern)) {
                throw new Rejected(name + " must be " + rule);
            }
            return fields.get(name);
        }
    }

    Web(Login login) {
        this.login = login;
    }

    /** Anybody may call the paths under /account/, and only the staff those under /staff/. */
    void route(String path, Function<Form, Object> handler) {
        routes.put(path, handler);
    }

    void listen(int port) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        server.setExecutor(Executors.newFixedThreadPool(32));
        server.createContext("/", exchange -> {
            try {
                reply(exchange, 200, handle(exchange));
            } catch (Rejected rejected) {
                reply(exchange, 400, rejected.getMessage());
            } catch (RuntimeException error) {
                Logger.getLogger("shop").warning("a request has failed: " + error);
                reply(exchange, 503, "try again");
            }
        });
        server.start();
    }

    private Object handle(HttpExchange exchange) throws IOException {
        String path = exchange.getRequestURI().getPath();
        if (!routes.containsKey(path) || !exchange.getRequestMethod().equals("POST")) {
            throw new Rejected("no such route");
        }
        Form form = read(exchange);
        if (!path.startsWith("/account/")) {
            String[] user = login.user(exchange.getRequestHeaders().getFirst("X-Session"));
            if (path.startsWith("/staff/") && !user[1].equals(STAFF)) {
                throw new Rejected("only for staff");
            }
            form.user = user[0];
        }
        return routes.get(path).apply(form);
    }

    private static Form read(HttpExchange exchange) throws UnsupportedEncodingException {
        String body = new Scanner(exchange.getRequestBody(), "UTF-8")
                .findWithinHorizon("(?s).+", 8_192);
        Form form = new Form();
        for (String field : (body == null ? "" : body).split("&")) {
            String[] parts = field.split("=", 2);
            try {
                form.fields.put(
                        parts[0], parts.length < 2 ? "" : URLDecoder.decode(parts[1], "UTF-8"));
            } catch (IllegalArgumentException malformed) {
                throw new Rejected("the form has a wrong % escape");
            }
        }
        return form;
    }

    private static void reply(HttpExchange exchange, int status, Object text) throws IOException {
        byte[] body = (text + "\n").getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("Content-Type", "text/plain; charset=utf-8");
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }
}
