"""A user of the client for another system: rap.exe under Wine, or the POSIX build, which is the code that macOS runs.

Both classes extend Computer. Create the user before the cluster, because the constructor skips the test if the program or
Wine is missing. A test for both systems is a function of the user's class, and two tests that call it:

    def test_ping_on_windows(env):
        check_ping(env, WindowsUser)
"""

import fcntl
import glob
import os
import re
import shutil
import subprocess
import tempfile

from access_tests import offer
from computer_tests import Computer
from lib import CHECKOUT, Failure, NotRun, Result, clean_env, expect, free_port, parse_json
from model_tests import level_reached
from services import Echo, spawn

NAME = "Jürgen Müller"  # of the home directory
# Wine must not offer to download .NET or a browser engine, or write desktop menus.
WINE = {"WINEDEBUG": "-all", "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe=", "DISPLAY": "", "WAYLAND_DISPLAY": ""}


class PosixUser(Computer):
    """config and data are the client's directories. Programs in bin are found first."""

    system = "posix"

    def __init__(self, env, name=NAME, prefix=()):
        super().__init__(env, name, prefix, self.find_program(env))
        self.config, self.data, self.bin = f"{self.home}/.config/rap", f"{self.home}/.local/share/rap", f"{self.home}/bin"
        os.mkdir(self.bin)
        self.environ["PATH"] = f"{self.bin}:{self.environ['PATH']}"

    @staticmethod
    def find_program(env):
        """Skips the test if this machine cannot run the client."""
        return env.client_program("build-posix/rap")

    @staticmethod
    def path(path):
        """A path of this machine, as the client spells it."""
        return str(path)

    def pretend_program(self, name):
        """Installs a program that prints its arguments, each followed by a NUL, and exits with 42."""
        with open(f"{self.bin}/{name}", "w", encoding="ascii") as f:
            f.write("#!/bin/sh\nprintf '%s\\0' \"$@\"\nexit 42\n")
        os.chmod(f"{self.bin}/{name}", 0o755)

    @staticmethod
    def forward(port):
        """A port through which Linux programs reach a listener of the client as this user."""
        return port


def run_quietly(command, environ):
    """Wine's services inherit the streams of the first program, so these must not be pipes."""
    with tempfile.TemporaryFile() as log:
        rc = subprocess.run(command, env=environ, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False).returncode
        log.seek(0)
        expect(rc == 0, f"{' '.join(command)}: exit {rc}", log.read())


def stop_wine(environ):
    """Ends the wineserver of one prefix, with all its programs."""
    for option in ("-k", "-w"):
        subprocess.run(["wineserver", option], env=environ, capture_output=True, check=False)


