"""Plays tests/golden/scripts/scenario.txt, and reduces each result to the facts that a script can depend on.

A fact is a pair of a subject and a value: ("exit", "3"), ("code", "not_found") or ("out.items[].name", "string").
The file of the last release, beside the scenario, has its facts."""

import collections
import dataclasses
import functools
import glob
import json
import os
import re
import shlex
import string
import subprocess

from lib import CHECKOUT, OK, Result, clean_env, expect, free_port, parse_json, wait_until
from oidc_profiles import PROFILES, ProfileProvider, SigningKey
from pg import ADMIN, postgres
from platform_issuer import GITLAB_CLAIMS, PlatformIssuer
from services import Echo, Web, spawn
from upgrading import LoopbackCluster, wait_for_the_level

FOLDER = os.path.join(CHECKOUT, "tests/golden/scripts")
COMMANDS = os.path.join(FOLDER, "commands.txt")
NODES = ("a1", "n1", "n2", "b1", "b2", "r1", "r2")
ROUTES = "routes"  # the title of the facts that come from openapi.yaml
TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")


@dataclasses.dataclass
class Step:
    title: str
    actor: str
    words: list
    fails: bool
    notes: dict

    def command(self, commands):
        """The longest of these commands that the step starts with, or None."""
        return next((name for n in (3, 2, 1) if (name := " ".join(self.words[:n])) in commands), None)


def read_scenario():
    steps = []
    with open(os.path.join(FOLDER, "scenario.txt"), encoding="utf-8") as f:
        for line in map(str.strip, f):
            if line and not line.startswith("#"):
                title, *notes = line.split(" | ")
                actor, *words = shlex.split(title, comments=True)
                steps.append(Step(title, actor.rstrip("!"), words, actor.endswith("!"),
                                  dict(note.partition(" ")[::2] for note in notes)))
    titles = collections.Counter(step.title for step in steps if step.actor != "test")
    expect(max(titles.values()) == 1, "a repeated command line has a comment that sets it apart", titles.most_common(5))
    return steps


# --- facts ---

def field_facts(path, value):
    """The rows of a list share one path, except where their fields depend on their kind."""
    if isinstance(value, dict):
        yield path, "object"
        for key, inner in value.items():
            yield from field_facts(f"{path}.{key}[{value['event_type']}]" if key == "details" and "event_type" in value
                                   else f"{path}.{key}", inner)
    elif isinstance(value, list):
        yield path, "list"
        for row in value:
            yield from field_facts(f"{path}[{row['kind'] if path == 'out.entries' else ''}]", row)
    elif isinstance(value, str):
        yield path, "time" if TIME.fullmatch(value) else "string"
    else:
        yield path, "null" if value is None else "bool" if isinstance(value, bool) else "number"


def facts_of(result):
    facts = {("exit", str(result.rc))}
    for document in map(parse_json, result.out.splitlines()) if result.json is None else [result.json]:  # JSON lines
        if isinstance(document, (dict, list)):
            facts.update(field_facts("out", document))
    if start := re.search(r"^\{", result.err, re.M):
        error, _ = json.JSONDecoder().raw_decode(result.err, start.start())
        facts.update(field_facts("err", error))
        facts.update((key, error[key]) for key in ("code", "reason") if error.get(key))
    return facts


def route_facts(openapi):
    facts, route = set(), None
    for path, method in re.findall(r"^  (/\S*):|^    (get|put|post|patch|delete):", openapi.partition("\npaths:")[2], re.M):
        route = re.sub(r"\{\w+\}", "{}", path) or route
        if method:
            facts.add((f"{method}.{route}", "route"))
    return facts


def broken(recorded, seen):
    """The recorded facts that no longer hold. A field that was null must exist, and may have any type."""
    subjects = {subject for subject, _ in seen}
    return {(subject, value) for subject, value in recorded - seen if value != "null" or subject not in subjects}


def read_facts(commit):
    """The facts in a release's file, by the title of their step."""
    facts = collections.defaultdict(set)
    with open(os.path.join(FOLDER, f"{commit}.txt"), encoding="utf-8") as f:
        for line in f:
            if not line.startswith(" "):
                title = line.strip()
                continue
            parent, *members = line.split()
            if parent in ("exit", "code", "reason"):
                facts[title].add((parent, members[0]))
                continue
            for name, _, kind in (member.partition(":") for member in members):
                facts[title].add((parent + name, kind or "string"))
    return facts


