"""Services on loopback that fail in chosen ways. Each function returns a port."""

import http.server
import json
import socket
import socketserver
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

KEPT = []  # a socket or a server that is collected gives its port up


def closed():
    """Nothing listens on this port, and no other program can take it."""
    KEPT.append(socket.socket())
    KEPT[-1].bind(("127.0.0.1", 0))
    return KEPT[-1].getsockname()[1]


def silent():
    port = closed()
    KEPT[-1].listen()
    return port


def serve(handler):
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address[1]


def hanging_up():
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            self.request.recv(1 << 16)

    return serve(Handler)


def answering(status, message="no"):
    return sending(
        status, "application/json", json.dumps({"type": "error", "error": {"type": "error", "message": message}})
    )


def streaming(kind, message):
    """It begins an answer with status 200, and then sends an error."""
    error = json.dumps({"type": "error", "error": {"type": kind, "message": message}})
    return sending(200, "text/event-stream", f"event: error\ndata: {error}\n\n")


def sending(status, content_type, text):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            body = text.encode()
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *_):
            pass

    return serve(Handler)


def postgres(sqlstate, message):
    """It lets a client in, and answers its query with an error. Without an SQLSTATE it hangs up."""

    def packet(kind, body):
        return kind + struct.pack("!i", len(body) + 4) + body

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            self.request.recv(1 << 16)
            self.request.sendall(packet(b"R", bytes(4)) + packet(b"S", b"client_encoding\0UTF8\0") + packet(b"Z", b"I"))
            self.request.recv(1 << 16)
            if sqlstate:
                self.request.sendall(packet(b"E", f"SERROR\0C{sqlstate}\0M{message}\0\0".encode()) + packet(b"Z", b"I"))
                self.request.recv(1 << 16)

    return serve(Handler)


def redis(error):
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            while commands := self.request.recv(1 << 16):
                self.request.sendall(f"-{error}\r\n".encode() * commands.count(b"*"))

    return serve(Handler)


def grpc(code):
    import grpc

    handler = grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode[code], "no"))
    KEPT.append(grpc.server(ThreadPoolExecutor(1), [grpc.method_handlers_generic_handler("s", {"m": handler})]))
    port = KEPT[-1].add_insecure_port("127.0.0.1:0")
    KEPT[-1].start()
    return port
