"""rap-accounts acts only on a quorum's newest configuration, within the host's limits, and survives being killed."""

import collections
import contextlib
import os
import shutil
import signal
import subprocess
import threading
import time

from account_host import ANCHOR, DAEMON_UID, PATH
from account_mock_daemon import CLOSED, OPEN, SOCKET, STORED_PROOF, Connection, HelperHost, Observed, Quorum, account, framed, in_ms, sudo_lease
from lib import OK, NotRun, clean_env, expect, wait_until
from services import spawn
from ssh_mock_node import edit

ANA, BEN = account("ana_rap", 70000), account("ben_rap", 70001)
CONFIG_BODY = (1, 1)  # in an ssh_proof


def test_the_account_helper_refuses_collisions_and_limits_without_changing_a_file(env):
    host = HelperHost(env)
    host.ok("sh", "-ec", """useradd -u 1500 -N local_rap; useradd -u 70011 -N holder; useradd -u 70018 -N -c Alike alike_rap
        groupadd -g 1501 team_rap; groupadd -g 70013 team; groupadd -g 70019 -U holder shared_rap
        cd /home; mkdir other_rap root_rap target; chown 1500 other_rap; ln -s target link_rap; touch file_rap
        chown -h 70016 target link_rap; chown 70017 file_rap""")
    host.expect_applied([ANA], [OPEN])
    refused = [("local_rap", 70010, "name_taken"), ("a_rap", 70011, "uid_taken"), ("team_rap", 70012, "name_taken"),
               ("b_rap", 70013, "uid_taken"), ("other_rap", 70014, "home_taken"), ("root_rap", 70015, "home_taken"),
               ("link_rap", 70016, "home_taken"), ("file_rap", 70017, "home_taken"), ("alike_rap", 70018, "name_taken"),
               ("shared_rap", 70019, "name_taken"), ("c_rap", 69999, "uid_outside_limits"), ("d_rap", 100000, "uid_outside_limits"),
               ("e_rap", 2 ** 32 + 70020, "uid_outside_limits")]
    host.take_tools()
    before = host.files()
    for _ in range(2):
        host.expect_applied([ANA, *(account(name, uid) for name, uid, _ in refused)], [OPEN, *(Observed(False, why) for *_, why in refused)])
    expect(host.helper_log().count("account refused") == len(refused), "each refusal is logged once", host.helper_log())
    for groups, why in (("sudo", "group_not_allowed"), ("absent", "group_missing"), ("-x", "group_not_allowed")):
        host.expect_applied([account("ana_rap", 70000, groups)], [Observed(True, why)])
    host.expect_applied([ANA], [Observed(True, "sudo_off")], lease=sudo_lease(70000))
    names = ("root", "postgres", "-x_rap", "a:0_rap", "../a_rap", "a b_rap")
    status = host.configure(ANA, *(account(name, 70030 + i) for i, name in enumerate(names)))
    expect(status.accounts == [OPEN] + [Observed(False, "account_failed")] * len(names), "invalid names are refused", status)
    host.expect_unchanged(before, "refusals")

    host.expect_applied([account("ana_rap", 70000, user=1)], [Observed(False, "name_taken")])
    expect(host.is_locked("ana_rap") and not host.is_locked("alike_rap"), "another user's entry locks the account, and only RAP's own")
    host.expect_applied([ANA], [OPEN])
    host.set_limits(uids="80000-89999")
    expect(host.send().accounts == [Observed(False, "uid_outside_limits")] and host.is_locked("ana_rap"), "a narrower range locks it")


