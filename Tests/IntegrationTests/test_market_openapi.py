"""The market against its OpenAPI file."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from openapi_spec_validator import validate

from market import PASSWORD, User
from node import ROOT

SOURCES = ROOT / "Sources/Market"
# What a schema cannot say, such as that a text is not blank, is rejected too. So the check that
# all data that fits the schema is accepted is left out.
CHECKS = (
    "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,"
    "negative_data_rejection,unsupported_method,ignored_auth"
)


def test_the_file_is_valid_and_has_exactly_the_routes_of_the_source(market):
    specification = yaml.safe_load(market.guest.request("GET", "/openapi.yaml").body)
    validate(specification)
    described = {
        (method, path)
        for path, item in specification["paths"].items()
        for method in item
        if method != "parameters"
    }
    source = "".join(path.read_text() for path in SOURCES.rglob("*.swift"))
    assert described == set(re.findall(r'routes\.(get|post|put|delete)\(\s*"([^"]+)"', source))


def test_imports_nothing_of_the_edge_but_its_client():
    folders = ("Node", "Stores", "Domains", "Domains/*", "Log", "Base", "Base/C")
    ours = {path.name for folder in folders for path in ROOT.glob(f"Sources/{folder}/*/")}
    imported = {
        name
        for path in SOURCES.rglob("*.swift")
        for name in re.findall(r"^import (\w+)", path.read_text(), re.MULTILINE)
    }
    assert imported & ours <= {
        "DownpourClient", "WordFilter", "JSON", "ChildNodes", "MySQLClient", "CCurl", "CMariaDB",
        "COpenSSL", "Pages", "HTTPCalls", "Supervision", "Quantities", "TextFiles"}


@pytest.mark.long
def test_schemathesis_finds_nothing(marketplace):
    market = marketplace.start()
    # Small ids are the ones that it tries most, so these exist.
    for _ in range(3):
        market.publish(units=100)
    email = market.user(seller=True).email
    assert market.command("operator", email).returncode == 0
    examples = 100 if os.environ.get("DOWNPOUR_LONG") == "1" else 5

    def run(*options):
        """Signs in first, since all runs together can outlast an access token."""
        session = market.guest.post("/v1/sessions", {"email": email, "password": PASSWORD})
        user = User(market, session)
        result = subprocess.run(
            [
                Path(sys.executable).with_name("schemathesis"),
                "run",
                f"{market.url}/openapi.yaml",
                "--no-color",
                "--header",
                f"Authorization: Bearer {user.token}",
                "--checks",
                CHECKS,
                "--phases",
                "coverage,fuzzing",
                "--max-examples",
                str(examples),
                "--generation-deterministic",
                "--suppress-health-check",
                "all",
                *options,
            ],
            cwd=marketplace.directory,
            capture_output=True,
            text=True,
            timeout=1200,
        )
        assert result.returncode == 0, result.stdout[-12_000:] + result.stderr
        return user

    # These two can take the caller's role and token away, so they come last.
    last = ["/v1/accounts/{id}/roles", "/v1/me/sessions"]
    others = [word for path in last for word in ("--exclude-path", path)]
    for method in "GET", "POST", "PUT", "DELETE":
        user = run("--include-method", method, *others)
        assert "operator" in user.get("/v1/me")["roles"]
    run(*(word for path in last for word in ("--include-path", path)))
    assert market.alive() and " error " not in market.log_tail(10**6)
