"""A webhook receiver and a Kafka cluster on loopback, and what tests ask a node about its sinks."""

import base64
import ctypes
import json
import os
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

from node import downpour, eventually
from servers import program
from test_replicas import insist

PAST_MS = 1_700_000_000_000
SECRET_PATH = "/hooks/t0ps3cretpath?token=t0ps3cretquery"


def make_secret():
    return "whsec_" + base64.b64encode(os.urandom(32)).decode()


def fire(node, *names):
    """Makes one `timer.fired` event for each name, with that name as its subject."""
    with node.resp() as connection:
        for name in names:
            insist(connection, "TIMER.SET", name, "AT", PAST_MS)


def breaker(node, target):
    status = node.request("GET", "/v1/status", listener="admin").json()
    return next(one for one in status["breakers"] if one["target"] == target)


def wait_for(node, target, timeout=20, **fields):
    """Waits until the node's breaker of `target` has these fields, and returns it."""
    def matches():
        found = breaker(node, target)
        assert fields.items() <= found.items(), found
        return found
    return eventually(matches, timeout, f"{target} with {fields}")


def metric(node, name):
    text = node.request("GET", "/metrics", listener="admin").body.decode()
    return float(dict(line.rsplit(" ", 1) for line in text.splitlines())[name])


def dead_letters(*options, env=None):
    result = downpour("outbox", "list", "--json", *options, env=env)
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)["letters"]


class Receiver:
    """Records requests. `reply(event)` gives the status, or the status and headers."""

    def __init__(self, certificates=None):
        self.secret = make_secret()
        self.requests = []
        self.reply = lambda event: 204
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                event = json.loads(body)
                reply = receiver.reply(event)
                status, headers = reply if isinstance(reply, tuple) else (reply, {})
                receiver.requests.append(SimpleNamespace(
                    path=self.path, headers=dict(self.headers), body=body, event=event,
                    status=status, port=self.client_address[1]))
                text = b"" if status == 204 else f"no luck at {self.path}\n".encode()
                self.send_response(status)
                for name, value in {**headers, "Content-Length": len(text)}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *_):
                pass

        class Server(ThreadingHTTPServer):
            request_queue_size = 64

            def handle_error(self, *_):
                """Nodes are killed, and reject certificates, in the middle of requests."""

        self.server = Server(("127.0.0.1", 0), Handler)
        if certificates:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates.cert, certificates.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        scheme = "https" if certificates else "http"
        self.url = f"{scheme}://127.0.0.1:{self.server.server_port}{SECRET_PATH}"
        self.env = {"DOWNPOUR_WEBHOOKS": f"shop {self.url} {self.secret}"}
        threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def accepted(self):
        bodies = [one.event for one in self.requests if one.status == 204]
        return sorted(event["subject"] for body in bodies
                      for event in (body if isinstance(body, list) else [body]))

    def wait_for(self, subjects, timeout=20):
        eventually(lambda: set(self.accepted()) >= set(subjects), timeout, "the events")


class Kafka:
    """librdkafka's mock cluster: three brokers in this process, read with kcat."""

    TOPIC = "downpour.events"
    BROKERS = (1, 2, 3)

    def __init__(self):
        self.kcat = program("kcat")
        self.library = ctypes.CDLL("librdkafka.so.1")
        configuration = self.pointer("conf_new")
        self.library.rd_kafka_conf_set_log_cb(configuration, None)
        self.client = self.pointer(
            "new", 0, configuration, ctypes.create_string_buffer(512), ctypes.c_size_t(512))
        self.cluster = self.pointer("mock_cluster_new", self.client, len(self.BROKERS))
        self.brokers = ctypes.string_at(
            self.pointer("mock_cluster_bootstraps", self.cluster)).decode()
        assert self.library.rd_kafka_mock_topic_create(self.cluster, self.TOPIC.encode(), 4, 3) == 0
        # The mock picks leaders at random, and a broker that leads nothing is not missed.
        for partition in range(4):
            assert self.library.rd_kafka_mock_partition_set_leader(
                self.cluster, self.TOPIC.encode(), partition, self.BROKERS[partition % 3]) == 0

    def pointer(self, name, *arguments):
        function = getattr(self.library, "rd_kafka_" + name)
        function.restype = ctypes.c_void_p
        return ctypes.c_void_p(function(*arguments))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.library.rd_kafka_mock_cluster_destroy(self.cluster)
        self.library.rd_kafka_destroy(self.client)

    def set_down(self, brokers=BROKERS):
        for broker in brokers:
            assert self.library.rd_kafka_mock_broker_set_down(self.cluster, broker) == 0

    def set_up(self):
        for broker in self.BROKERS:
            assert self.library.rd_kafka_mock_broker_set_up(self.cluster, broker) == 0

    def fail_produce_requests(self, *codes):
        """The next Produce requests get these error codes of Kafka's protocol."""
        self.fail_requests(0, *codes)

    def accept_produce_requests(self):
        self.library.rd_kafka_mock_clear_request_errors(self.cluster, ctypes.c_int16(0))

    def set_topic_error(self, code):
        """What the brokers' metadata says about the topic; 0 for no error."""
        self.library.rd_kafka_mock_topic_set_error(self.cluster, self.TOPIC.encode(), code)

    def fail_requests(self, api_key, *codes):
        self.library.rd_kafka_mock_push_request_errors_array(
            self.cluster, ctypes.c_int16(api_key), ctypes.c_size_t(len(codes)),
            (ctypes.c_int * len(codes))(*codes))

    def records(self):
        """All records of the topic, in order within each partition."""
        result = subprocess.run(
            [self.kcat, "-C", "-b", self.brokers, "-t", self.TOPIC, "-o", "beginning", "-e", "-q",
             "-J", "-X", "fetch.wait.max.ms=10"],
            capture_output=True, text=True, timeout=30, check=True)
        records = [SimpleNamespace(**json.loads(line)) for line in result.stdout.splitlines()]
        for record in records:
            record.event = json.loads(record.payload)
        return records

    def wait_for(self, count, timeout=30):
        """The records, once they hold `count` different events."""
        def complete():
            records = self.records()
            found = len({record.event["id"] for record in records})
            assert found >= count, found
            return records
        return eventually(complete, timeout, f"{count} events in Kafka")
