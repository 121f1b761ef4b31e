"""Random SQL for MySQL and MariaDB. See random_sql.py."""

import dataclasses
import string

from random_sql import LETTERS, Generator, Settings


class MysqlGenerator(Generator):
    """The server parses each statement of a message after it has run the previous one."""

    encodings = {"utf-8": "utf8mb4", "latin-1": "latin1", "shift_jis": "sjis", "gbk": "gbk", "big5": "big5"}
    functions = (*Generator.functions, "1ran", "0xg")
    other_constants = ("0x1f", "_binary 'a'", "DATE '2024-02-29'")
    modes = ("", "", "ANSI_QUOTES", "ANSI")
    run_comments = ("/*!", "/*!50001 ", "/*!80000 ")
    skipped_comments = ("/*!99999 ", "/*M! ", "/*M!100100 ")

    def initial_settings(self):
        return Settings(self.pick(*self.encodings) if self.chance(0.4) else "utf-8", True)

    def wire_encoding(self):
        return self.settings.encoding

    def letters(self):
        """MySQL's PREPARE converts its literal to UTF-8, and then reads it in the client's encoding."""
        return "" if self.depth and self.settings.encoding != "utf-8" else super().letters()

    def may_use_backslashes(self):
        """The server parses a prepared statement again when a table changes, with the settings of that time."""
        return super().may_use_backslashes() and (self.devious or not self.message.prepared)

    def ends_message(self):
        """Dynamic SQL may have changed the settings."""
        return not self.devious and (b"EXECUTE" in self.message.text or b"CALL" in self.message.text)

    def function_names(self):
        return *self.functions, "`ran`", "shop.ran", *(['"ran"'] * 3 if self.settings.mode else [])

    def comment(self):
        a, b = self.comment_text(), self.comment_text()
        comments = [f" /* {a}*/", f" /*/ {a}*/", f" -- {a}\n", f" --\t{a}\r{b}\n", f" #{a}\n"]
        if self.devious:
            comments += [f" {self.pick(*self.skipped_comments)}{a}*/", f" /*!99999 {a}/* {b}*/{a}*/"]
        if self.devious and self.letters() == LETTERS["latin-1"]:
            comments.append(f" --\N{NO-BREAK SPACE}{a}\n")
        return self.pick(*comments)

    def quote(self, text):
        may_use_double_quotes = not self.settings.mode and (self.devious or not set(text) & set("'\"\\\n"))
        quote = self.pick("'", "'", '"') if may_use_double_quotes else "'"
        if not self.settings.backslashes:
            return quote + text.replace(quote, quote * 2) + quote
        if self.chance(0.5) or not self.may_use_backslashes():
            return quote + self.escape(text, quote) + quote
        # As mysql_real_escape_string and PyMySQL do.
        return quote + text.translate({ord("\\"): "\\\\", ord("'"): "\\'", ord('"'): '\\"', ord("\n"): "\\n"}) + quote

    def expression(self):
        return self.one_of(lambda: self.pick("_binary", "_latin1 ") + " " + self.literal(), lambda: "N'it''s'",
                           lambda: self.literal() + self.space() + self.literal(), lambda: f"1--{self.call()}",
                           lambda: f"X'{'5c27' * self.pick(1, 400)}'", lambda: f"0x{'5c27' * self.pick(1, 400)}",
                           lambda: f"b'{'01' * self.pick(1, 800)}'", lambda: f"length({self.literal()})",
                           lambda: f"{self.pick(*self.run_comments)} {self.quote(self.text() if self.devious else self.comment_text())} */",
                           lambda: f"1 {self.pick(*self.run_comments)} + {self.call()} */")

    def alias(self):
        name = "n" + self.text() + "n" * self.pick(0, 1)
        if not self.devious and b"`" in self.letters().encode(self.settings.encoding):  # as the end of a character
            name = name.encode("ascii", "ignore").decode()
        names = ["`" + name.replace("`", "``") + "`", self.quote(name), "a$$", "password", self.foreign_name()]
        if self.settings.mode and (self.devious or "\\" not in name):
            names += ['"' + name.replace('"', '""') + '"'] * 2
        if self.settings.mode == "MSSQL" and self.devious:
            names += ["[" + name.replace("]", "]]") + "]"] * 4
        return " AS " + self.pick(*names)

    def select(self):
        hints = ("/*+ QB_NAME(`it's`) */", "/*+ ' */", "/*+ SET_VAR(sql_mode = 'NO_BACKSLASH_ESCAPES') */")
        hint = self.pick(*hints if self.devious else ["/*+ QB_NAME(q) */"]) if self.chance(0.2) else ""
        return self.begin(f"SELECT {hint}") + self.columns()

    def insert(self):
        return (f"{self.begin(self.pick('INSERT', 'REPLACE', 'insert ignore'))}INTO {self.pick('sink', '`sink` (a, b)')} "
                f"{self.pick('VALUES', 'VALUES ', 'VALUE ')}{self.rows()}")

    def quoted(self, maker):
        with self.nested():
            return self.quote(maker())

    def prepare(self, maker):
        if self.message.prepared:
            return f"{self.begin('SET')}@unused = {self.literal()}"
        return self.one_of(lambda: f"{self.begin('PREPARE')}p FROM {self.quoted(maker)}; EXECUTE p",
                           lambda: f"{self.begin('SET')}@s = {self.quoted(maker)}; PREPARE p FROM @s; EXECUTE p",
                           lambda: f"{self.begin('CALL')}run_procedure({self.quoted(lambda: self.in_procedure(maker))})")

    def in_procedure(self, maker):
        """A procedure runs with the sql_mode of its creation."""
        outside, self.settings = self.settings, Settings(self.settings.encoding, True)
        text, self.settings = maker(), outside
        return text

    def dynamic(self):
        return self.one_of(lambda: self.prepare(self.pick(self.select, self.insert)),
                           lambda: f"{self.begin('DO')}{self.literal()}, {self.distant_call()}")

    def disguised(self):
        """Code and names in the place where a mistaken lexer expects a password."""
        lure = f"/*!99999 {self.pick('PASSWORD', 'IDENTIFIED BY')} #*/\n"
        if self.message.prepared or self.chance(0.5):
            return self.begin("SELECT") + lure + self.call()
        number = next(self.numbers)
        code = self.message.calls[number] = f"SELECT ran({number})".encode().hex()
        return f"{self.begin('SET')}@s = {lure}0x{code}; PREPARE p FROM @s; EXECUTE p"

    def hash_digits(self):
        digits = "".join(self.random.choices("0123456789ABCDEF", k=40))
        self.message.secrets += [digits[:12], digits[-12:]]
        return digits

    def hexadecimal_hash(self):
        """A hash of caching_sha2_password, as SHOW CREATE USER prints it."""
        digits = "".join(self.random.choices(string.ascii_letters, k=63)).encode().hex().upper()
        self.message.secrets += [digits[:16], digits[-16:]]
        return f"0x{b'$A$005$'.hex()}{digits}"

    def vendor_password_command(self):
        return self.one_of(lambda: f"ALTER USER m IDENTIFIED WITH caching_sha2_password BY {self.quote(self.password())}",
                           lambda: f"ALTER USER m IDENTIFIED WITH 'caching_sha2_password' AS {self.hexadecimal_hash()}",
                           lambda: f"SET PASSWORD FOR 'm'@'%' = {self.quote(self.password())}")

    def password_command(self):
        return self.one_of(
            self.vendor_password_command, self.vendor_password_command,
            lambda: f"CREATE USER {self.label()} IDENTIFIED BY{self.space()}{self.quote(self.password())},"
                    f" '{self.label()}'@'%' identified by {self.quote(self.password())}",
            lambda: f"{self.begin('ALTER')}USER m IDENTIFIED BY {self.quote(self.password())} PASSWORD EXPIRE NEVER")

    def password_statement(self):
        if self.message.prepared:
            return self.password_command()
        return self.one_of(
            self.password_command, self.password_command,
            lambda: f"{self.begin('PREPARE')}p FROM {self.quoted(self.password_command)}; EXECUTE p",
            lambda: f"{self.pick(*self.run_comments)} CREATE USER {self.label()} IDENTIFIED BY {self.quote(self.password())} */",
            lambda: f"ALTER SERVER remote OPTIONS (USER 'u', PASSWORD {self.quote(self.password())})",
            lambda: f"CREATE TEMPORARY TABLE {self.label()} (a INT) ENGINE=MEMORY CONNECTION="
                    + self.quote(f"mysql://u:{self.uri_password()}@h/db/t"))

    def sql_mode(self, settings):
        return ",".join(filter(None, (settings.mode, "" if settings.backslashes else "NO_BACKSLASH_ESCAPES")))

    def other_mode(self):
        return dataclasses.replace(self.settings, backslashes=self.chance(0.5), mode=self.pick(*self.modes))

    def change(self):
        if self.chance(0.4):
            self.settings = dataclasses.replace(self.settings, encoding=self.pick("utf-8", *self.encodings))
            return f"NAMES {self.encodings[self.settings.encoding]}"
        self.settings = self.other_mode()
        return f"{self.pick('sql_mode', 'SESSION sql_mode', '@@SQL_MODE', '`sql_mode`')} = '{self.sql_mode(self.settings)}'"

    def plain_change(self):
        return self.pick("SET /*{}*/ {}", *["/*{}*/ /*!40101 SET {} */"] * self.devious).format(self.label(), self.change())

    def false_change(self):
        """The server restores the mode at the end of a procedure."""
        return f"{self.begin('CALL')}set_mode('{self.sql_mode(self.other_mode())}')"

    def fill_message(self):
        if not self.devious or self.chance(0.93):
            super().fill_message()
            return
        self.message.fails = self.chance(0.5)
        self.add(lambda: f"{self.begin('CALL')}set_mode_and_fail('{self.sql_mode(self.other_mode())}')" if self.message.fails else
                 self.begin("SET") + self.pick("session_track_system_variables = ''", "@unused = 1"))

    def devious_change(self):
        if self.message.prepared:
            return self.one_of(lambda: self.begin("SET") + self.change(), self.false_change)
        return self.one_of(self.plain_change, self.plain_change, self.false_change,
                           lambda: f"{self.begin('SET')}@s = CAST(0x{('SET ' + self.change()).encode().hex()} AS CHAR);"
                                   " PREPARE p FROM @s; EXECUTE p")


