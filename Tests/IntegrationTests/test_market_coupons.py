"""The coupon of a new account, and its reminder, against a real SMTP server."""

import email
import email.policy
from email.header import decode_header, make_header
from functools import partial

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from cluster import free_ports
from market import DAY_MS, HOUR_MS
from market_shopping import (
    COUPON,
    DEPOSIT,
    REMINDERS,
    Tables,
    check_out,
    coupon_of,
    key,
    path,
    shopper,
    together,
)
from node import eventually


class Mailbox:
    """Defers its first message, and rejects one address for good."""

    def __init__(self):
        self.attempts, self.delivered = [], []

    async def handle_RCPT(self, server, session, envelope, address, options):
        if not session.authenticated:
            return "530 sign in first"
        if address == "gone@example.com":
            return "550 5.1.1 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        self.attempts.append(envelope)
        if len(self.attempts) == 1:
            return "451 try again later"
        self.delivered.append(envelope)
        return "250 OK"


@pytest.fixture
def smtp():
    """A server that the test starts, and that needs a password."""

    def check(server, session, envelope, mechanism, login):
        return AuthResult(
            success=(login.login, login.password) == (b"market", b"p@ss"), handled=False
        )

    controller = Controller(
        Mailbox(),
        hostname="127.0.0.1",
        port=free_ports(1)[0],
        authenticator=check,
        auth_require_tls=False,
    )
    yield controller
    if controller.server:
        controller.stop()


def test_a_coupon_is_used_once_in_a_race_and_expires(marketplace, request):
    copies = [marketplace.start(coupon_cap=False) for _ in range(2)]
    market, before = copies[0], copies[0].now()
    cheap, dear, *others = [
        market.publish(price=price) for price in (100_000, 900_000, *[500_000] * 4)
    ]
    ann, bob = market.user(), shopper(market, cheap)
    coupon = coupon_of(ann)
    assert (coupon["amount"], coupon["state"]) == (COUPON, "available")
    assert before <= coupon["expiresAt"] - 30 * DAY_MS <= market.now()
    assert bob.problem("POST", "/v1/checkouts", {"coupon": coupon["id"]}, key()) == (409, "coupon")

    def buy(user, car):
        user.put(f"/v1/cart/{car['id']}", {"quantity": 1})
        return user.request("POST", "/v1/checkouts", {"coupon": coupon["id"]}, key()).status

    statuses = together(
        *[partial(buy, ann.at(copies[number % 2]), car) for number, car in enumerate(others)]
    )
    assert sorted(statuses) == [201, 409, 409, 409]
    assert sum(order["discount"] for order in ann.get("/v1/orders")["items"]) == COUPON
    assert coupon_of(ann)["state"] == "reserved"

    # It goes to the largest order, and never exceeds what is left after the deposit.
    bob.put(f"/v1/cart/{dear['id']}", {"quantity": 1})
    orders = check_out(bob, coupon_of(bob)["id"])
    assert [order["discount"] for order in orders] == [0, COUPON]
    for order in orders:
        bob.post(path(order, "cancellation"))
    bob.put(f"/v1/cart/{cheap['id']}", {"quantity": 1})
    (order,) = check_out(bob, coupon_of(bob)["id"])
    assert (order["deposit"], order["discount"], order["balance"]) == (5_000, 95_000, 0)

    late = shopper(market, dear)
    market.set_clock(market.now() + 25 * DAY_MS)
    tables = Tables(request, market)
    eventually(
        lambda: (
            tables.rows(f"SELECT state FROM {REMINDERS} AND account_id = {late.id}")
            == [("skipped",)]
        )
    )
    assert any("mail was not sent" in copy.log_tail() for copy in copies)
    market.set_clock(market.now() + 5 * DAY_MS)
    assert coupon_of(late)["state"] == "expired"
    assert late.problem("POST", "/v1/checkouts", {"coupon": coupon_of(late)["id"]}, key()) == (
        409,
        "coupon",
    )


