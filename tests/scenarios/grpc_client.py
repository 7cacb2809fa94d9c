# SPDX-License-Identifier: BSD-3-Clause
"""A blocking gRPC client on raw HTTP/2 frames, which can also misbehave on purpose."""
import collections
import ctypes
import socket
import ssl
import struct
import urllib.parse

from cluster import TIMEOUT_SECONDS

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, _, RST_STREAM, SETTINGS, _, PING, GOAWAY, WINDOW_UPDATE = range(9)
END_STREAM = ACK = 1
END_HEADERS = 4
DEFAULT_WINDOW = 65535


def varint(number):
    number %= 1 << 64
    groups = [number >> shift & 0x7f for shift in range(0, max(number.bit_length(), 1), 7)]
    return bytes([group | 0x80 for group in groups[:-1]] + groups[-1:])


def encode(fields):
    """Serializes {field number: int, bytes, str, a nested dictionary, or a list of these}."""
    out = b""
    for number, values in fields.items():
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                out += varint(number << 3) + varint(value)
                continue
            if not isinstance(value, bytes):
                value = encode(value) if isinstance(value, dict) else value.encode()
            out += varint(number << 3 | 2) + varint(len(value)) + value
    return out


class Message:
    """A parsed Protobuf message, addressed by field numbers."""

    def __init__(self, data):
        self.data = data
        self.position = 0
        self.fields = {}
        while self.position < len(data):
            number, kind = divmod(self.read_varint(), 8)
            assert kind in (0, 2), f"field {number} has wire type {kind}"
            value = self.read_varint()
            if kind == 2:
                self.position += value
                value = data[self.position - value:self.position]
            self.fields.setdefault(number, []).append(value)

    def read_varint(self):
        value = shift = 0
        while True:
            byte = self.data[self.position]
            self.position += 1
            value |= (byte & 0x7f) << shift
            shift += 7
            if byte < 0x80:
                return value

    def number(self, field):
        """Returns a signed integer or a flag; 0 if the field is absent."""
        return ctypes.c_int64(self.fields.get(field, [0])[-1]).value

    def bytes(self, field):
        return self.fields.get(field, [b""])[-1]

    def message(self, field):
        return Message(self.bytes(field))

    def messages(self, field):
        return [Message(data) for data in self.fields.get(field, [])]


def prefixed(message):
    """Returns a message, given as bytes or as for `encode`, with gRPC's prefix."""
    data = encode(message) if isinstance(message, dict) else message
    return struct.pack(">BI", 0, len(data)) + data


class HeaderField(ctypes.Structure):
    _fields_ = [("name", ctypes.c_void_p), ("value", ctypes.c_void_p), ("name_size", ctypes.c_size_t),
                ("value_size", ctypes.c_size_t), ("flags", ctypes.c_uint8)]


class HeaderDecoder:
    """HPACK, by the library that the nodes need anyway."""
    library = ctypes.CDLL("libnghttp2.so.14")
    FINAL, EMIT = 1, 2

    def __init__(self):
        self.inflater = ctypes.c_void_p()
        assert self.library.nghttp2_hd_inflate_new(ctypes.byref(self.inflater)) == 0

    def close(self):
        if self.inflater:
            self.library.nghttp2_hd_inflate_del(self.inflater)
        self.inflater = None

    def decode(self, block):
        headers = {}
        field, flags = HeaderField(), ctypes.c_int()
        while not flags.value & self.FINAL:
            # The field may point into `block`, which therefore outlives it.
            used = self.library.nghttp2_hd_inflate_hd2(
                self.inflater, ctypes.byref(field), ctypes.byref(flags), block,
                ctypes.c_size_t(len(block)), 1)
            assert used >= 0, "the header block is malformed"
            if flags.value & self.EMIT:
                name = ctypes.string_at(field.name, field.name_size).decode()
                headers[name] = ctypes.string_at(field.value, field.value_size).decode()
            block = block[used:]
        self.library.nghttp2_hd_inflate_end_headers(self.inflater)
        return headers


def header_block(headers):
    def literal(text):
        data = text.encode()
        return (bytes([len(data)]) if len(data) < 127 else b"\x7f" + varint(len(data) - 127)) + data
    return b"".join(b"\0" + literal(name) + literal(value) for name, value in headers.items())


class GrpcError(Exception):
    def __init__(self, code, message):
        super().__init__(code, message)
        self.code = code
        self.message = message


