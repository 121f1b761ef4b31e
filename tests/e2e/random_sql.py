"""Generates valid SQL with every kind of quoting and comment, according to the servers' manuals.

Each statement has a label such as s7000123, which the server's statement log shows. Each call such as ran(7000124) makes the
server log that number. Literals and comments contain text that looks like code, and long gaps precede calls, so a lexer that
takes code for a literal omits a call."""

import contextlib
import dataclasses
import itertools
import random
import string
import urllib.parse

# In Shift JIS, GBK and Big5, the second byte of some of these characters is a backslash, a backtick or a bracket.
LETTERS = {"utf-8": "é表ソ€", "latin-1": "éüß", "shift_jis": "表ソチゼ", "gbk": "誠乗乣乕", "big5": "功許亡也"}
FRAGMENTS = ("'", "'", "'", "''", '"', '"', "`", "\\", "\\", "\\\\", "\\'", '\\"', "$$", "$a$", "/*", "*/", "/*!", "-- ", "#", ";",
             "(", ")", "),(", ",", "[", "]", "?", "$1", "\n", " ", "E'", "a\\_b", "text", " VALUES (", "; SELECT ran(0); ", " call ")
# After these, a lexer expects a password.
LURES = (" PASSWORD ", " IDENTIFIED BY ", " password=", "mysql://u:", "@h/")
SECRET_PREFIX = "Zq"


@dataclasses.dataclass(frozen=True)
class Settings:
    encoding: str = "utf-8"
    backslashes: bool = False  # whether a backslash is an escape in an ordinary string
    mode: str = ""  # the other parts of MySQL's sql_mode


@dataclasses.dataclass
class Message:
    settings: Settings  # at its beginning
    text: bytes = b""
    prepared: bool = False
    pipelined: bool = False  # the next message is sent before the answer arrives
    fails: bool = False
    calls: dict = dataclasses.field(default_factory=dict)  # number -> the text that must stay visible
    secrets: list = dataclasses.field(default_factory=list)