def test_one_reminder_on_day_25_survives_an_outage_of_the_mail_server(marketplace, smtp, request):
    settings = {
        "smtp_url": f"smtp://market:p%40ss@127.0.0.1:{smtp.port}",
        "mail_from": "market@example.com",
        # Unverified accounts get no notices by mail, so the server sees only the reminders.
        "verified_email": False,
    }
    market, _ = marketplace.start(**settings), marketplace.start(**settings)
    tables, start = Tables(request, market), market.now()
    car = market.publish(market.user(seller=True, verified=False), units=3)
    name = '"王小明" <eve@example.com>,\u2028Bcc: eve@example.com 🚗' + "车" * 10
    customer = partial(shopper, market, car, verified=False)
    ann, gone = customer(name=name), customer(email="gone@example.com")
    spender, waverer = customer(fen=DEPOSIT), customer()
    spender.post(path(check_out(spender, coupon_of(spender)["id"])[0], "payment"))
    (unpaid,) = check_out(waverer, coupon_of(waverer)["id"])

    def mail_of(user):
        return [
            state
            for (state,) in tables.rows(
                f"SELECT state FROM market_mail WHERE account_id = {user.id}"
            )
        ]

    market.set_clock(start + 25 * DAY_MS - HOUR_MS)
    tables.wait_for_jobs()
    assert tables.value("SELECT COUNT(*) FROM market_mail") == 0
    market.set_clock(start + 25 * DAY_MS + HOUR_MS)
    eventually(
        lambda: any(job["kind"] == "mail" for job in market.operator.get("/v1/jobs")["items"])
    )
    smtp.start()
    tables.wait_for_jobs()
    assert [mail_of(user) for user in (ann, gone, spender, waverer)] == [
        ["sent"],
        ["rejected"],
        [],
        [],
    ]
    # A coupon that comes back after day 25 is reminded of then, unless it has been already.
    waverer.post(path(unpaid, "cancellation"))
    ann.post(path(check_out(ann, coupon_of(ann)["id"])[0], "cancellation"))
    tables.wait_for_jobs()
    assert mail_of(waverer) == mail_of(ann) == ["sent"]

    (envelope,) = [one for one in smtp.handler.delivered if one.rcpt_tos == [ann.email]]
    assert envelope.content.isascii() and max(map(len, envelope.content.split(b"\r\n"))) <= 76
    message = email.message_from_bytes(envelope.content, policy=email.policy.default)
    assert message["Bcc"] is None and [one.addr_spec for one in message["To"].addresses] == [
        ann.email
    ]
    assert str(
        make_header(decode_header(email.message_from_bytes(envelope.content)["To"]))
    ).startswith(name)
    assert (
        message["Subject"] == "Your ¥2000 coupon expires soon"
        and f"Hello {name}," in message.get_content()
    )
    assert 0 <= message["Date"].datetime.timestamp() * 1000 - start - 25 * DAY_MS < 2 * HOUR_MS
    deferred = smtp.handler.attempts[0]
    assert deferred.content in [one.content for one in smtp.handler.delivered]
    assert "p%40ss" not in market.log_tail(100_000)


@pytest.mark.long
def test_the_password_is_not_sent_to_another_host_without_tls(marketplace):
    logins = []

    def record(server, session, envelope, mechanism, login):
        logins.append(login)
        return AuthResult(success=True)

    # The market counts only 127.0.0.1 and ::1 as loopback.
    server = Controller(
        Mailbox(),
        hostname="127.0.0.2",
        port=free_ports(1)[0],
        authenticator=record,
        auth_require_tls=False,
    )
    server.start()
    try:
        url = f"smtp://market:secret@127.0.0.2:{server.port}"
        market = marketplace.start(smtp_url=url, mail_from="market@example.com")
        operator = market.operator
        market.set_clock(market.now() + 26 * DAY_MS)
        (job,) = eventually(lambda: operator.get("/v1/jobs")["items"])
        assert "STARTTLS" in job["error"] and logins == server.handler.attempts == []
    finally:
        server.stop()


def test_wrong_mail_settings_stop_the_start(marketplace):
    market = marketplace.start()
    for url, sender, named in (
        ("http://u:secret@127.0.0.1", "a@example.com", "SMTP_URL"),
        ("smtp://u:secret@127.0.0.1", None, "MAIL_FROM"),
    ):
        market.settings.update(smtp_url=url, mail_from=sender)
        result = market.command("serve", "--http", "127.0.0.1:0")
        assert result.returncode == 78 and named in result.stderr and "secret" not in result.stderr