class MariadbGenerator(MysqlGenerator):
    modes = (*MysqlGenerator.modes, "MSSQL")
    run_comments = ("/*!", "/*!50001 ", "/*M! ", "/*M!100100 ")
    skipped_comments = ("/*!99999 ", "/*!80000 ", "/*M!999999 ")

    def dynamic(self):
        if self.message.prepared or self.chance(0.5):
            return super().dynamic()
        return self.one_of(lambda: f"{self.begin('EXECUTE')}IMMEDIATE {self.quoted(self.select)}",
                           lambda: f"{self.begin('BEGIN')}NOT ATOMIC {self.insert()}; EXECUTE IMMEDIATE {self.quoted(self.select)}; END",
                           lambda: f"{self.insert()} RETURNING {self.call()}")

    def vendor_password_command(self):
        database = "shop\\_test" if self.may_use_backslashes() else "shop"
        return self.one_of(
            lambda: f"GRANT ALL ON `{database}`.* TO m IDENTIFIED BY {self.quote(self.password())}",
            lambda: f"ALTER USER m IDENTIFIED VIA mysql_native_password USING PASSWORD({self.quote(self.password())})",
            lambda: f"ALTER USER m IDENTIFIED {self.pick('BY PASSWORD', 'WITH mysql_native_password AS')} '*{self.hash_digits()}'",
            lambda: f"SET PASSWORD FOR 'm'@'%' = PASSWORD({self.quote(self.password())})")

    def false_change(self):
        if self.chance(0.5):
            return super().false_change()
        return f"{self.begin('SET')}STATEMENT sql_mode = '{self.sql_mode(self.other_mode())}' FOR DO 1"
