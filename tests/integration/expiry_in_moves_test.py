#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""An entry that expires while its topic moves to other nodes gets its tombstone like any other."""
import unittest

from processes import eventually
from shards_case import ShardsCase, write

ENTRIES = 4000


class ExpiryInMoves(ShardsCase):
    def test_every_expired_entry_is_removed(self):
        self.begin_cluster()
        # A large log takes a while to arrive, and entries expire all the time.
        self.store("a", write("log.1", "permanent"))
        for replicas in "1", "3":
            for first in range(0, ENTRIES, 500):
                self.store("a", *(write("log.1", str(number), "v" * 2048, belfry_ttl=f"{1000 + number}ms")
                                  for number in range(first, first + 500)))
            events = self.watch("b", "log.>")
            eventually("the first entries expire",
                       lambda: self.ask("a", "get", "log.1", "0").returncode == 1)
            self.insist("a", "topic", "set", "log.1", "--replicas", replicas)
            keys, complete = set(), False
            for event in events:
                self.assertFalse(event.HasField("gap"), event)
                complete = complete or event.attached.values_sent
                for message in event.batch.messages:
                    (keys.add if message.payload else keys.discard)(message.key)
                if complete and keys == {b"permanent"}:
                    break
            events.cancel()


if __name__ == "__main__":
    unittest.main(verbosity=2)