class Generator:
    """Generates the messages of one connection.

    With an odd seed, the client is devious: it changes its settings in ways that an observer cannot follow, and uses quoting that has
    two readings. It sends no password, because a recording keeps such text. With an even seed, the client sends passwords."""

    functions = ("ran", "e", "nullx", "true1", "_binary1")

    def __init__(self, seed):
        self.seed, self.random, self.devious = seed, random.Random(seed), seed % 2 == 1
        self.numbers = itertools.count(1_000_000 + seed * 10_000)
        self.initial = self.settings = self.initial_settings()
        self.message, self.depth, self.is_idle = None, 0, True

    def pick(self, *choices):
        return self.random.choice(choices)

    def chance(self, probability):
        return self.random.random() < probability

    def one_of(self, *makers):
        return self.pick(*makers)()

    def messages(self, count):
        for _ in range(count):
            self.message = Message(self.settings, prepared=self.chance(0.3), pipelined=self.chance(0.3))
            self.fill_message()
            yield self.message
            self.is_idle = not self.message.pipelined

    def may_use_backslashes(self):
        """An unanswered message may have changed their meaning."""
        return self.devious or self.is_idle

    def repeated_inserts(self, count):
        """Returns `count` INSERTs that differ only in their constants, then one that also does something else, and then the first again."""
        head = f"INSERT /*{self.label()}*/ INTO sink VALUES "
        repeated = [Message(self.settings, f"{head}({-n}, 'it''s {n}')".encode(), pipelined=n % 100 > 0) for n in range(count)]
        other = self.message = Message(self.settings)
        self.add(lambda: head + self.one_of(
            lambda: f"(1, {self.call()})", lambda: f"(1, (SELECT {self.call()}))", lambda: f"(1, 2),({self.literal()}, -{self.call()})",
            lambda: f"(1, 2);{self.select()}", lambda: f"(1, 2), /*{self.label()}*/ (3, 4)",
            lambda: f"(1, 2);INSERT /*{self.label()}*/ INTO sink VALUES (3, 4)"))
        return [*repeated, other, repeated[0]]

    def fill_message(self):
        if not self.devious and self.is_idle and self.chance(0.15):
            self.message.pipelined = self.message.prepared = False
            self.add(self.plain_change)
            return
        makers = (self.select, self.select, self.insert, self.insert, self.modify, self.dynamic,
                  *([self.devious_change] * 3 + [self.disguised] if self.devious else [self.password_statement] * 3))
        for _ in range(1 if self.message.prepared else self.pick(1, 1, 2, 4)):
            self.add(self.pick(*makers))
            if self.ends_message():
                return

    def ends_message(self):
        return False

    def add(self, maker):
        encoding = self.wire_encoding()
        separator = self.pick(";", "; ", ";\n") if self.message.text else ""
        self.message.text += (separator + maker()).encode(encoding)

    @contextlib.contextmanager
    def nested(self):
        """For SQL that becomes the contents of a string."""
        self.depth += 1
        yield
        self.depth -= 1

    def label(self):
        return f"s{next(self.numbers)}"

    def begin(self, keyword):
        return f"{keyword} /*{self.label()}*/{self.space()}"

    def text(self):
        if self.devious:
            fragments = [*FRAGMENTS, *LURES, *self.letters() * 2]
        else:  # No quote follows a character that may end in a backslash.
            fragments = [f for f in FRAGMENTS if "\\" not in f or self.may_use_backslashes()] + [c + "__" for c in self.letters()]
        return "".join(self.random.choices(fragments, k=self.pick(1, 2, 3, 8)))

    def letters(self):
        is_multibyte = self.wire_encoding() not in ("utf-8", "latin-1")
        return "" if self.depth and is_multibyte and not self.devious else LETTERS[self.wire_encoding()]

    def foreign_name(self):
        return "x" + self.letters() * self.devious

    def long_text(self):
        """The lengths surround the threshold of an omission and the size of an event."""
        length = self.pick(self.random.randrange(960, 1060), self.random.randrange(1100, 2000), self.random.randrange(3900, 9000))
        unit = self.text() + "lorem ipsum " * 8
        return (unit * (length // len(unit) + 1))[:length] + "__" + self.text()

    def space(self):
        return self.comment() if self.chance(0.3) else self.pick(" ", " ", "\n", "\t")

    def comment_text(self):
        return self.text().replace("*", "* ").replace("/", " / ").replace("\n", " ")

    def call(self):
        number = next(self.numbers)
        call = f"{self.pick(*self.function_names())}({number})"
        self.message.calls[number] = str(number) if self.depth else call  # a string may spell the rest differently
        return call

    def distant_call(self):
        """The comment at the end closes the literal that a mistaken lexer is in."""
        closer = self.pick("'", "'", '"', "$$", "$a$", "`")
        return f"{' ' * self.pick(0, 300, 1100)}{self.call()}{' ' * self.pick(0, 1100)} -- {closer}\n"

    def literal(self):
        return self.quote(self.long_text() if self.chance(0.15) else self.text())

    def constant(self):
        if self.chance(0.5):
            return self.quote(self.text())
        return self.pick("NULL", "true", "17", "-4", "1.5e-7", "-.5E+3", "X'1f'", "b'01'", *self.other_constants)

    def columns(self):
        columns = [self.one_of(self.literal, self.literal, self.expression, self.call) + (self.alias() if self.chance(0.3) else "")
                   for _ in range(self.pick(1, 2, 4))]
        return f"{self.space()},{self.space()}".join([*columns, self.distant_call(), self.literal()])

    def select(self):
        return self.begin("SELECT") + self.columns()

    def value(self):
        return self.one_of(self.call, self.distant_call, self.literal, self.expression, lambda: f"-{self.call()}",
                           lambda: f"(SELECT {self.call()})", lambda: f"1+{self.call()}")

    def rows(self):
        pool = [self.constant() for _ in range(5)] + ["DEFAULT"]
        rows = [self.random.choices(pool, k=2) for _ in range(self.pick(1, 3, 90, 90, 400))]
        for _ in range(self.pick(0, 1, 3)):
            self.pick(rows[0], rows[-1], self.pick(*rows)).append(self.value())
        separator = self.pick(",", ", ", ",\n", f",{self.comment()}")
        return separator.join(f"({row[0]},{row[1]})" if len(row) == 2 else self.row_with(row[0], row[2:]) for row in rows)

    def row_with(self, constant, values):
        rows = [self.pick((constant, value), (value, constant)) for value in values]
        return ",".join(f"({a},{b})" for a, b in rows)

    def modify(self):
        return self.one_of(lambda: f"{self.begin('UPDATE')}one SET a = {self.literal()},{self.space()}b = {self.distant_call()}",
                           lambda: f"{self.begin('DELETE')}FROM one WHERE {self.literal()} IS NULL OR {self.distant_call()} < 0")

    def password(self):
        """Symbols separate groups of letters, so that the test also finds a part of a password."""
        symbols = " *;(`)$#&-/@:=%!?," + "'\"\\" * 2 * self.may_use_backslashes()
        groups = [SECRET_PREFIX + "".join(self.random.choices(string.ascii_letters + string.digits, k=4)) for _ in range(3)]
        self.message.secrets += groups
        ends = [self.pick(*symbols) if self.chance(0.3) else "" for _ in range(2)]
        return ends[0] + groups[0] + "".join(self.pick(*symbols) + group for group in groups[1:]) + ends[1]

    def uri_password(self):
        """RFC 3986 allows the sub-delimiters in a password, and some encoders leave them."""
        return urllib.parse.quote(self.password(), safe=self.pick("", "!*'()", "!$&'()*+,;="))

    def escape(self, text, quote="'"):
        return text.replace("\\", "\\\\").replace(quote, self.pick(quote, "\\" if self.may_use_backslashes() else quote) + quote)
