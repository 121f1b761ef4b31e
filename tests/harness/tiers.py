"""What `./dev test`, `./dev test --full` and `./dev test unit` run. tests/README.md describes the tiers."""

from harness import ctest, linters
from harness.session import CORES, UsageError

E2E_TARGETS = ["e2e_programs"]
SIMULATOR_SEEDS = "1-40"  # fixed, so that a commit fails only for a fault that it introduces
# The search for planted bugs takes minutes under the sanitizers, so the soak does it with the release build.
NOT_UNDER_SANITIZERS = ["-E", "^sim_bugs$"]


def default(session):
    """Nothing runs at idle priority here, so that this tier also finishes on a busy machine. Nothing is retried."""
    session.start(linters.quick)
    built = session.build("Release build", "release", "build", E2E_TARGETS)
    if built:
        session.start(smoke)
    # The smoke tests mostly wait, so the compiler runs beside them and yields to them.
    sanitized = session.build("Sanitizer build", "dev", "build-dev", ["test_programs"], nice=10)
    session.join()
    if sanitized:
        ctest.run(session, "Unit tests under ASan and UBSan", "build-dev", NOT_UNDER_SANITIZERS)


def smoke(session):
    session.check("Hardening of the binary", ["tools/check_hardening", "build/rap"])
    session.suite("End-to-end smoke tests", ["tests/e2e/run", "--tier", "smoke", "--jobs", min(3 * CORES, 8)])


def simulate(session, seeds, idle=False):
    session.check(f"Simulator, seeds {seeds}", ["build/tests/sim/sim", "--seeds", seeds, "--seconds", 300], idle=idle)


def cpu_bound_stages(session):
    """These have virtual clocks or none, so they can use what the end-to-end tests leave of the CPU."""
    linters.new_c_files(session)
    simulate(session, SIMULATOR_SEEDS, idle=True)


def packages(session):
    if session.prepare("Packaging", ["packaging/build", "build-package", "build"]):
        session.root_suite("Package tests", ["tests/package/run", "--retry", "--jobs", 2, "--deb", "build-package"])


def rest(session):
    """The full tier without the default tier."""
    if not session.build("Release build, remaining programs", "release", "build", [*E2E_TARGETS, "rap-portable", "sim"]):
        return
    session.prepare("Builds of earlier releases", ["tools/build_releases"])
    session.start(cpu_bound_stages)
    session.suite("End-to-end tests", ["tests/e2e/run", "--tier", "rest", "--retry", "--jobs", min(6 * CORES, 24)])
    packages(session)
    session.root_suite("Jepsen", ["jepsen/run", "--brief"])
    session.join()


def unit(session, names):
    """The tests whose name contains one of names, or all of them, under the sanitizers."""
    stage, selection, targets = "Unit tests under ASan and UBSan", NOT_UNDER_SANITIZERS, ["test_programs"]
    if names:
        if not session.prepare("Configure", ["cmake", "--preset", "dev"]):
            return
        tests = {test: files for test, files in ctest.declared_tests("build-dev").items() if any(x in test for x in names)}
        if not tests:
            raise UsageError(f"No unit test matches {' '.join(names)}. `ctest --test-dir build-dev -N` prints all names.")
        selection, targets = ctest.exactly(tests), sorted({file for files in tests.values() for file in files})
    if not targets or session.build("Sanitizer build", "dev", "build-dev", targets):
        ctest.run(session, stage, "build-dev", selection)
