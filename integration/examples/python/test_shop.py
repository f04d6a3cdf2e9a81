import contextlib
import os
import pathlib
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import requests

PROJECT = pathlib.Path(__file__).parent.parent


def compose(*arguments: str) -> str:
    command = os.environ.get("COMPOSE", "docker compose").split()
    return subprocess.check_output([*command, *arguments], cwd=PROJECT, text=True).strip()


class Shop:
    def __init__(self) -> None:
        self.url = "http://" + compose("port", "sidecar", "8080")
        self.sidecar = "http://" + compose("port", "sidecar", "6189")
        for _ in range(600):
            with contextlib.suppress(requests.ConnectionError):
                if requests.get(self.url).status_code < 500:
                    break
            time.sleep(0.1)

    def checkout(self, test: str, card: str) -> int:
        order = {"item": "tea", "card": card}
        return requests.post(self.url + "/checkout", json=order, headers={"x-test": test}).status_code

    def outrider(self, method: str, path: str, body: object = None) -> Any:
        """Call the admin API. Fail the test if the sidecar refuses, or if a count is wrong."""
        token = (PROJECT / "secrets/token").read_text().strip()
        response = requests.request(method, self.sidecar + path, json=body, headers={"authorization": "Bearer " + token})
        already_gone = method == "DELETE" and response.status_code == 404
        assert response.ok or already_gone, response.text
        return response.json()

    def watch(self) -> Callable[[str], Any]:
        """Return a function that asserts on the requests from now on, by the sidecar's clock."""
        since = self.outrider("GET", "/requests?since=0s")["now"]
        return lambda query: self.outrider("GET", f"/requests?since={since}&{query}")

    @contextlib.contextmanager
    def override(self, body: object) -> Iterator[None]:
        """Add an override for a block, and remove it even if that fails."""
        added = self.outrider("POST", "/overrides", body)
        try:
            yield
        finally:
            self.outrider("DELETE", f"/overrides/{added['id']}")


@pytest.fixture(scope="session")
def shop(request: pytest.FixtureRequest) -> Shop:
    request.addfinalizer(lambda: compose("down"))
    compose("up", "--detach")
    return Shop()


def test_a_declined_card_is_reported(shop: Shop) -> None:
    assert shop.checkout(uuid.uuid4().hex, "4000") == 402


def test_a_failed_payment_is_not_repeated(shop: Shop) -> None:
    test = uuid.uuid4().hex  # the shop passes it on, so the fault hits this test alone
    match = {"cluster": "payments", "headers": {"x-test": test}}
    expect = shop.watch()
    with shop.override({"match": match, "respond": {"status": 500}}):
        assert shop.checkout(test, "4242") == 503
    expect(f"cluster=payments&count=1&header.x-test={test}")


def test_without_redis_nothing_is_charged(shop: Shop) -> None:
    test = uuid.uuid4().hex
    expect = shop.watch()
    with shop.override({"match": {"cluster": "redis"}, "fault": {"reset": True}}):
        assert shop.checkout(test, "4242") == 503
    assert shop.checkout(test, "4242") == 200
    expect(f"cluster=payments&count=1&header.x-test={test}")
