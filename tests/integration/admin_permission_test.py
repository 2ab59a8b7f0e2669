#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""No call of the Admin service outlives its token or its permission."""
import os
import queue
import signal
import unittest

import grpc

from listener_contract_test import ALL, OPERATOR, ListenerCase, Refused
from processes import PATIENCE, eventually
from python_grpc_smoke import admin_pb2, admin_pb2_grpc

# More than the connection's buffers hold.
BACKUP_MEGABYTES = 40


class AdminPermission(ListenerCase):
    issued = {"publish": ALL, "read": ALL, "operate": ALL, "administer": ALL}
    replay = "disk"

    def channel(self):
        channel = grpc.insecure_channel(f"127.0.0.1:{self.ports['grpc']}", options=[
            ("grpc.use_local_subchannel_pool", 1), ("grpc.http2.bdp_probe", 0)])
        self.addCleanup(channel.close)
        return channel

    @staticmethod
    def metadata(login):
        return [("authorization", f"Bearer {login.token}")]

    def begin_backup(self, login):
        pieces = admin_pb2_grpc.AdminStub(self.channel()).Backup(
            admin_pb2.BackupRequest(), metadata=self.metadata(login), timeout=PATIENCE)
        try:
            next(pieces)
        except grpc.RpcError as error:
            raise Refused(error.details()) from error
        return pieces

    def fill(self):
        for _ in range(BACKUP_MEGABYTES):
            self.announce("log.a&ack=stored", os.urandom(1 << 20))

    def assert_ended(self, pieces, why):
        def another_begins():
            try:
                return self.begin_backup(OPERATOR)
            except Refused:
                return None
        eventually("its place is free, although nobody reads it", another_begins)
        with self.assertRaises(grpc.RpcError) as raised:
            list(pieces)
        self.assertIn(why, raised.exception.details())

    def test_a_backup_ends_with_its_token(self):
        self.fill()
        self.assert_ended(self.outlive_a_token(self.begin_backup), "LOGIN_ENDED")

    def test_a_backup_ends_with_its_permission(self):
        self.fill()
        pieces = self.begin_backup(self.provider.login("ann", 3600))
        before, _, after = self.config.read_text().rpartition('administer = [">"]')
        self.config.write_text(before + after)
        self.broker.send_signal(signal.SIGHUP)
        self.assert_ended(pieces, "PERMISSION_DENIED")

    def test_a_request_that_arrives_after_the_token_has_ended_changes_nothing(self):
        self.announce("log.a&ack=stored", "kept")
        requests = queue.Queue()

        def begin(login):
            self.response(login, "GET", "/fetch?topic=log.a").read()
            delete = self.channel().stream_unary("/belfry.v1.Admin/DeleteTopic")
            return delete.future(iter(requests.get, None), metadata=self.metadata(login), timeout=PATIENCE)
        call = self.outlive_a_token(begin)
        requests.put(admin_pb2.DeleteTopicRequest(topic="log.a").SerializeToString())
        requests.put(None)
        self.assertEqual(call.code(), grpc.StatusCode.UNAUTHENTICATED)
        self.assertEqual(self.stored("log.a"), ["kept"])


if __name__ == "__main__":
    unittest.main(defaultTest="AdminPermission", verbosity=2)
