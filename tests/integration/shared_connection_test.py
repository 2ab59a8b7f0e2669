#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Several clients on one connection to the broker. proxies_test.py makes the same checks behind Traefik."""
import unittest

from command_case import CommandCase
from shared_connection import SharedConnectionChecks


class SharedConnection(SharedConnectionChecks, CommandCase):
    def setUp(self):
        super().setUp()
        self.port = self.start_broker("io.threads=4", "listen.peer=")

    def test_sessions_of_all_reactors_resume_on_one_connection(self):
        self.check_sessions_resume()
        self.assertEqual(self.stage.end(self.broker), 0)

    def test_a_stream_outlives_the_cancelled_calls_of_others(self):
        self.check_cancelled_calls()


if __name__ == "__main__":
    unittest.main()
