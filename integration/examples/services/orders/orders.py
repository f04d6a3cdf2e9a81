"""Orders passes each request on to stock, and adds its own name and version to the response."""

import os
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import Request, urlopen


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle_request(self) -> None:
        sys.stdout.write(f"{self.command} {self.path}\n")
        sys.stdout.flush()
        status, lines = self.call_stock(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        body = f"orders {socket.gethostname()} version {os.environ['VERSION']}\n".encode() + lines
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = handle_request

    def call_stock(self, body: bytes) -> tuple[int, bytes]:
        headers = {"X-Request-Id": self.headers.get("X-Request-Id", "")}
        try:
            with urlopen(Request(os.environ["STOCK_URL"] + self.path, body or None, headers, method=self.command)) as response:
                return 200, response.read()
        except HTTPError as error:
            return 502, error.read()
        except OSError as error:
            return 502, f"{error}\n".encode()


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server(("", int(os.environ.get("PORT", 8000))), Handler).serve_forever()
