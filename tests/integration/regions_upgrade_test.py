#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster in two regions gets this version, node by node, under traffic.

It needs the belfryd of the latest release in the folder BELFRY_RELEASED_BIN: `./dev test --tier upgrades` builds it."""
import unittest

from cluster_test import ClusterCase, Node
from processes import eventually
from regions_traffic import TOPICS, Traffic, has_all_replicas
from rolling_upgrade_test import RELEASED

# In the order of the upgrade, so that old and new nodes meet on both sides.
REGIONS = {"s": "syd", "a": "ams", "t": "syd", "b": "ams", "c": "ams"}
STORAGE = "abc"


def labels_of(name):
    return f"node.region={REGIONS[name]}", f"node.zone=zone-{name}"


@unittest.skipUnless(RELEASED, "BELFRY_RELEASED_BIN is not set; ./dev test --tier upgrades sets it")
class RegionsUpgrade(ClusterCase):
    def setUp(self):
        super().setUp()
        self.config = self.stage.folder / "belfry.toml"
        self.config.write_text(TOPICS)
        self.ports = {name: {key: self.stage.hold_port() for key in ("grpc", "peer", "http")} for name in REGIONS}
        self.nodes = {}

    def start_node(self, name, belfryd, *labels):
        seeds = ",".join(f"127.0.0.1:{self.ports[each]['peer']}" for each in STORAGE)
        sets = (f"node.id={name}", f"node.data_dir={self.stage.folder / name}", f"cluster.nodes={','.join(STORAGE)}",
                f"cluster.seeds={seeds}", "io.threads=1", "session.drain_window=1s", *labels,
                *(f"listen.{key}=127.0.0.1:{port}" for key, port in self.ports[name].items()))
        process, ports = self.stage.start(name, belfryd, "--config", self.config, *(f"--set={each}" for each in sets))
        self.nodes[name] = Node(process, ports, self.stage.folder / f"{name}.log")

    def await_cluster(self):
        for name, node in self.nodes.items():
            self.await_states(node, **{each: "self" if each == name else "up" for each in REGIONS})
            self.await_ready(node.server)
            eventually(f"{name} sees all replicas", lambda: has_all_replicas(self.of(node, "cluster")))

    def test_from_the_latest_release(self):
        for name in REGIONS:
            self.start_node(name, f"{RELEASED}/belfryd", *labels_of(name))
        self.await_cluster()
        for step, name in enumerate(REGIONS):
            # Only the clients of the other nodes are promised that they lose nothing.
            traffic = Traffic(self, {each: node.server for each, node in self.nodes.items() if each != name}, step)
            self.assertEqual(self.stage.end(self.nodes[name].process), 0)
            traffic.flows()
            self.start_node(name, "belfryd", *labels_of(name))
            self.await_cluster()
            traffic.finish()

        Traffic(self, {name: node.server for name, node in self.nodes.items()}, "last").finish()
        for name, node in self.nodes.items():
            rows = self.of(node, "cluster")
            self.assertEqual({row["node"]: row["region"] for row in rows}, REGIONS)
            self.assertGreater(sum(row["sending"]["compressed_bytes"] for row in rows if row["sending"]), 0, name)


if __name__ == "__main__":
    unittest.main(verbosity=2)