class Stream:
    """One call. While `stalled` is set, the server gets no credit for it."""

    def __init__(self, channel, number):
        self.channel = channel
        self.number = number
        self.window = channel.initial_window
        self.headers = {}
        self.body = bytearray()
        self.messages = collections.deque()
        self.ended = False
        self.reset = None
        self.stalled = False
        self.owed = 0

    def send(self, message, last=False):
        return self.send_bytes(prefixed(message), last)

    def send_bytes(self, data, last=False):
        """Waits for flow control. Stops early if the server ends the call."""
        channel = self.channel
        data = memoryview(data)
        while not self.ended:
            size = max(0, min(len(data), self.window, channel.window, 16384))
            if data and not size:
                channel.read_frame()
                continue
            self.window -= size
            channel.window -= size
            flags = END_STREAM if last and size == len(data) else 0
            channel.send_frame(DATA, flags, self.number, bytes(data[:size]))
            data = data[size:]
            if not data:
                break
        return self

    def half_close(self):
        return self.send_bytes(b"", last=True)

    def cancel(self):
        self.ended = True
        self.channel.send_frame(RST_STREAM, 0, self.number, struct.pack(">I", 8))

    def resume(self):
        self.stalled = False
        self.take_data(b"")

    def take_data(self, data):
        self.owed += len(data)
        if self.owed >= DEFAULT_WINDOW // 2 and not self.stalled:
            self.channel.send_frame(WINDOW_UPDATE, 0, self.number, struct.pack(">I", self.owed))
            self.owed = 0
        self.body += data
        while self.headers.get("content-type") == "application/grpc" and len(self.body) >= 5:
            end = 5 + int.from_bytes(self.body[1:5], "big")
            if len(self.body) < end:
                break
            self.messages.append(bytes(self.body[5:end]))
            del self.body[:end]

    def status(self):
        """Waits for the end, and returns the code and the message. A reset has the code None."""
        while not self.ended:
            self.channel.read_frame()
        code = self.headers.get("grpc-status")
        return code and int(code), urllib.parse.unquote(self.headers.get("grpc-message", ""))

    def receive(self):
        """Returns the next Message, or None at a successful end. Raises GrpcError."""
        while not self.messages and not self.ended:
            self.channel.read_frame()
        if self.messages:
            return Message(self.messages.popleft())
        if self.status()[0] != 0:
            raise GrpcError(*self.status())
        return None


class Channel:
    """A connection to a node's etcd port. `identity` names a certificate in certs/; None presents none."""

    def __init__(self, node, identity="admin"):
        self.socket = socket.create_connection(("127.0.0.1", node.etcd_port), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if node.cluster.tls:
            certs = node.cluster.path / "certs"
            context = ssl.create_default_context(cafile=certs / "ca.pem")
            if identity:
                context.load_cert_chain(certs / f"{identity}.pem", certs / f"{identity}.key")
            context.set_alpn_protocols(["h2"])
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")
        self.decoder = HeaderDecoder()
        self.streams = {}
        self.window = self.initial_window = DEFAULT_WINDOW
        self.settings = {}
        self.pongs = 0
        self.goaway = None  # the error code
        self.socket.sendall(PREFACE)
        self.send_frame(SETTINGS, 0, 0, b"")
        self.send_frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", (1 << 31) - 1 - DEFAULT_WINDOW))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.input.close()
        self.socket.close()
        self.decoder.close()

    def open(self, path, metadata=None, last=False):
        """Begins a call to a path such as "/etcdserverpb.Watch/Watch". `metadata` may replace any header."""
        stream = Stream(self, 2 * len(self.streams) + 1)
        self.streams[stream.number] = stream
        headers = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "localhost",
                   "content-type": "application/grpc", "te": "trailers"} | (metadata or {})
        self.send_frame(HEADERS, END_HEADERS | last * END_STREAM, stream.number, header_block(headers))
        return stream

    def call(self, path, request, metadata=None):
        """Returns the Message of a unary call, or raises GrpcError."""
        stream = self.open(path, metadata).send(request, last=True)
        response = stream.receive()
        assert response is not None and stream.receive() is None, f"{path} did not return one message"
        return response

    def ping(self):
        """Returns once the server has read everything that was sent before."""
        pongs = self.pongs
        self.send_frame(PING, 0, 0, bytes(8))
        while self.pongs == pongs:
            self.read_frame()

    def send_frame(self, kind, flags, stream, payload):
        header = len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream)
        self.socket.sendall(header + payload)

    def read_exactly(self, size):
        data = self.input.read(size)
        if len(data) < size:
            raise ConnectionResetError("the server closed the connection")
        return data

    def read_frame(self):
        """Handles one frame. Raises an OSError once the connection is closed."""
        size = int.from_bytes(self.read_exactly(3), "big")
        kind, flags, number = struct.unpack(">BBI", self.read_exactly(6))
        payload = self.read_exactly(size)
        stream = self.streams.get(number)
        if kind == HEADERS:
            stream.headers |= self.decoder.decode(payload)
        elif kind == DATA:
            stream.take_data(payload)
        elif kind == RST_STREAM:
            stream.reset = int.from_bytes(payload, "big")
        elif kind == WINDOW_UPDATE:
            (stream or self).window += int.from_bytes(payload, "big")
        elif kind == SETTINGS and not flags & ACK:
            self.apply_settings(dict(struct.iter_unpack(">HI", payload)))
        elif kind == PING and flags & ACK:
            self.pongs += 1
        elif kind == PING:
            self.send_frame(PING, ACK, 0, payload)
        elif kind == GOAWAY:
            self.goaway = int.from_bytes(payload[4:8], "big")
        if kind == RST_STREAM or kind in (HEADERS, DATA) and flags & END_STREAM:
            stream.ended = True

    def apply_settings(self, settings):
        self.settings |= settings
        window = settings.get(4, self.initial_window)
        for stream in self.streams.values():
            stream.window += window - self.initial_window
        self.initial_window = window
        self.send_frame(SETTINGS, ACK, 0, b"")
