#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An S3 store in memory for tests, which can simulate faults.

Checks each signature with botocore, if that is installed (tests/peers). Prints
"ready PORT", then one line per request on standard error: METHOD PATH STATUS
[signature ok|signature BAD].

Faults:
  ignore-match       ignore If-Match
  ignore-none-match  ignore If-None-Match
  missing-is-match   accept If-Match if the object does not exist
  judge-early        check the conditions before the data has arrived
  two-steps          check the conditions, and write a moment later
  answer-late        with one of these two, answer by the conditions at the time of the write
  write-refused      write even if the answer is a refusal
  hide-refusal       answer a refused write with 200
  drop-meta[=TEXT]   do not store the metadata, or those whose names contain TEXT
  cut-token          store only the first 15 digits of the token
  no-etag            do not send an ETag
  same-etag          give all objects one ETag
  other-etag         answer a write with another ETag than that of the object
  not-implemented    answer requests with conditions with 501
  no-bucket          answer writes with "no such bucket"
  object-lock        refuse a PUT without Content-MD5, as AWS does with a default retention
  empty-pages        put an empty page before each page of a listing
  same-page          ignore the continuation token of a listing
  no-next-page       send no continuation token with a truncated listing
  cut-get            answer GET with half of the data, then close the connection
Faults of the Nth PUT (counted from 1, or "all"), as fail-put=N:HOW[,N:HOW...]:
  drop-after   write, then close the connection without an answer
  drop-before  close the connection without writing
  500-after    write, then answer with 500
  500          answer with 500 without writing
  503          the same with 503
  slow-down    the same with 503 and Retry-After: 2
  409          the same with 409
  400          the same with 400 and the code InvalidRequest
  timeout      the same with 400 and the code RequestTimeout
  stall        never read the data
  hold         create the file "held", and write once the file "go" exists
  hold-HOW     wait in the same way, and then do HOW
Other options:
  clock=SECONDS the clock of the store is that far ahead
  host=NAME     a proxy changes the Host header to NAME
  redirect=URL  answer every request with 307 to URL
  deny=TEXT     answer requests whose path contains TEXT with 403
  delay=MS      wait before every answer
  tls=FILE      use TLS, with the certificate and key in FILE
