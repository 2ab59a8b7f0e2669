# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy on loopback, for tests that move an address or stop a client halfway through its work."""
import math
import socket
import socketserver
import threading

from processes import PATIENCE


class TcpProxy(socketserver.ThreadingTCPServer):
    """Forwards each new connection to the port `to`. Open connections stay where they are when `to` changes.

    A connection forwards `pause_after` bytes from its client, and the rest once `resumed` is set. Use it with `with`.
    """
    daemon_threads = True

    def __init__(self, port, pause_after=math.inf):
        super().__init__(("127.0.0.1", 0), Connection)
        self.to = port
        self.pause_after = pause_after
        self.resumed = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self):
        self.resumed.set()
        self.shutdown()
        super().server_close()


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.to), PATIENCE) as upstream:
            upstream.settimeout(None)
            back = threading.Thread(target=self.copy, args=(upstream, self.request), daemon=True)
            back.start()
            self.copy(self.request, upstream, self.server.pause_after)
            back.join()

    def copy(self, source, target, until_pause=math.inf):
        try:
            while part := source.recv(min(1 << 16, until_pause)):
                target.sendall(part)
                until_pause -= len(part)
                if until_pause == 0:
                    self.server.resumed.wait()
                    until_pause = math.inf
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass  # one end is gone
