"""What `./dev soak` runs: the tests that take too long for CI. Each part can also run alone."""

import glob
import os
import subprocess

from harness import ctest, linters, tiers
from harness.session import CORES

SIMULATOR_SEEDS = 1000
ACCESS_SEEDS = 300
FUZZ_SECONDS = 60  # for each target
# These are no C code, or run at a larger size in the part `sim`, so the release build does not repeat them.
NOT_IN_RELEASE_BUILD = ["-E", "^sim_", "-LE", "^tools$"]
TORTURE = {"kill_torture": [], "transfer_torture": [], "mirror_torture": [], "endure": [], "guess": [],
           "crowd": ["--seconds", 600]}


def new_seeds(count):
    """A range of simulator seeds that follows from the commit, so that each commit tries new ones."""
    if "RAP_SIM_SEEDS" in os.environ:
        return os.environ["RAP_SIM_SEEDS"]
    commit = subprocess.run(["tools/source_commit"], capture_output=True, text=True, check=False).stdout
    first = int(commit[:7] or "0", 16) + 1
    return f"{first}-{first + count - 1}"


def simulators(session):
    if session.build("Build of the simulators", "release", "build", ["rap", "sim", "sim_mesh", "sim_stolen"]):
        session.check("Planted bugs", ["build/tests/sim/sim", "--bugs", 100])
        session.check("Planted bugs of the overlay", ["build/tests/sim/mesh/sim_mesh", "--bugs", 200])
        session.suite("Planted bugs, found by the history checker", ["tests/sim/history_test", "build"])
        tiers.simulate(session, new_seeds(SIMULATOR_SEEDS))
        for name, program, count in (("Overlay", "mesh/sim_mesh", 200), ("Compromised authority", "stolen/sim_stolen", 20)):
            seeds = new_seeds(count)
            session.check(f"{name} simulator, seeds {seeds}", [f"build/tests/sim/{program}", "--seeds", seeds])


def access(session):
    program = "authority_access_property_test"
    if session.build("Build of the access property test", "release", "build", [program]):
        seeds = new_seeds(ACCESS_SEEDS)
        session.check(f"Access property test, seeds {seeds}", ["env", f"RAP_ACCESS_SEEDS={seeds}", f"build/tests/{program}"])
        session.check("Mutants of the access evaluator", ["tests/soak/mutate_evaluator", "build"])


def build_release(session, part):
    return session.build(f"Release build for {part}", "release", "build", [*tiers.E2E_TARGETS, "rap-portable", "bundle"])


def long_forms(session):
    if build_release(session, "long tests"):
        session.prepare("Builds of earlier releases", ["tools/build_releases", "--soak"])
        session.suite("Long end-to-end tests", ["tests/e2e/run", "--tier", "long", "--long", "--retry"])
        session.suite("SSH tests with the newest OpenSSH", ["tests/e2e/run", "--newest-openssh", "--retry", "--jobs", 3 * CORES])
        session.root_suite("Jepsen", ["jepsen/run"])


def release(session):
    """Optimised code shows faults that the sanitizers hide."""
    if session.build("Release build of the tests", "release", "build", ["test_programs", "installed", "benchmarks"]):
        ctest.run(session, "Unit tests of the release build, at full size", "build", NOT_IN_RELEASE_BUILD,
                  env={"RAP_TEST_FULL": "1"})
        session.suite("Benchmarks at a tiny size", ["tests/bench/smoke"])
    session.check("Two releases of one commit are identical", ["tests/soak/reproducible"])


def torture(session):
    if build_release(session, "torture tests"):
        for name, arguments in TORTURE.items():
            session.check(name, [f"tests/e2e/{name}", *arguments])


def memory(session):
    if build_release(session, "the memory watch"):
        session.suite("Memory watch", ["tests/soak/memory"])


def address_sanitizer(session):
    tiers.unit(session, tiers.AT_FULL_SIZE + tiers.SLOW_UNDER_SANITIZERS)
    if session.build("Sanitizer build of the programs", "dev", "build-dev", tiers.E2E_TARGETS):
        session.prepare("Builds of earlier releases", ["tools/build_releases"])
        for tier in ("smoke", "rest"):
            session.suite(f"End-to-end tests under ASan and UBSan, {tier}",
                          ["tests/e2e/run", "--sanitizers", "--tier", tier, "--jobs", min(4 * CORES, 24)])


def thread_sanitizer(session):
    if session.prepare("Configure for ThreadSanitizer", ["cmake", "--preset", "tsan"]):
        session.suite("ThreadSanitizer", ["tests/soak/tsan", "build-tsan"])


