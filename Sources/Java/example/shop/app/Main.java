package shop.app;

import java.io.IOException;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Set;
import shop.*;
import shop.edge.Edge;
import shop.edge.Reconciliation;

/** The shop's three programs. Sources/Manual/guides/Spring.md explains them, and their settings. */
public final class Main {
    private static final String USAGE = "usage: shop.app.Main web PORT | events | reconcile 2030-01-31";

    private Main() {}

    public static void main(String[] arguments) {
        try {
            run(String.join(" ", arguments), arguments);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(70);
        }
    }

    private static void run(String command, String[] arguments) throws Exception {
        if (!command.matches("web \\d{1,5}|events|reconcile \\d{4}-\\d\\d-\\d\\d")) {
            System.err.println(USAGE);
            System.exit(64);
        }
        Database db = new Database(Settings.get("SHOP_DATABASE"));
        Deadlines deadlines = new Deadlines(db);
        Books books = new Books(db, deadlines);
        Loans loans = new Loans(db, books);
        if (arguments[0].equals("web")) {
            serve(Integer.parseInt(arguments[1]), new Login(db), books, loans,
                    new Edge(db, books, loans, deadlines));
        } else if (arguments[0].equals("events")) {
            new Edge(db, books, loans, deadlines).followEvents(new Queue(Settings.get("SHOP_QUEUE")));
        } else {
            long from = LocalDate.parse(arguments[1]).atStartOfDay(ZoneId.of("Asia/Shanghai"))
                    .toInstant().toEpochMilli();
            long to = from + Duration.ofDays(1).toMillis();
            Set<String> differences = Reconciliation.of(from, to, db, books);
            differences.addAll(Audit.of(from, to, db, loans));
            differences.forEach(System.out::println);
            System.exit(differences.isEmpty() ? 0 : 1);
        }
    }

    private static void serve(int port, Login login, Books books, Loans loans, Edge edge)
            throws IOException {
        login.register(Web.STAFF, Settings.get("SHOP_STAFF_PASSWORD"));
        Web web = new Web(login);
        web.route("/account/register", form -> {
            if (!login.register(form.id("name"), form.text("password"))) {
                throw new Rejected("the name is taken");
            }
            return "registered";
        });
        web.route("/account/login", form -> login.signIn(form.id("name"), form.text("password")));
        web.route("/wallet", form -> books.balance(form.user));
        web.route("/order", form -> books.order(order(form, "cart")).text("state"));
        web.route("/staff/top-up", form -> {
            String user = Long.toString(form.number("user"));
            books.post("top-up/" + form.id("id"), user, form.number("fen"), "top-up");
            return books.balance(user);
        });

        web.route("/grab", form -> {
            if (!books.hasFunded(form.id("rain"))) {
                throw new Rejected("no such rain");
            }
            return edge.buyers.grab(form.id("rain"), form.user, form.id("tap"));
        });
        web.route("/checkout", form -> edge.buyers.checkOut(order(form, "cart"), form.user,
                form.text("address"), form.items("items"), form.number("total"),
                form.has("replaces") ? books.order(order(form, "replaces")).text("cart") : null));
        web.route("/pay", form -> edge.payments.report(books.charge(order(form, "cart"))));
        web.route("/staff/rain", form -> edge.pools.create(loans.lend(form.id("id"), null,
                form.number("packets"), form.number("fen"), form.number("seconds"))));
        web.route("/staff/sale", form -> edge.pools.create(loans.lend(form.id("id"), form.id("sku"),
                form.number("units"), form.number("price"), form.number("seconds"))));
        web.route("/staff/sold-elsewhere", form -> {
            loans.soldElsewhere(form.id("id"), form.id("sku"), form.number("qty"))
                    .forEach(edge.pools::withdraw);
            return "booked";
        });
        web.route("/staff/close", form -> edge.pools.close(loans.find(form.id("id"))));
        web.route("/staff/restored", form -> {
            loans.openSales().forEach(edge.pools::send);
            return edge.payments.reportAgain();
        });
        web.listen(port);
    }

    /** The app names each cart, and uses that name again when it retries. */
    private static String order(Web.Form form, String field) {
        return form.user + "-" + form.id(field);
    }
}