"""
import base64
import hashlib
import http.server
import os
import socketserver
import ssl
import sys
import threading
import time
from calendar import timegm
from email.utils import formatdate
from urllib.parse import parse_qsl
from xml.sax.saxutils import escape

try:
    from botocore.auth import S3SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials
except ImportError:
    AWSRequest = None

KEYS = {"stubkey": "stubsecret"}
options = dict(
    (word.split("=", 1) + [""])[:2] for word in sys.argv[1:]
)
objects = {}
lock = threading.Lock()
puts = 0


class Signer(S3SigV4Auth if AWSRequest else object):
    """The signer of botocore, with the time and payload hash of the request."""

    def payload(self, request):
        return request.headers["X-Amz-Content-SHA256"]


def signature_is_right(handler):
    """Returns None if botocore is not installed."""
    given = handler.headers.get("authorization", "")
    if not AWSRequest:
        return None
    try:
        parts = dict(
            p.strip().split("=", 1) for p in given.split(" ", 1)[1].split(",")
        )
        key, date, region, service, _ = parts["Credential"].split("/")
        secret = KEYS[key]
    except (IndexError, KeyError, ValueError):
        return False
    scheme = "https" if "tls" in options else "http"
    request = AWSRequest(
        method=handler.command,
        url=f"{scheme}://{handler.headers['host']}{handler.path}",
    )
    signed = parts["SignedHeaders"].split(";")
    # Headers that change the effect of the request must be signed.
    for name in handler.headers:
        low = name.lower()
        if low not in signed and (low.startswith(("x-amz", "if-", "content-type"))
                                  or low in ("cache-control", "host")):
            return False
    for name in signed:
        if name != "host":
            request.headers[name] = handler.headers[name]
    request.context["timestamp"] = handler.headers["x-amz-date"]
    signer = Signer(
        Credentials(key, secret, handler.headers.get("x-amz-security-token")),
        service, region)
    names = signer.headers_to_sign(request)
    canonical = signer.canonical_request(request)
    if sorted(k.lower() for k in names.keys()) != signed:
        return False
    to_sign = signer.string_to_sign(request, canonical)
    return signer.signature(to_sign, request) == parts["Signature"]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server_version = "stub"

    def log_message(self, *_):
        pass

    def note(self, status, verdict):
        word = {None: "", True: " signature ok", False: " signature BAD"}[verdict]
        print(f"{self.command} {self.path} {status}{word}", file=sys.stderr,
              flush=True)

    def answer(self, status, headers=(), body=b"", code=None):
        verdict = self.verdict
        self.note(status, verdict)
        if code:
            body = (f"<?xml version='1.0'?><Error><Code>{code}</Code>"
                    f"<Message>so it is</Message></Error>").encode()
        if "delay" in options:
            time.sleep(int(options["delay"]) / 1000)
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value)
        if self.command == "HEAD":
            if not any(n == "Content-Length" for n, _ in headers):
                self.send_header("Content-Length", "0")
        else:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def hang_up(self, word):
        self.note(word, self.verdict)
        self.close_connection = True
        self.connection.close()

    def is_skewed(self):
        """Is the date of the request more than 15 minutes off, as for AWS?"""
        now = time.time() + int(options.get("clock", 0))
        date = self.headers.get("x-amz-date", "")
        return abs(now - timegm(time.strptime(date, "%Y%m%dT%H%M%SZ"))) > 900

    def begin(self):
        """Returns False if the request has already been answered."""
        if "host" in options:
            self.headers.replace_header("Host", options["host"])
        self.verdict = signature_is_right(self)
        if "redirect" in options:
            self.answer(307, [("Location", options["redirect"] + self.path)])
        elif self.verdict is False:
            self.answer(403, code="SignatureDoesNotMatch")
        elif "deny" in options and options["deny"] in self.path:
            self.answer(403, code="AccessDenied")
        elif self.is_skewed():
            self.answer(403, code="RequestTimeTooSkewed")
        else:
            return True
        return False

    def name(self):
        """The bucket and key, for path style and for virtual hosts of localhost."""
        host = self.headers["host"].split(":")[0]
        if host.endswith(".localhost"):
            return "/" + host[: -len(".localhost")] + self.path
        return self.path

    def condition(self):
        """Returns None if the conditions hold, or else an HTTP status."""
        found = objects.get(self.name())
        match = self.headers.get("if-match")
        none = self.headers.get("if-none-match")
        if (match or none) and "not-implemented" in options:
            return 501
        if match and "ignore-match" not in options:
            if not found:
                if "missing-is-match" not in options:
                    return 404
            elif found["etag"] != match:
                return 412
        if none and found and "ignore-none-match" not in options:
            return 412
        return None

    def object_headers(self, found):
        headers = [("Last-Modified", formatdate(found["time"], usegmt=True))]
        if "no-etag" not in options:
            headers.append(("ETag", found["etag"]))
        return headers + found["headers"]

    def do_HEAD(self):
        if not self.begin():
            return
        found = objects.get(self.name())
        if not found:
            self.answer(404)
            return
        self.answer(200, self.object_headers(found)
                    + [("Content-Length", str(len(found["body"])))])

    def list(self):
        """Lists the bucket, with only two keys per page so that clients have to page."""
        bucket, query = self.name().split("?")
        bucket, query = bucket.rstrip("/") + "/", dict(parse_qsl(query))
        keys = [name[len(bucket):] for name in sorted(objects)
                if name.startswith(bucket + query.get("prefix", ""))]
        # A token has the number of its page, and characters that XML and URLs must escape.
        mark = "+/= &<'\""
        token = "0" if "same-page" in options else query.get("continuation-token", "0")
        number = int(token.removesuffix(mark))
        pages = [keys[at:at + 2] for at in range(0, len(keys), 2)] or [[]]
        if "empty-pages" in options:
            pages = [page for full in pages for page in ([], full)]
        has_more = number + 1 < len(pages)
        page = f"<ListBucketResult><IsTruncated>{str(has_more).lower()}</IsTruncated>"
        if has_more and "no-next-page" not in options:
            token = escape(f"{number + 1}{mark}", {"'": "&#39;", '"': "&quot;"})
            page += f"<NextContinuationToken>{token}</NextContinuationToken>"
        page += "".join(f"<Key>{key}</Key>" for key in pages[number]) + "</ListBucketResult>"
        self.answer(200, body=page.encode())

    def do_GET(self):
        if not self.begin():
            return
        if "list-type=2" in self.path:
            self.list()
            return
        found = objects.get(self.name())
        refused = self.condition()
        if not found:
            self.answer(404, code="NoSuchKey")
        elif refused:
            self.answer(refused, code="PreconditionFailed")
        elif "cut-get" in options:
            self.send_response(200)
            self.send_header("ETag", found["etag"])
            self.send_header("Content-Length", str(len(found["body"])))
            self.end_headers()
            self.wfile.write(found["body"][: len(found["body"]) // 2])
            self.hang_up("cut")
        else:
            self.answer(200, self.object_headers(found), found["body"])

    def do_DELETE(self):
        if self.begin():
            objects.pop(self.name(), None)
            self.answer(204)

    def do_POST(self):
        self.verdict = None
        self.answer(400, code="NoMultipartHere")

    def accident(self):
        global puts
        with lock:
            puts += 1
            number = puts
        for fault in options.get("fail-put", "").split(","):
            which, _, how = fault.partition(":")
            if which in (str(number), "all"):
                return how
        return ""

    def keep(self, body):
        headers = [
            (n, v[:15] if "cut-token" in options and n.lower().endswith("lock-token") else v)
            for n, v in self.headers.items()
            if n.lower().startswith(("x-amz-meta-", "cache-control", "content-type"))
            and not ("drop-meta" in options and options["drop-meta"] in n.lower())
        ]
        etag = '"' + hashlib.md5(b"" if "same-etag" in options else body).hexdigest() + '"'
        objects[self.name()] = {"body": body, "etag": etag, "headers": headers,
                                "time": time.time()}
        return etag

    def do_PUT(self):
        if not self.begin():
            return
        if "?" in self.path:
            self.answer(400, code="NoMultipartHere")
            return
        if "no-bucket" in options:
            self.rfile.read(int(self.headers["content-length"]))
            self.answer(404, code="NoSuchBucket")
            return
        how = self.accident()
        refused = self.condition() if "judge-early" in options else None
        if how == "stall":
            self.note("stalled", self.verdict)
            time.sleep(600)
        body = self.rfile.read(int(self.headers["content-length"]))
        if len(body) != int(self.headers["content-length"]):
            self.hang_up("short")
            return
        if hashlib.sha256(body).hexdigest() != self.headers["x-amz-content-sha256"]:
            self.answer(400, code="XAmzContentSHA256Mismatch")
            return
        md5 = self.headers.get("content-md5")
        if md5 and md5 != base64.b64encode(hashlib.md5(body).digest()).decode():
            self.answer(400, code="BadDigest")
            return
        if not md5 and "object-lock" in options:
            how = "400"
        if how.startswith("hold"):
            how = how[len("hold-"):]
            open("held", "w").close()
            while not os.path.exists("go"):
                time.sleep(0.02)
        if how == "drop-before":
            self.hang_up("dropped")
        elif how in ("400", "timeout"):
            self.answer(400, code="InvalidRequest" if how == "400" else "RequestTimeout")
        elif how == "slow-down":
            self.answer(503, [("Retry-After", "2")], code="SlowDown")
        elif how in ("500", "503", "409"):
            self.answer(int(how), code="InternalError")
        else:
            self.write(body, how, refused)

    def write(self, body, how, refused):
        if "two-steps" in options:
            refused = self.condition()
            time.sleep(0.5)
        with lock:
            refused_now = self.condition()
            if "two-steps" not in options and "judge-early" not in options:
                refused = refused_now
            etag = '"unwritten"' if refused and "write-refused" not in options else self.keep(body)
        if "answer-late" in options:
            refused = refused_now
        if "other-etag" in options:
            etag = '"other"'
        if how == "drop-after":
            self.hang_up("dropped")
        elif how == "500-after":
            self.answer(500, code="InternalError")
        elif refused and "hide-refusal" not in options:
            self.answer(refused, code={404: "NoSuchKey", 501: "NotImplemented"}
                        .get(refused, "PreconditionFailed"))
        else:
            self.answer(200, [] if "no-etag" in options else [("ETag", etag)])


class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def handle_error(self, request, address):
        pass


server = Server(("127.0.0.1", 0), Handler)
if "tls" in options:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(options["tls"])
    server.socket = context.wrap_socket(server.socket, server_side=True)
print("ready", server.server_address[1], flush=True)
server.serve_forever()