def fuzz(session):
    if session.build("Build of the fuzz targets", "fuzz", "build-fuzz", ["fuzz_programs"]):
        session.check("Coverage of the corpora", ["tests/fuzz/run", "--coverage", "--files"])
        session.check("Planted out-of-bounds reads", ["tests/fuzz/run", "--planted"])
        session.check("Fuzzing", ["tests/fuzz/run", os.environ.get("RAP_FUZZ_SECONDS", FUZZ_SECONDS)])


def packages(session):
    """Builds the packages on a fresh Debian 12 and a fresh Debian 13, and tests them and the bundle there."""
    sudo = [] if os.geteuid() == 0 else ["sudo"]
    session.prepare("Builds of earlier releases", ["tools/build_releases", "--soak"])
    portable = ["--portable", "build-package"] if session.check("Bundles", ["./dev", "package", "--portable"]) else []
    packaged = session.check("Packaging", ["./dev", "package"])
    # Some tests cannot run on the fresh systems below. CI leaves out parts of them, so they run in full here.
    if packaged and build_release(session, "package tests"):
        session.root_suite("Package tests on this machine's system", ["tests/package/run", "--retry", "--jobs", 2, "--deb", "build-package"])
    if packaged and portable:
        session.root_suite("The .rpm and releases on this machine's system, which has rpm and the workers' libraries",
                           ["tests/package/run", "--retry", "--deb", "build-package", *portable, "portable_rpm_restarts",
                            "line_installs_the_rpm", "reload_firewalld", "a_release_", "keyless_ssh"])
    for codename in ("bookworm", "trixie"):
        out = f"build-package-{codename}"
        if not session.check(f"Packaging on {codename}", [*sudo, "packaging/build-in", codename, out]):
            continue
        server, client = glob.glob(f"{out}/rap_*.deb"), glob.glob(f"{out}/rap-client_*.deb")
        session.check(f"lintian on {codename}", ["lintian", "--fail-on", "error", *server, *client])
        stage = f"Fresh {codename} system"
        root = session.run(stage, [*sudo, "packaging/root", codename, *server])
        if root.status != 0:
            session.fail(stage, root)
            continue
        session.root_suite(f"Package tests on {codename}",
                           ["tests/package/run", "--retry", "--jobs", 2, "--deb", out, "--root", root.last_line(), *portable])


def machines(session):
    """Runs the packages on Debian's own kernel, in virtual machines."""
    sudo = [] if os.geteuid() == 0 else ["sudo"]
    if os.uname().machine != "x86_64":
        session.skip("Virtual machines", "they need an amd64 host")
    elif (session.prepare("Image of the virtual machines", [*sudo, "tests/package/machine_image"])
          and session.prepare("Native packages for the machines", ["./dev", "package"])
          and session.prepare("Bundle for the machines", ["./dev", "package", "--portable", "amd64"])):
        session.root_suite("Virtual machines", ["tests/package/run", "--machines", "--jobs", min(CORES, 2),
                                                "--deb", "build-package", "--portable", "build-package"])


def arm64(session):
    """Runs the bundles of both architectures in one cluster, the container image, and the seccomp filters on an arm64 kernel."""
    if build_release(session, "the arm64 tests") and session.check("Bundles and image", ["./dev", "package", "--portable"]):
        # --long raises the time limit of a test, which the emulated authorities need on a busy machine.
        session.suite("Both architectures and the image", ["tests/e2e/run", "--tier", "arm64", "--long", "--retry"])


def clients(session):
    """The clients for other systems. This part also builds their libraries."""
    for target in ("posix", "windows-amd64", *tiers.MACOS_TARGETS):
        if tiers.build_client(session, target):
            session.check(f"raptest for {target}", ["ninja", "-C", f"build-{target}", "-j", CORES, "raptest", "raptest-short"])
    if build_release(session, "the clients of other systems"):
        session.suite("Windows, macOS and POSIX clients", ["tests/e2e/run", "--long", "--retry", "windows", "macos", "posix"])
        session.suite("The client's tests with the POSIX build", ["tests/e2e/run", "--posix", "--retry", "--jobs", 3 * CORES])


PARTS = {"lint": linters.thorough, "sim": simulators, "access": access, "long": long_forms, "release": release,
         "torture": torture, "memory": memory, "asan": address_sanitizer, "tsan": thread_sanitizer, "fuzz": fuzz,
         "packages": packages, "machines": machines, "arm64": arm64, "clients": clients}
