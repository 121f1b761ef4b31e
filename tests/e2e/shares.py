"""The alerts and metrics of limits that are divided into shares."""

import contextlib
import os

import prom
from lib import LIMIT, UnixConnection, expect, wait_until

FAST_HEARTBEAT = ("--agent-heartbeat", "1s")


def share_alerts(authority):
    """The titles of the firing alerts, by the name of their limit."""
    return {alert["kind"].removeprefix("share_"): alert["title"] for alert in authority.get("/v1/alerts?status=open")["items"]
            if alert["kind"].startswith("share_")}


def expect_share_alert(authority, limit, party):
    title = wait_until(lambda: share_alerts(authority).get(limit), f"an alert about the share of {limit}")
    expect(title.startswith(f"{party} "), "the alert names the party", title)


def wait_for_no_share_alert(authority):
    wait_until(lambda: not share_alerts(authority), "the alerts about shares to be resolved")


def metric(node, name, **labels):
    with contextlib.closing(UnixConnection(os.path.join(node.dir, "rap.sock"), LIMIT)) as connection:
        connection.request("GET", "/v1/metrics")
        return prom.value(prom.parse(connection.getresponse().read().decode()), name, **labels)


def share_metric(node, name, limit):
    return metric(node, f"rap_share_{name}", limit=limit)
