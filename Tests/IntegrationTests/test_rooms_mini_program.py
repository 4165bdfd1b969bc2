"""The manual's socket adapter for mini programs, over a stand-in for `wx` in Chromium."""

import re

import pytest

import console
import rooms
from node import ROOT

browser = console.browser

MANUAL = (ROOT / "Sources/Manual.docc/Phones.md").read_text()
ADAPTER = re.search(r"class MiniSocket .*?^}$", MANUAL, re.DOTALL | re.MULTILINE)[0]

# As on a phone, a connection that fails reports an error and no close.
VISIT = """([url, token]) => {
  const wx = {
    connectSocket({ url, protocols }) {
      const socket = new WebSocket(url, protocols);
      let hasFailed = false;
      return {
        onOpen: (call) => { socket.onopen = () => call({}); },
        onMessage: (call) => { socket.onmessage = ({ data }) => call({ data }); },
        onError: (call) => { socket.onerror = () => { hasFailed = true; call({}); }; },
        onClose: (call) => { socket.onclose = ({ code }) => hasFailed || call({ code }); },
        send: ({ data }) => socket.send(data),
        close: () => socket.close(1000),
      };
    },
  };
  ADAPTER
  return new Promise((resolve) => {
    const [socket, seen] = [new MiniSocket(url), []];
    socket.onopen = () => socket.send(JSON.stringify({ id: 1, connect: { token } }));
    socket.onmessage = ({ data }) => {
      seen.push("connect" in JSON.parse(data));
      socket.close();
    };
    socket.onclose = ({ code }) => resolve([...seen, code]);
  });
}""".replace("ADAPTER", ADAPTER)


@pytest.mark.long
def test_the_adapter_connects_and_reports_each_end_as_a_close(start_node, browser):
    node = start_node(env={**rooms.SIGNED, "DOWNPOUR_CORS_ORIGINS": "*"})
    address, tab = f"127.0.0.1:{node.port('http')}", browser.new_page()
    tab.goto(f"http://{address}/healthz")
    for path, token, seen in [("v1/ws", rooms.token("ann"), [True, 1000]),
                              ("v1/ws", "not a token", [3500]), ("nowhere", "", [1006])]:
        assert tab.evaluate(VISIT, [f"ws://{address}/{path}", token]) == seen
    tab.close()
