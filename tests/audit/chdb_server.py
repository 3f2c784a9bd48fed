# SPDX-License-Identifier: Apache-2.0
"""chdb_server.py PORT FOLDER: ClickHouse's HTTP interface, as far as lockaudit uses it,
in front of the real engine."""
import http.server
import sys
import urllib.parse

from chdb import session

engine = session.Session(sys.argv[2])


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        sql = self.rfile.read(int(self.headers["Content-Length"]))
        form = "JSONEachRow" if sql.endswith(b"JSONEachRow") else "TabSeparated"
        try:
            for name, value in urllib.parse.parse_qsl(self.path.partition("?")[2]):
                if name != "wait_end_of_query":  # a setting of the HTTP server, not of the engine
                    engine.query(f"SET {name} = {value}")
            status, body = 200, engine.query(sql.decode(), form).bytes()
        except Exception as error:
            status, body = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
