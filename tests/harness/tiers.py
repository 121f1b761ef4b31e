"""What `./dev test`, `./dev test --full` and `./dev test unit` run. tests/README.md describes the tiers."""

import pathlib

from harness import ctest, linters
from harness.session import CORES, UsageError

E2E_TARGETS = ["e2e_programs"]
SIMULATOR_SEEDS = "1-40"  # fixed, so that a commit fails only for a fault that it introduces
# These searches take long, so the full tier or the soak does them, with the release build.
PLANTED_BUG_SEARCHES = ["sim_bugs", "sim_mesh_bugs", "sim_stolen_bugs"]
# The full tier runs these at full size, because their short forms skip attacks or recorded answers. Under the sanitizers
# they take minutes, so the soak runs them there.
AT_FULL_SIZE = ["authority_answers_test", "authority_fsm_escalation_test"]
# Together, these take minutes under the sanitizers, so only the soak runs them there. CI runs them in the release build.
SLOW_UNDER_SANITIZERS = ["authority_fsm_backlog_test", "authority_policy_steps_test", "authority_fsm_references_test",
                         "authority_policy_revert_test", "authority_acme_test", "authority_acme_limits_test",
                         "authority_core_level_test", "authority_scim_property_test", "authority_fsm_channel_test",
                         "authority_peer_limits_test", "authority_list_test", "authority_policy_test", "agent_artifact_test",
                         "fabric_jumbo_test", "fabric_outage_test", "authority_fsm_batch_test", "authority_fsm_peering_test",
                         "authority_fsm_label_test", "authority_fsm_told_test", "authority_fsm_roles_test", "authority_alert_test",
                         "authority_fsm_device_approval_test", "authority_fsm_access_request_test"]
MACOS_TARGETS = ["macos-arm64", "macos-amd64"]


def default(session):
    """Nothing runs at idle priority here, so that this tier also finishes on a busy machine. Nothing is retried."""
    session.start(linters.quick)
    if not session.build("Release build", "release", "build", E2E_TARGETS):
        return
    session.start(smoke)
    # The smoke tests mostly wait, so the compiler runs beside them and yields to them.
    built = session.build("Build of the unit tests", "release", "build", ["unit_programs"], nice=10)
    session.join()
    if built:  # The full tier replays the fuzz corpora, under the sanitizers that show their faults.
        ctest.run(session, "Unit tests", "build", [*ctest.all_but(PLANTED_BUG_SEARCHES + AT_FULL_SIZE), "-LE", "^fuzz$"])


def smoke(session):
    session.check("Hardening of the installed programs", ["tools/check_hardening", "--installed", "build", "build/client/rap"])
    session.check("Libraries of the small programs", ["tests/tools/small_programs", "build"])
    session.suite("End-to-end smoke tests", ["tests/e2e/run", "--tier", "smoke", "--jobs", min(3 * CORES, 8)])


def simulate(session, seeds, idle=False):
    session.check(f"Simulator, seeds {seeds}", ["build/tests/sim/sim", "--seeds", seeds, "--seconds", 300], idle=idle)


def cpu_bound_stages(session):
    """These have virtual clocks or none, so they can use what the end-to-end tests leave of the CPU."""
    linters.new_c_files(session)
    session.check("The manual as a site", ["tests/tools/manual_site_test"], idle=True)
    simulate(session, SIMULATOR_SEEDS, idle=True)
    session.check("Planted bugs of a compromised authority", ["build/tests/sim/stolen/sim_stolen", "--bugs", 1], idle=True)


def sanitizers(session):
    if session.build("Sanitizer build", "dev", "build-dev", ["test_programs"]):
        ctest.run(session, "Unit tests under ASan and UBSan", "build-dev",
                  [*ctest.all_but(PLANTED_BUG_SEARCHES + AT_FULL_SIZE + SLOW_UNDER_SANITIZERS), "-LE", "^tools$"])


def build_client(session, target, *options, cmake_options=()):
    """Builds the client for another system. Its tests must not find an earlier program if this build is skipped."""
    if session.check(f"Client for {target}", ["packaging/cross/build", *options, target, "-DRAP_WERROR=ON", *cmake_options]):
        return True
    for name in ("rap", "raptest", "raptest-short"):
        for suffix in ("", ".exe"):
            pathlib.Path(f"build-{target}", name + suffix).unlink(missing_ok=True)
    return False


def other_clients(session):
    """The full tier has no time to build the libraries of another system. If the cache lacks them, it only compiles."""
    # The soak builds this client with -O2. It does not link with -O0, which keeps unreachable calls of Linux-only code.
    has_posix = build_client(session, "posix", cmake_options=["-DCMAKE_C_FLAGS_RELEASE=-Og -pipe -DNDEBUG"])
    built = [target for target in ("windows-amd64", *MACOS_TARGETS) if build_client(session, target, "--cached")]
    for target in ("windows-amd64", "macos-arm64"):
        if has_posix and target not in built:
            session.check(f"Sources of the client for {target}", ["packaging/cross/check", target])


def preparations(session):
    session.prepare("Builds of earlier releases", ["tools/build_releases"])
    ctest.run(session, "Upgrade and escalation tests at full size", "build", ctest.exactly(AT_FULL_SIZE), env={"RAP_TEST_FULL": "1"})


def tests_with_own_hosts(session):
    """These mostly wait, like the end-to-end tests, and use no port of this host."""
    session.root_suite("Jepsen", ["jepsen/run", "--brief"])
    # The packages are not compressed, which saves time on every test host.
    if session.prepare("Packaging", ["packaging/build", "build-package", "build"], env={"DPKG_DEB_COMPRESSOR_TYPE": "none"}):
        session.root_suite("Package tests", ["tests/package/run", "--short", "--retry", "--jobs", 2, "--deb", "build-package"])


def rest(session):
    """The full tier without the default tier."""
    targets = [*E2E_TARGETS, "rap-portable", "bundle", "sim", "sim_stolen", *AT_FULL_SIZE]
    if not session.build("Release build, remaining programs", "release", "build", targets):
        return
    # These builds run side by side, because each has steps that use only one core.
    session.start(preparations)
    session.start(other_clients)
    sanitizers(session)
    session.join()
    session.start(cpu_bound_stages)
    session.start(tests_with_own_hosts)
    session.suite("End-to-end tests", ["tests/e2e/run", "--tier", "rest", "--retry", "--jobs", min(6 * CORES, 24)])
    if pathlib.Path("build-posix/rap").exists():  # otherwise its build is reported above
        session.suite("Smoke tests with the POSIX client", ["tests/e2e/run", "--posix", "--tier", "smoke", "--retry",
                                                            "--jobs", min(3 * CORES, 8)])
    session.join()


def unit(session, names):
    """The tests whose name contains one of names, or all of them, under the sanitizers."""
    stage, selection, targets = "Unit tests under ASan and UBSan", ctest.all_but(PLANTED_BUG_SEARCHES), ["test_programs"]
    if names:
        if not session.prepare("Configure", ["cmake", "--preset", "dev"]):
            return
        tests = {test: files for test, files in ctest.declared_tests("build-dev").items() if any(x in test for x in names)}
        if not tests:
            raise UsageError(f"No unit test matches {' '.join(names)}. `ctest --test-dir build-dev -N` prints all names.")
        selection, targets = ctest.exactly(tests), sorted({file for files in tests.values() for file in files})
    if not targets or session.build("Sanitizer build", "dev", "build-dev", targets):
        ctest.run(session, stage, "build-dev", selection)
