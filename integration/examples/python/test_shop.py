import json
import os
import pathlib
import unittest
import urllib.error
import urllib.request
import uuid

SHOP = os.environ.get("SHOP_URL", "http://127.0.0.1:8080")
SIDECAR = os.environ.get("OUTRIDER_URL", "http://127.0.0.1:6189")
TOKEN = (pathlib.Path(__file__).parent / "../secrets/token").read_text().strip()


def call(method, url, body=None, **headers):
    headers = {name.replace("_", "-"): value for name, value in headers.items()} | {"Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None, headers, method=method)
    try:
        with urllib.request.urlopen(request) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def outrider(method, path, body=None):
    return call(method, SIDECAR + path, body, Authorization="Bearer " + TOKEN)


def checkout(item, card, test="none"):
    return call("POST", SHOP + "/checkout", {"item": item, "card": card}, X_Test=test)


class ShopTest(unittest.TestCase):
    def failing(self, **failure):
        """Causes a failure of the payments service for one test alone, and returns the test's id."""
        test = str(uuid.uuid4())
        status, text = outrider("POST", "/overrides", {"match": {"cluster": "payments", "headers": {"x-test": test}}} | failure)
        self.assertLess(status, 300, text)
        return test

    def test_an_order_is_paid(self):
        status, text = checkout("tea", "4242")
        self.assertEqual((status, json.loads(text)["paid"][:3]), (200, "ch_"))

    def test_a_declined_card_is_reported(self):
        self.assertEqual(checkout("tea", "4000")[0], 402)

    def test_without_payments_the_shop_says_so(self):
        self.assertEqual(checkout("tea", "4242", self.failing(respond={"status": 500}))[0], 503)

    def test_the_shop_does_not_wait_for_slow_payments(self):
        self.assertEqual(checkout("tea", "4242", self.failing(fault={"delay": "5s"}))[0], 504)

    def test_an_order_is_paid_once(self):
        outrider("DELETE", "/requests")
        checkout("cup", "4242")
        self.assertEqual(outrider("GET", "/requests?cluster=payments&path=/charges&count=1")[0], 200)

    def test_without_redis_nothing_is_charged(self):
        """A connection to Redis has no header that names its test, so these faults apply to all, until they end."""
        for fault in {"reset": True}, {"hang": True}:
            outrider("DELETE", "/requests")
            outrider("POST", "/overrides", {"match": {"cluster": "redis"}, "fault": fault})
            broken = checkout("tea", "4242")
            outrider("DELETE", "/overrides")
            self.assertEqual(broken[0], 503)
            self.assertEqual(checkout("tea", "4242")[0], 200)
            self.assertEqual(outrider("GET", "/requests?cluster=payments&count=1")[0], 200)
