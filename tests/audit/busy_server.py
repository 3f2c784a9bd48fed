# SPDX-License-Identifier: Apache-2.0
"""Answers each POST as an overloaded proxy would, and prints its time in seconds.

usage: busy_server.py PORT
"""

import http.server
import sys
import time


class Busy(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        print(time.monotonic(), flush=True)
        self.send_response(503)
        self.send_header("Retry-After", "3")
        self.end_headers()


http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Busy).serve_forever()
