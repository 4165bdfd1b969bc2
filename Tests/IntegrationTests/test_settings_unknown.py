"""Environment variables that look like settings and are none."""

import pytest

from node import downpour


def check(directory, variables):
    return downpour("node", "--data", directory / "data", "--check-config", env=variables)


@pytest.mark.parametrize(("given", "nearest"), [
    ("TOKEN_AUDIANCE", "TOKEN_AUDIENCE"), ("STORE", "STORE_URL"), ("TLS_CERT_FILE", "TLS_CERT"),
    ("cores", "CORES"), ("ADMIN_TOKNE_FILE", "ADMIN_TOKEN_FILE")])
def test_a_misspelt_setting_is_rejected_with_its_name_and_no_value(directory, given, nearest):
    result = check(directory, {f"DOWNPOUR_{given}": "hunter2"})
    assert result.returncode == 78
    assert f"DOWNPOUR_{given} " in result.stderr and f"DOWNPOUR_{nearest}," in result.stderr
    assert "hunter2" not in result.stderr + result.stdout


@pytest.mark.parametrize(("given", "nearest"), [("HTTP_PORT", "HTTP"), ("STORE", "STORE_URL")])
def test_a_check_warns_with_the_nearest_name_and_hides_the_value(directory, given, nearest):
    result = check(directory, {f"DOWNPOUR_{given}": "hunter2", "DOWNPOUR_STORE_URL": "none"})
    assert result.returncode == 0
    assert f"warning: DOWNPOUR_{given} " in result.stderr
    assert f"DOWNPOUR_{nearest}\n" in result.stderr
    assert "hunter2" not in result.stderr + result.stdout


def test_variables_of_kubernetes_and_of_other_commands_get_no_warning(directory):
    result = check(directory, {
        "DOWNPOUR_PORT": "tcp://10.0.0.1:7600", "DOWNPOUR_BUS_PORT": "udp://10.0.0.1:7602",
        "DOWNPOUR_PORT_7600_TCP_PORT": "7600", "DOWNPOUR_N1_PORT_7600_TCP_ADDR": "10.0.0.1",
        "DOWNPOUR_SERVICE_HOST": "10.0.0.1", "DOWNPOUR_EDGE_SERVICE_PORT_HTTP": "7600",
        "DOWNPOUR_RESP_USER": "a:b", "DOWNPOUR_MARKET_EDGE": "127.0.0.1:7601"})
    assert result.returncode == 0
    assert "not a setting" not in result.stderr


def test_a_start_logs_the_warning(start_node):
    node = start_node(env={"DOWNPOUR_HTTP_PORT": "80"})
    assert node.stop() == 0
    assert "the nearest is DOWNPOUR_HTTP" in node.log()
