"""A node with both stand-ins. A test file names this module in `pytest_plugins`."""

import pytest

import providers
import wallets
from room_fixtures import shared_nodes, show_logs


@pytest.fixture(scope="session")
def wechat():
    with providers.WeChatPay() as provider:
        yield provider


@pytest.fixture(scope="session")
def alipay():
    with providers.Alipay() as provider:
        yield provider


@pytest.fixture(params=["wechat", "alipay"])
def provider(request):
    return request.getfixturevalue(request.param)


@pytest.fixture(scope="module")
def _till(wechat, alipay):
    secrets = ",".join(f"{name}:{wallets.SECRET}" for name in ("acme", "other", "wx", "ali"))
    with shared_nodes() as (_, make):
        yield make("--book-order-payments", env={
            **wallets.SETTINGS, **providers.settings(wechat, alipay, demo={"format": "demo"}),
            "DOWNPOUR_PAYMENT_SECRETS": secrets}).start()


@pytest.fixture
def till(_till, request):
    show_logs(request, [_till])
    return _till