def write_facts(commit, facts):
    """Each line has the members of one object, as NAME:TYPE, or as NAME for a string."""
    with open(os.path.join(FOLDER, f"{commit}.txt"), "w", encoding="utf-8") as f:
        for title, of_step in facts.items():
            lines = collections.defaultdict(list)
            for subject, value in sorted(of_step):
                parent, dot, name = subject.rpartition(".")
                if subject in ("exit", "code", "reason"):
                    lines[subject].append(value)
                elif dot and not (value in ("object", "list") and any(s.startswith((f"{subject}.", f"{subject}[")) for s, _ in of_step)):
                    lines[parent + dot].append(name if value == "string" else f"{name}:{value}")
            if lines:
                print(title, *(f"  {parent} {' '.join(members)}" for parent, members in lines.items()), sep="\n", file=f)


# --- playing ---

def member(value, key):
    if isinstance(value, dict):
        return value[key]
    field, _, wanted = key.partition(":")
    return next(row for row in value if row[field] == wanted) if wanted else value[int(key)]


class Stage:
    """The hosts, users and services of the scenario. Every command runs in the test's folder."""

    def __init__(self, env):
        self.env, self.cluster = env, LoopbackCluster(env)
        self.provider = ProfileProvider(env, PROFILES["dex"], SigningKey(env))
        self.values = {"echo": Echo(env).target, "web": f"http://127.0.0.1:{Web(env).port}", "issuer": self.provider.issuer,
                       "platform": PlatformIssuer(env, GITLAB_CLAIMS).url, "hosts": self.cluster.folder}
        self.values |= {name: f"127.0.0.1:{free_port()}" for name in ("api", "b_api", "closed")}
        self.values |= {name: self.cluster.add(name).address for name in NODES}

    def play(self, step):
        """Returns the result of a command line, or None for an action of the test."""
        words = [string.Template(word).substitute(self.values) for word in step.words]
        if step.actor == "test":
            return getattr(self, words[0])(*words[1:])
        if "background" in step.notes:
            return self.start_command(step.actor, words)
        text = step.notes.get("until", "")

        def finished():
            result = self.run(step.actor, words)
            expect(text in result.out + result.err, f"the output to contain {text}", result)
            return result
        result = wait_until(finished, step.title)
        for name, _, path in (pair.partition("=") for pair in step.notes.get("set", "").split()):
            expect(result.rc == OK, step.title, result)
            self.values[name] = functools.reduce(member, path.split("."), result.json)
        return result

    def invocation(self, actor, words):
        home = os.path.join(self.env.folder, "homes", actor)
        os.makedirs(home, exist_ok=True)
        environ = clean_env() | {"HOME": home, "XDG_CONFIG_HOME": f"{home}/.config", "XDG_DATA_HOME": f"{home}/.local/share",
                                 "RAP_NET_SOCKET": f"{home}/absent.sock", "RAP_OUTPUT": "json"}
        if node := self.cluster.nodes.get(actor.rpartition("@")[2]):
            environ["RAP_DATA_DIR"] = node.dir
        return [self.env.rap, "--yes", "--no-input", *words], {"env": environ, "cwd": self.env.folder}

    def run(self, actor, words):
        command, options = self.invocation(actor, words)
        done = subprocess.run(command, input="", capture_output=True, text=True, check=False, timeout=90, **options)
        return Result(done.returncode, parse_json(done.stdout), done.stdout, done.stderr)

    def start_command(self, actor, words):
        command, options = self.invocation(actor, words)
        spawn(self.env, command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options)

    # The actions of the actor "test".

    def write(self, name, text):
        with open(os.open(os.path.join(self.env.folder, name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as f:
            f.write(text.replace("\\n", "\n"))

    def program(self, name):
        """A stand-in for a later `rap`: only the ELF header and the line that identifies the build."""
        with open(self.env.rap, "rb") as f:
            code = f.read()
        with open(os.path.join(self.env.folder, name), "wb") as f:
            f.write(code[:64] + b"rap-build: number=3" + re.search(rb"rap-build: number=\d(\d+ .*\n)", code)[1])

    def options(self, name, *options):
        self.cluster.nodes[name].run_args = list(options)

    def enroll(self, name, via):
        self.cluster.enroll(name, self.cluster.nodes[via])

    def start(self, name):
        node = self.cluster.nodes[name].start()
        self.values[f"{name}_id"] = node.id
        if name.startswith("n"):
            node.wait_healthy(self.cluster.a1)
        for owner in glob.glob(os.path.join(node.dir, "owner", "*")):
            self.values[f"{name}_owner"] = owner
            wait_for_the_level(node)

    def launch(self, name):
        self.cluster.nodes[name].start(wait=False)

    def stop(self, name):
        self.cluster.nodes[name].stop()

    def postgres(self):
        server = postgres(self.env)
        server.psql("CREATE DATABASE rap", db="postgres")
        self.values |= {"admin_dsn": server.dsn(user=ADMIN), "dsn": server.dsn()}
