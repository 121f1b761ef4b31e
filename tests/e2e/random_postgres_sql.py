"""Random SQL for PostgreSQL. See random_sql.py."""

import dataclasses
import re
import urllib.parse

from random_sql import Generator, Settings


class PostgresGenerator(Generator):
    """The server parses a whole message first. A change within it therefore affects only nested SQL and later messages."""

    encodings = {"utf-8": "UTF8", "latin-1": "LATIN1", "shift_jis": "SJIS", "gbk": "GBK", "big5": "BIG5"}
    other_constants = ("'1'::int", "'NaN'::float8", "date '2024-02-29'")

    def initial_settings(self):
        return self.random_settings() if self.chance(0.4) else Settings()

    def random_settings(self):
        return Settings(self.pick("utf-8", *self.encodings), self.chance(0.5))

    def wire_encoding(self):
        return self.message.settings.encoding

    def letters(self):
        """Results must be convertible to a new encoding."""
        return super().letters() if self.wire_encoding() == self.settings.encoding else ""

    def has_backslashes(self):
        return (self.settings if self.depth else self.message.settings).backslashes

    def function_names(self):
        return *self.functions, '"ran"', "public.ran", 'U&"r\\0061n"'

    def comment(self):
        a, b, c = (self.comment_text() for _ in range(3))
        return self.pick(f" /*{a}*/", f" /*{a}/*{b}*/{c}*/", f" /*/ {a}*/", f" /*+{a}*/", f" /*!{a}*/", f" --{a}\n", f" --{a}\r")

    def quote(self, text):
        return self.pick(self.standard, self.standard, self.extended, self.unicode, self.dollar, self.continued)(text)

    def quote_code(self, text):
        """For SQL and connection strings."""
        return self.pick(*(self.quote, self.quote, self.numeric) if self.devious else (self.standard, self.extended, self.dollar))(text)

    def numeric(self, text):
        """Spells spaces and punctuation as numeric escapes."""
        prefix, escape = self.pick(("E", "\\{:03o}"), ("E", "\\x{:02x}"), *[("U&", "\\{:04x}")] * (not self.has_backslashes()))
        return prefix + "'" + re.sub(r"""[\s'"`()*;\\]""", lambda m: escape.format(ord(m[0])), text, flags=re.ASCII) + "'"

    def disguised(self):
        """Code in the place where a mistaken lexer expects a password."""
        with self.nested():
            query = f"SELECT 1 --{self.pick('password=', 'uri://u:')}\n,{self.call()}--@"
        if self.message.prepared or not self.has_backslashes() or self.chance(0.5):
            decoy = self.pick(self.standard("' $$"), f"${'t' * 70}$ $$ ${'t' * 70}$", "1")
            return f"{self.begin('SELECT')}{decoy}, run({self.numeric(query)})"
        return f"{self.begin('SELECT')}'\\' PASSWORD --'; DO\n{self.numeric(f'BEGIN EXECUTE $q${query}$q$; END')}"

    def standard(self, text):
        return "'" + (self.escape(text) if self.has_backslashes() else text.replace("'", "''")) + "'"

    def extended(self, text):
        return f"{self.pick('E', 'e')}'{self.escape(text)}'"

    def unicode(self, text):
        if self.has_backslashes():
            return self.extended(text)
        if self.devious and self.chance(0.5):
            return "U&" + self.standard(text) + f" UESCAPE '{'~^<>'[self.depth]}'"
        return "u&" + self.standard(text.replace("\\", "\\\\"))

    def dollar(self, text):
        tags = [f"${tag}$" for tag in ("", "", "a", "A", "a1", f"level{self.depth}", *("t" * 70, self.letters()[:1]) * self.devious)]
        tag = self.pick(*(tag for tag in tags if (text + tag).index(tag) == len(text)))
        return tag + text + tag

    def continued(self, text):
        """The second part has the escapes of the first."""
        head, space, tail = text.partition(" ")
        between = self.pick("\n", " \r\n\t", " -- it's\n")
        if self.chance(0.5):
            return f"E'{self.escape(head)}'{between}'{self.escape(space + tail)}'"
        return self.standard(head) + between + self.standard(space + tail)

    def expression(self):
        return self.one_of(lambda: self.pick("N", "name", "text ") + self.standard(self.text()),
                           lambda: f"X'{'5c27' * self.pick(1, 400)}'\n'00'", lambda: f"B'{'01' * self.pick(1, 800)}'",
                           lambda: f"{self.literal()}||{self.call()}||{self.literal()}", lambda: f"5 # {self.call()}",
                           lambda: f"(ARRAY[{self.literal()}])[{self.call()}]", lambda: f"length({self.literal()})")

    def alias(self):
        name = self.text().replace('"', '""')
        return " AS " + self.pick(f'"{name}"', f'U&"{name}" UESCAPE \'{{\'', "a$$", "a$a$", "password", "values", self.foreign_name())

    def insert(self):
        insert = f"{self.begin('INSERT')}INTO sink{self.pick('', ' (a, b)', ' AS e')} VALUES{self.pick('', ' ')}{self.rows()}"
        return self.one_of(lambda: insert, lambda: insert + "ON CONFLICT DO NOTHING", lambda: f"{insert}RETURNING {self.call()}",
                           lambda: f"WITH w AS ({insert})SELECT {self.call()}")

    def quoted(self, maker):
        with self.nested():
            text = maker()
        return self.quote_code(text)

    def block(self, maker):
        return self.begin("DO") + self.quoted(lambda: f"BEGIN {maker()}; END")

    def dynamic(self):
        def query():
            return self.quoted(lambda: f"SELECT {self.literal()} AS a, {self.distant_call()} AS b")
        return self.one_of(
            lambda: self.block(lambda: "PERFORM " + self.columns()),
            lambda: self.block(lambda: "EXECUTE " + self.quoted(self.select)),
            lambda: self.block(self.modify),
            lambda: f"{self.begin('CALL')}run_procedure({self.quoted(self.insert)})",
            lambda: f"{self.begin('SELECT')}{self.pick('run', 'public.run', 'RUN ')}({self.quoted(self.select)})",
            lambda: f'{self.begin("SELECT")}"run"(statement => ({query()})::text)',
            lambda: f"{self.begin('SELECT')}* FROM query_to_xml({query()}, true, false, '')",
            lambda: f"{self.begin('INSERT')}INTO sink VALUES {self.rows()},(1, run(coalesce(NULL, {query()})))",
            lambda: f"{self.begin('CREATE')}OR REPLACE FUNCTION pg_temp.f() RETURNS text LANGUAGE sql AS {self.quote('SELECT 1')}")

    def connection_string(self):
        if self.chance(0.3):
            return f"postgresql://rep:{self.uri_password()}@%2Fnone/shop"
        if self.chance(0.2):
            return "postgres://%2Fnone/shop?" + urllib.parse.urlencode({"password": self.password(), "user": "rep"})
        value = self.password().replace("\\", "\\\\").replace("'", "\\'")
        value = f"'{value}'" if " " in value or self.chance(0.3) else value
        return f"host=/none password{self.pick('=', '=', ' = ')}{value}{self.pick('', ' user=rep')}"

    def password_command(self):
        return self.one_of(
            lambda: f"{self.begin('CREATE')}ROLE {self.label()} LOGIN PASSWORD {self.quote(self.password())} CONNECTION LIMIT 3",
            lambda: f"{self.begin('ALTER')}USER m WITH ENCRYPTED password{self.space()}{self.quote(self.password())}",
            lambda: f"{self.begin('ALTER')}USER MAPPING FOR m SERVER remote OPTIONS (SET "
                    + self.pick("password ", '"password" ') + self.quote(self.password()) + ")",
            lambda: f"{self.begin('CREATE')}SUBSCRIPTION {self.label()} CONNECTION {self.quote_code(self.connection_string())}"
                    " PUBLICATION p WITH (connect = false)",
            lambda: f"{self.begin('ALTER')}SUBSCRIPTION sub CONNECTION {self.quote_code(self.connection_string())}")

    def password_statement(self):
        return self.one_of(
            self.password_command, self.password_command, lambda: self.block(self.password_command),
            lambda: self.block(lambda: "EXECUTE " + self.quoted(self.password_command)),
            lambda: f"{self.begin('SELECT')}dblink_connect('c', {self.quote_code(self.connection_string())}) WHERE false")

    def fill_message(self):
        if not self.chance(0.06):
            super().fill_message()
            return
        self.message.prepared = False
        if self.devious:
            self.add(self.reverted_change)
        else:
            self.add(lambda: f"{self.begin('ALTER')}SYSTEM SET primary_conninfo = {self.quote_code(self.connection_string())}")

    def change(self):
        """Changes one setting, and returns its name and value."""
        new = self.random_settings()
        if self.chance(0.4):
            self.settings = dataclasses.replace(self.settings, encoding=new.encoding)
            return "client_encoding", self.encodings[new.encoding]
        self.settings = dataclasses.replace(self.settings, backslashes=not self.settings.backslashes)
        return "standard_conforming_strings", "off" if self.settings.backslashes else "on"

    def plain_change(self):
        return self.begin("SET") + "{} = '{}'".format(*self.change())

    def devious_change(self):
        if self.chance(0.1):
            self.settings = self.initial
            return self.begin("RESET") + "ALL"
        name, value = self.change()
        hidden = f"set_config(reverse('{name[::-1]}'), '{value}', false)"
        return self.pick(f"{self.begin('SET')}{name} TO '{value}'", self.begin("SELECT") + hidden,
                         f"{self.begin('INSERT')}INTO switch VALUES ('{name[::-1]}', '{value}')")

    def reverted_change(self):
        before, change = self.settings, self.plain_change()
        self.settings, self.message.fails = before, True
        return change + "; SELECT 1 / 0"