def test_a_forged_older_singly_signed_or_foreign_configuration_changes_no_account(env):
    host = HelperHost(env)
    quorum, forger = host.quorum, Quorum(env)
    older = quorum.sign(BEN)
    host.expect_applied([ANA], [OPEN])
    version, forger.version = quorum.version, 100
    bad = [(older, "older than the stored"), (forger.sign(BEN), "configuration signer"), (quorum.sign(BEN, signers=0b001), "1 of the 3"),
           (quorum.sign(BEN, signers=0), "co-signed"), (quorum.sign(BEN, node=b"o" * 16), "another node"), (b"\xc1", "no signed"),
           (edit(quorum.sign(ANA), CONFIG_BODY, lambda body: body.replace(b"ana_rap", b"eve_rap")), "signature is invalid")]
    host.take_tools()
    before, stored = host.files(), host.path(STORED_PROOF).read_bytes()
    for proof, reason in bad:
        status = host.send(proof)
        expect(reason in status.error and (status.version, status.accounts) == (version, [OPEN]), f"refused: {reason}", status)
    host.expect_unchanged(before, "refused configurations")
    host.restart_helper()
    expect("older than the stored" in host.send(older).error, "a restart does not admit the older one")
    expect(host.path(STORED_PROOF).read_bytes() == stored and not host.take_tools(), "the stored proof stays in force")

    # A removed authority and one accomplice can still satisfy an anchor that the updater has not moved yet.
    quorum.version = 50
    of_former_set = quorum.sign(BEN)
    quorum.version = 30
    host.expect_applied([ANA], [OPEN], change="replace")
    expect("older than the stored" in host.send(of_former_set).error, "an earlier authority set is refused")
    quorum.version = 1
    host.expect_applied([ANA], [OPEN], change="recover")
    expect("older than the stored" in host.send(of_former_set).error, "an earlier epoch is refused")