def wine_template(env):
    """A Wine prefix that no test writes to. The first test of a run creates it, unless RAP_WINE_TEMPLATE specifies one."""
    if "RAP_WINE_TEMPLATE" in os.environ:
        return os.environ["RAP_WINE_TEMPLATE"]
    template, lock = os.path.join(env.shared, "wine"), os.open(env.shared, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(template):
            draft = tempfile.mkdtemp(dir=env.shared)
            environ = clean_env() | WINE | {"WINEPREFIX": f"{draft}/prefix", "HOME": draft, "TMPDIR": draft}
            try:
                run_quietly(["wine", "wineboot", "--init"], environ)
            finally:
                stop_wine(environ)
                # This worker may run under sudo, and the runner removes the directory.
                subprocess.run(["chown", "-hR", f"--reference={env.shared}", draft], check=True)
            os.rename(f"{draft}/prefix", template)
    finally:
        os.close(lock)
    return template


def mingw_tool(name):
    """The path of a program of the toolchain that has built rap.exe."""
    with open(f"{CHECKOUT}/build-windows-amd64/CMakeCache.txt", encoding="utf-8") as f:
        return re.search(r"(?m)^RAP_COMPILER:\w+=(.*)gcc$", f.read())[1] + name


class WindowsUser(Computer):
    """Has the attributes of PosixUser. The home directory is the user's profile, C:\\users\\NAME.

    Each user has a wineserver, because that process creates the sockets and must be in the user's network namespace. Their
    prefixes share C:\\windows. Wine passes its standard error on even to a detached process, so a pipe would stay open as long
    as the background node runs. The standard error of each command is therefore a file."""

    system = "windows"

    def __init__(self, env, name=NAME, prefix=()):
        program, template = self.find_program(env), wine_template(env)
        self.wine = tempfile.mkdtemp(prefix="wine-", dir=env.folder)
        super().__init__(env, name, [*prefix, "wine"], program)
        self.profile = f"C:\\users\\{name}"
        self.environ |= WINE | {"WINEPREFIX": self.wine, "TMPDIR": self.wine, "USER": name, "WINEPATH": f"{self.profile}\\bin"}
        local, self.bin = f"{self.home}/AppData/Local", f"{self.home}/bin"
        self.config, self.data = f"{local}/rap/config", f"{local}/rap/data"
        for folder in (local, self.bin, f"{self.home}/Temp", f"{self.wine}/dosdevices", f"{self.wine}/drive_c/users"):
            os.makedirs(folder)
        for file in ("system.reg", "user.reg", "userdef.reg", ".update-timestamp"):
            shutil.copy(f"{template}/{file}", self.wine)
        for link, target in (("dosdevices/c:", "../drive_c"), ("dosdevices/z:", "/"), (f"drive_c/users/{name}", self.home),
                             ("drive_c/windows", f"{template}/drive_c/windows")):
            os.symlink(target, f"{self.wine}/{link}")
        run_quietly([*prefix, "wineserver", "-p600"], self.environ)  # it outlives a killed test by at most so many seconds
        temp = f"{self.profile}\\Temp"
        run_quietly([*self.prefix, "cmd", "/c", *(word for variable in ("TEMP", "TMP") for word in (
            "reg", "add", "HKCU\\Environment", "/f", "/v", variable, "/d", temp, "&&")), "exit"], self.environ)

    @staticmethod
    def find_program(env):
        if shutil.which("wine") is None:
            raise NotRun("Wine is not installed")
        return env.client_program("build-windows-amd64/rap.exe")

    def end(self):
        for p in self.started:
            p.kill()
            p.stderr.close()
        stop_wine(self.environ)

    @staticmethod
    def path(path):
        return "Z:" + os.path.abspath(path).replace("/", "\\")

    def compile(self, source, name=None):
        """Compiles windows/SOURCE.c into bin, and returns the program's path."""
        program = f"{self.bin}/{name or source}.exe"
        subprocess.run([mingw_tool("gcc"), "-municode", "-Wall", "-Wextra", "-Werror", f"{CHECKOUT}/tests/e2e/windows/{source}.c",
                        "-o", program, "-lws2_32"], check=True)
        return program

    def pretend_program(self, name):
        return self.compile("ssh", name)

    def forward(self, port):
        p = spawn(self.env, [*self.prefix, self.compile("forward"), port], env=self.environ, stdout=subprocess.PIPE)
        return int(p.stdout.readline())

    def run(self, *command, timeout=60, stdin=None):
        """Runs a Windows program. Line ends are not converted."""
        with tempfile.TemporaryFile() as log:
            try:
                done = subprocess.run([*self.prefix, *map(str, command)], stdout=subprocess.PIPE, stderr=log, check=False,
                                      timeout=timeout, cwd=self.home, env=self.environ, input=(stdin or "").encode())
            except subprocess.TimeoutExpired as e:
                log.seek(0)
                raise Failure(f"{command}: still running after {timeout} s: {log.read()!r}") from e
            log.seek(0)
            out = done.stdout.decode(errors="replace")
            return Result(done.returncode, parse_json(out), out, log.read().decode(errors="replace"))

    def rap(self, *args, **kw):
        return self.run(self.program, *args, **kw)

    def start(self, *args, stdin=subprocess.PIPE):
        """Reading the process's stderr does not wait for more output."""
        with tempfile.NamedTemporaryFile(dir=self.wine) as log:
            p = spawn(self.env, [*self.prefix, self.program, *args], env=self.environ, cwd=self.home, stdin=stdin,
                      stdout=subprocess.PIPE, stderr=log)
            p.stderr = open(log.name, "rb")  # pylint: disable=consider-using-with
        self.started.append(p)
        return p

    def processes(self):
        """Maps the pid of each running rap.exe of this user to its arguments."""
        found = {}
        for folder in glob.glob("/proc/[0-9]*"):
            try:
                with open(f"{folder}/cmdline", "rb") as cmdline, open(f"{folder}/environ", "rb") as environ:
                    words, variables = cmdline.read().split(b"\0"), environ.read().split(b"\0")
            except OSError:
                continue
            if f"WINEPREFIX={self.wine}".encode() in variables and words[0].endswith((b"rap.exe", b"rap")):
                found[int(os.path.basename(folder))] = words[1:]
        return found

    def background(self, command):
        return [pid for pid, words in self.processes().items() if words[:1] == [command]]


def serve_echo(env):
    """One authority that also serves the resource echo. Returns the authority and its HTTPS port."""
    port = free_port()
    c = env.cluster(authorities=1, nodes=0, run_args=("--api", f"127.0.0.1:{port}"))
    level_reached(c)
    offer(c.a1, "echo", c.a1, Echo(env).target)
    return c.a1, port
