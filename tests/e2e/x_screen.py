"""An X client of some lines: looks at pixels and presses keys, as a person before a screen; and what tests and benchmarks show on one."""

import hashlib
import json
import os
import random
import socket
import struct
import sys
import time

SHOWS = os.path.abspath(__file__)  # as a program: DISPLAY METHOD [NUMBER...]
KEY_A, PRESS, RELEASE, EXPOSE = 38, 2, 3, 12
WIDTH, HEIGHT, FRAMES = 640, 360, 30  # of the film, which begins again each second
TO_FILM = 430, 50  # from the square
LOOK_S = 0.005  # between two looks at the film


class Screen:
    """display: ":1", of the same user."""

    def __init__(self, display):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(f"/tmp/.X11-unix/X{display[1:]}")
        self.file = self.socket.makefile("rb")
        self.socket.sendall(struct.pack("<BxHHHHxx", 0x6c, 11, 0, 0, 0))
        good, _, _, _, words = struct.unpack("<BBHHH", self.file.read(8))
        setup = self.file.read(4 * words)
        assert good == 1, setup
        self.base, vendor, formats = struct.unpack_from("<4xI8xH3xB", setup)[0:3]
        self.root, = struct.unpack_from("<I", setup, 32 + (vendor + 3 & ~3) + 8 * formats)
        self.xtest = self.ask(struct.pack("<BxHHxx8s", 98, 4, 5, b"XTEST"))[9]
        self.looked, self.red, self.pictures = 0, 0, 0  # of the film

    def ask(self, request):
        """The answer; events that come before it are for nobody."""
        self.socket.sendall(request)
        while True:
            head = self.file.read(32)
            if head[0] == 1:
                return head + self.file.read(4 * struct.unpack_from("<I", head, 4)[0])
            assert head[0] != 0, head

    def pixel(self, x, y):
        """Blue, green, red."""
        return self.ask(struct.pack("<BBHIhhHHI", 73, 2, 5, self.root, x, y, 1, 1, 0xffffffff))[32:35]

    def digest(self, x, y, w, h):
        """SHA-256 of an area, as a canvas has it: red, green, blue, 255."""
        pixels = bytearray(self.ask(struct.pack("<BBHIhhHHI", 73, 2, 5, self.root, x, y, w, h, 0xffffffff))[32:])
        pixels[0::4], pixels[2::4], pixels[3::4] = pixels[2::4], pixels[0::4], b"\xff" * (w * h)
        return hashlib.sha256(pixels).hexdigest()

    def light(self, x, y):
        """Whether that pixel is."""
        return self.pixel(x, y)[0] > 128

    def count_pictures(self, x, y):
        """Of the film beside that square: each is redder by 8 than the one before, and a JPEG is wrong by less."""
        if time.perf_counter() - self.looked >= LOOK_S:
            self.looked, red = time.perf_counter(), self.pixel(x + TO_FILM[0], y + TO_FILM[1])[2]
            self.pictures += abs(red - self.red) > 3
            self.red = red

    def fake(self, kind, detail, x=0, y=0):
        self.socket.sendall(struct.pack("<BBHBBxxII8xhh8x", self.xtest, 2, 9, kind, detail, 0, 0, x, y))

    def key_to_pixel(self, x, y):
        """Milliseconds; None: nothing came of it."""
        was, began = self.light(x, y), time.perf_counter()
        self.fake(PRESS, KEY_A)
        while self.light(x, y) == was and time.perf_counter() - began < 1:
            time.sleep(0.0003)  # or looking takes the core of who paints
            self.count_pictures(x, y)
        took = time.perf_counter() - began
        self.fake(RELEASE, KEY_A)
        return took * 1000 if took < 1 else None

    def keys(self, x, y, count):
        """Once a client shows the square there: milliseconds for each, and the film's pictures a second meanwhile."""
        limit = time.monotonic() + 60
        while not all(self.key_to_pixel(x, y) is not None for _ in range(4)):  # the first one may be the picture that comes
            assert time.monotonic() < limit, "a client shows the square"
            for kind, detail in ((6, 0), (4, 1), (5, 1)):  # there, and a click
                self.fake(kind, detail, x, y + 60)
        self.count_pictures(x, y)
        took, began, self.pictures = [], time.perf_counter(), 0
        for _ in range(count):
            due = time.perf_counter() + random.uniform(0.1, 0.16)  # in step with nobody's pictures
            while (left := due - time.perf_counter()) > 0:
                self.count_pictures(x, y)
                time.sleep(min(left, LOOK_S))
            took.append(self.key_to_pixel(x, y) or 1000)
        self.light(x, y)  # X forgets what a client said last if that one hangs up, and the key would repeat itself
        return {"ms": took, "film": self.pictures / (time.perf_counter() - began)}

    def window(self, x, y, w, h):
        """One that gets all keys, and a way to paint there."""
        window, gc = self.base + 1, self.base + 2
        self.socket.sendall(struct.pack("<BBHIIhhHHHHIIIII", 1, 0, 11, window, self.root, x, y, w, h, 0, 1, 0, 0x0a02, 0xffffff, 1, 0x8001))
        self.socket.sendall(struct.pack("<BxHI", 8, 2, window) + struct.pack("<BxHIII", 55, 4, gc, window, 0))
        return window, gc

    def blink(self):
        """A square that changes with each key."""
        window, gc = self.window(40, 40, 300, 300)
        on = False
        while event := self.file.read(32):
            if event[0] & 127 == EXPOSE:  # it is there, so it may have the keys
                self.socket.sendall(struct.pack("<BBHII", 42, 1, 3, window, 0))
            on = on != (event[0] & 127 == PRESS)
            if event[0] & 127 in (PRESS, EXPOSE):
                self.socket.sendall(struct.pack("<BxHIII", 56, 4, gc, 4, 0xffffff if on else 0) +
                                    struct.pack("<BxHIIhhHH", 70, 5, window, gc, 100, 100, 60, 60))

    def film(self):
        """30 pictures a second, smooth and with some grain."""
        window, gc = self.window(360, 40, WIDTH, HEIGHT)
        pictures = []
        for n in range(FRAMES):
            row = b"".join(struct.pack("<I", (x + 8 * n) % 256 << 16 | (x * 3 // 4 + 99) % 256 << 8 | (255 - x // 3 + 4 * n) % 256) for x in range(WIDTH + HEIGHT))
            pictures.append([row[4 * y:4 * (y + WIDTH)] for y in range(HEIGHT)])
        due = time.monotonic()
        while True:
            for rows in pictures:
                for y in range(0, HEIGHT, 90):
                    data = b"".join(rows[y:y + 90])
                    self.socket.sendall(struct.pack("<BBHIIHHhhBBxx", 72, 2, 6 + len(data) // 4, window, gc, WIDTH, 90, 0, y, 0, 24) + data)
                due = max(due + 1 / 30, time.monotonic() - 0.1)
                time.sleep(max(0, due - time.monotonic()))


if __name__ == "__main__":
    try:
        if told := getattr(Screen(sys.argv[1]), sys.argv[2])(*map(int, sys.argv[3:])):
            print(json.dumps(told))
    except (BrokenPipeError, ConnectionResetError):
        os._exit(0)