def test_the_stored_proof_outlasts_a_moved_anchor_but_not_another_membership(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    process = host.start_process("ana_rap")
    host.quorum.sign(change="replace")
    host.set_anchor(host.quorum.sign(change="rotate"), host.quorum.version)
    host.restart_helper()
    expect(host.send().accounts == [OPEN] and process.poll() is None, "the account stays open", host.helper_log())

    host.set_anchor(host.quorum.sign(node=b"o" * 16))
    expect(host.send().accounts == [] and host.is_locked("ana_rap") and not host.runs(70000), "another membership locks the account")
    host.quorum.version = 1
    host.expect_applied([ANA], [OPEN], node=b"o" * 16)
    host.write(STORED_PROOF, host.path(STORED_PROOF).read_bytes().replace(b"ana_rap", b"eve_rap"))
    host.restart_helper()
    expect(host.is_locked("ana_rap") and not host.passwd("eve_rap"), "a damaged proof locks the account")


def test_the_account_helper_creates_locks_and_reopens_accounts_and_ends_their_groups(env):
    host = HelperHost(env, sudo=True)
    host.ok("sh", "-ec", "mkdir -p /home/users/ben_rap; chown 70001 /home/users/ben_rap; useradd -D -b /home/users; echo x >/etc/skel/file")
    ana = account("ana_rap", 70000, "adm")
    host.expect_applied([ana, BEN], [Observed(True, "", "adm"), OPEN], lease=sudo_lease(70001))
    expect(host.passwd("ana_rap")[2:6] == ["70000", "70000", "RAP user 00000000-0000-0000-0000-000000011170", "/home/users/ana_rap"],
           "the account", host.passwd("ana_rap"))
    expect(host.ok("stat", "-c", "%u:%g %a", "/home/users/ana_rap", "/home/users/ana_rap/file") == "70000:70000 700\n70000:70000 644\n",
           "the home is private and has the skeleton")
    expect(not os.listdir(host.path("/home/users/ben_rap")), "a home with the right UID is kept as it is")
    expect(host.run("sudo", "-l", "-U", "ben_rap", "/bin/sh").rc == OK, "a new account has sudo in the first answer")
    lease = sudo_lease(70001)
    host.configure(ana, BEN, lease=lease)
    host.take_tools()
    before = host.files()
    host.expect_applied([ana, BEN], [Observed(True, "", "adm"), OPEN], lease=lease)
    host.expect_unchanged(before, "a new version with the same content")

    host.start_process("ana_rap")
    host.start_process("ben_rap")
    host.expect_applied([account("ana_rap", 70000, "adm,staff"), BEN], [Observed(True, "", "adm,staff"), OPEN])
    expect(host.runs(70000) and host.groups("ana_rap") == {"adm", "staff"}, "a new group ends no process")
    host.expect_applied([ana, BEN], [Observed(True, "", "adm"), OPEN])
    expect(not host.runs(70000) and host.runs(70001) and host.groups("ana_rap") == {"adm"}, "a lost group ends that account's processes")

    host.start_process("ana_rap")
    for file in ("/var/lib/systemd/linger/ana_rap", "/run/systemd/users/70000", "/run/systemd/seats/seat0"):
        host.write(file, "")
    host.write("/run/stub-loginctl", "[ $1 = disable-linger ] && rm /var/lib/systemd/linger/$2 || rm /run/systemd/users/70000")
    host.take_tools()
    host.expect_applied([account("cy_rap", 70002), BEN], [OPEN, OPEN])
    expect((tools := host.take_tools())[:4] == ["usermod -e 1970-01-02 -G  ana_rap", "loginctl disable-linger ana_rap",
                                                "loginctl terminate-user ana_rap", "groupadd -g 70002 cy_rap"], "access ends first", tools)
    expect(host.is_locked("ana_rap") and not host.runs(70000) and not host.groups("ana_rap"), "an unlisted account is locked")
    for by_hand in (("-e", ""), ("-e", "2999-01-01"), ("-G", "sudo")):
        host.ok("usermod", *by_hand, "ana_rap")
        host.send()
        expect(host.take_tools() == ["usermod -e 1970-01-02 -G  ana_rap"], f"usermod {by_hand} is undone")
    host.write("/home/users/ana_rap/file", "her work")
    host.expect_applied([ANA], [OPEN])
    expect(host.path("/home/users/ana_rap/file").read_text() == "her work", "the home is still there")

    host.set_limits(accounts=False)
    expect(host.send().accounts == [] and host.helper.wait(30) == 0 and host.is_locked("ana_rap"), "turning accounts off locks them")
    for limits, mode, status in ((None, 0, 0), (b"\xc1", 0o644, 1), (b"", 0o666, 1)):
        host.ok("sh", "-c", f"usermod -e '' ana_rap; rm -f {ANCHOR}.accounts")
        if limits is not None:
            host.write(f"{ANCHOR}.accounts", limits, mode)
        expect((done := host.run("rap-accounts", ANCHOR)).rc == status and host.is_locked("ana_rap"), "so do unusable limits", done)
    host.ok("usermod", "-e", "", "ana_rap")
    expect(host.run("rap-accounts", "--help").rc == 2 and not host.is_locked("ana_rap"), "an unknown option locks nothing")


def flood(connection, stop):
    """Sends frames and reads the answers, as fast as the helper allows."""
    reader = threading.Thread(target=lambda: [None for _ in iter(connection.receive, None)])
    reader.start()
    with contextlib.suppress(OSError):
        while not stop.is_set():
            connection.socket.sendall(framed(b"") * 1000)
    reader.join()


def test_a_stalling_or_flooding_daemon_delays_no_deadline_and_leaves_root_its_connection(env):
    host = HelperHost(env)
    socket_file = host.path(SOCKET).stat()
    expect((socket_file.st_uid, socket_file.st_mode & 0o777) == (DAEMON_UID, 0o600), "the socket is the daemon's", socket_file)
    host.path(SOCKET).chmod(0o666)
    expect(host.send(uid=4001) is None, "the helper checks the peer, whatever the socket's mode")
    host.expect_applied([ANA, account("ben_rap", 70001, "adm")], [OPEN, Observed(True, "", "adm")])
    host.start_process("ana_rap")
    host.start_process("ben_rap")
    stalled, deaf, loud, last = (Connection(host) for _ in range(4))
    expect(host.send() is None, "the daemon has four connections")
    last.ask(host.quorum.sign(account("ana_rap", 70000, ends_in=1.5), account("ben_rap", 70001, group_ends=f"adm={in_ms(1.5)}")))
    stalled.socket.sendall(framed(b"x" * 100)[:50])
    deaf.socket.sendall(framed(b"") * 20000)
    stop = threading.Event()
    thread = threading.Thread(target=flood, args=(loud, stop), daemon=True)
    thread.start()
    expect(host.send(uid=0), "root gets an answer")
    expect((status := last.receive()).accounts == [CLOSED, OPEN] or last.receive().accounts == [CLOSED, OPEN], "the ends are reported", status)
    expect(not host.runs(70000) and not host.runs(70001) and not host.groups("ben_rap"), "the account and the group have ended")
    stop.set()
    host.stop_helper()
    thread.join()


def test_accounts_end_on_time_after_the_clock_is_set(env):
    host = HelperHost(env)
    shutil.copy(os.path.join(os.path.dirname(env.rap), "tests", "libclockskew.so"), host.path("/mnt/clockskew.so"))
    host.write("/run/skew", "0")
    host.restart_helper(LD_PRELOAD="/mnt/clockskew.so", CLOCKSKEW="/run/skew", ASAN_OPTIONS="verify_asan_link_order=0")
    host.expect_applied([account("ana_rap", 70000, ends_in=3600)], [OPEN])
    host.write("/run/skew", "3600")
    wait_until(lambda: host.is_locked("ana_rap"), "the account to be locked", limit=10)
    host.write("/run/skew", "0")
    wait_until(lambda: not host.is_locked("ana_rap"), "the corrected clock to open the account", limit=10)


def test_the_account_helper_reports_and_retries_a_failure(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    host.start_process("ana_rap")
    host.write("/run/stub-usermod", r"printf 'usermod: cannot lock /etc/passwd\n\377try again later.\n' >&2; exit 1")
    status = host.configure(BEN)
    expect("cannot lock /etc/passwd" in status.error and status.accounts == [Observed(False, "account_failed")], "the failure", status)
    expect(not host.runs(70000), "the processes end all the same")
    host.send()
    expect(host.helper_log().count("cannot lock") == 2, "each account's failure is logged once", host.helper_log())
    connection = Connection(host)
    host.path("/run/stub-usermod").unlink()
    expect((status := connection.receive()).accounts == [OPEN] and not status.error and host.is_locked("ana_rap"), "the retry", status)

    # The module hesiod fails, without using the network, if it cannot read its configuration.
    nsswitch = host.path("/etc/nsswitch.conf").read_text()
    host.write("/etc/nsswitch.conf", "passwd: files hesiod\ngroup: files hesiod\n")
    host.write("/etc/hesiod.conf/folder", "")
    host.restart_helper()
    host.take_tools()
    before = host.files()
    status = host.configure(BEN, account("cy_rap", 70002))
    expect("name service" in status.error and status.accounts == [OPEN, Observed(False, "account_failed")], "an NSS error refuses", status)
    host.expect_unchanged(before, "an NSS error")
    host.write("/etc/nsswitch.conf", nsswitch)

    host.write("/run/stub-usermod", "exit 1")
    host.set_limits(accounts=False)
    host.send()
    expect(host.helper.wait(30) == 1, "the helper fails if it cannot lock an account when accounts are turned off")


def cuts_of(host, change):
    """Runs change() once, and lists each moment at which one of the helper's programs starts, changes a file or exits."""
    host.take_tools()
    host.write("/run/cut", "trace")
    change()
    host.path("/run/cut").unlink()
    cuts = []
    for number in range(1, len(host.take_tools()) + 1):
        calls = collections.Counter(line.partition("(")[0] for line in host.path(f"/run/trace.{number}").read_text().splitlines())
        cuts += [f"{number} start", *(f"{number} {call} {i + 1}" for call, count in calls.items() for i in range(count)),
                 f"{number} exit_group 1"]
    return cuts


def interrupt(host, cut, *accounts):
    host.take_tools()
    host.write("/run/cut", cut)
    expect(host.configure(*accounts) is None and host.helper.wait(30) == -signal.SIGKILL, f"the helper dies at {cut}")
    host.path("/run/cut").unlink()


def is_usable(host, name):
    """PAM refuses an account that has no entry in /etc/shadow."""
    return f"\n{name}:" in host.path("/etc/shadow").read_text() and not host.is_locked(name)


def test_killing_the_account_helper_at_any_step_leaves_no_half_made_account_open(env):
    host = HelperHost(env)
    host.ok("sh", "-ec", "rm -r /etc/skel; mkdir -p /etc/skel/folder; echo 1 >/etc/skel/first; echo 2 >/etc/skel/folder/second")

    def expect_complete(name, uid, cut):
        found = host.run("find", f"/home/{name}", "-user", name, "-group", name, "!", "-empty", "-printf", r"%P\n")
        expect(sorted(found.out.splitlines()) == ["", "first", "folder", "folder/second"] and host.passwd(name)[2:4] == [str(uid)] * 2,
               f"the account is complete after {cut}", found)

    cuts = cuts_of(host, lambda: host.configure(account("first_rap", 70000, "adm")))
    expect(len(cuts) > 20, "the steps of creating an account", cuts)
    for uid, cut in enumerate(cuts, 70001):
        name = f"u{uid}_rap"
        host.configure()
        interrupt(host, cut, account(name, uid, "adm"))
        if is_usable(host, name):
            expect_complete(name, uid, cut)
        host.start_helper()
        status = host.configure(account(name, uid, "adm"))
        expect(status.accounts == [Observed(True, "", "adm")] and is_usable(host, name) and host.groups(name) == {"adm"},
               f"the next run opens the account after {cut}", host.helper_log()[-600:])
        expect_complete(name, uid, cut)


def test_the_account_helper_finishes_an_interrupted_lock_or_loss_of_a_group(env):
    host = HelperHost(env)
    member = account("ana_rap", 70000, "adm")
    for after in ([], [ANA]):
        host.configure(member)
        for cut in cuts_of(host, lambda: host.configure(*after)):
            host.expect_applied([member], [Observed(True, "", "adm")])
            host.start_process("ana_rap")
            interrupt(host, cut, *after)
            host.start_helper()
            expect(not host.runs(70000) and not host.groups("ana_rap"), f"the next run finishes after {cut}", after, host.helper_log()[-600:])
            host.configure(*after)
            expect(is_usable(host, "ana_rap") == bool(after), f"the node's configuration decides after {cut}", after)


def test_hundreds_of_new_accounts_delay_neither_the_watchdog_nor_a_revocation(env):
    host = HelperHost(env)
    host.expect_applied([ANA], [OPEN])
    many = [account(f"u{uid}_rap", uid) for uid in range(71000, 71200)]
    connection, manager = Connection(host), host.listen_to_notifications()
    status = connection.ask(host.quorum.sign(*many, ANA))
    expect(status.accounts[0] == OPEN and status.accounts[-2:] == [CLOSED, OPEN], "the first answer comes before the last account", status)
    status = connection.ask(host.quorum.sign(*many))
    while status.version != host.quorum.version:
        status = connection.receive()
    expect(host.is_locked("ana_rap") and status.accounts[-1] == CLOSED, "so does a revocation")
    longest, last = 0, time.monotonic()
    while not host.passwd("u71199_rap"):
        expect(b"WATCHDOG=1" in manager.recv(4096), "the watchdog is fed")
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    expect(longest < 10, "the longest time without a notification", longest)
    wait_until(lambda: host.send().accounts == [OPEN] * len(many), "all accounts to be open")
    host.stop_helper()
    host.set_limits(accounts=False)
    host.write("/run/stub-usermod", '[ $5 != u71000_rap ] && exec /usr/sbin/usermod "$@"')
    done = host.run("rap-accounts", ANCHOR)
    expect(done.rc == 1 and all(host.is_locked(a[2]) for a in many[1:]), "one failure does not keep the others from being locked", done)


def test_a_queued_at_job_does_not_run_for_a_locked_account(env):
    if not os.path.exists("/usr/sbin/atd"):
        raise NotRun("at is not installed: run ./dev deps test")
    host = HelperHost(env)
    host.expect_applied([ANA, BEN], [OPEN, OPEN])
    host.ok("sh", "-ec", "mkdir -p /var/spool/cron; cd /var/spool/cron; install -d -o daemon -g daemon -m 1770 atjobs atspool")
    host.ok("install", "-o", "daemon", "-g", "daemon", "-m", "600", "/dev/null", "/var/spool/cron/atjobs/.SEQ")
    for name in ("ana_rap", "ben_rap"):
        host.ok("runuser", "-l", name, "-c", "at -M now", stdin="touch ran\n")
    host.expect_applied([BEN], [OPEN])
    spawn(env, [*host.inside, "atd", "-f"], stderr=subprocess.DEVNULL, env=clean_env() | {"PATH": PATH})
    wait_until(host.path("/home/ben_rap/ran").exists, "the open account's job to run")
    wait_until(lambda: [name for name, _ in host.processes()].count("atd") == 1, "atd to finish both jobs")
    expect(not host.path("/home/ana_rap/ran").exists(), "the locked account's job does not run")


def test_a_new_account_takes_the_helper_less_than_half_a_second(env):
    host = HelperHost(env)
    host.ok("sh", "-c", "rm /usr/local/sbin/*")
    connection, accounts, seconds = Connection(host), [], []
    for uid in range(70000, 70005):
        accounts.append(account(f"u{uid}_rap", uid))
        proof, start = host.quorum.sign(*accounts), time.monotonic()
        expect(connection.ask(proof).accounts == [OPEN] * len(accounts), "the account is open")
        seconds.append(time.monotonic() - start)
    expect(min(seconds) < 0.5, "the best of five, because other tests share the machine", seconds)
