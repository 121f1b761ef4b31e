"""A test host that runs Debian's own kernel under QEMU. It has the interface of the hosts in hosts.py, and shares their network.
Without KVM it is many times slower than they are, so use it only for tests that depend on the kernel."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import pickle
import socket
import subprocess
import threading
import time

from hosts import HERE, Failure, Host, die_with_parent, expect  # first: it extends the import path
from netns import ip

LIMIT_S = 600  # for any one step, on an emulated CPU
KERNEL_OPTIONS = ["console=ttyS0", "quiet", "panic=-1", "net.ifnames=0", f"systemd.default_timeout_start_sec={LIMIT_S}",
                  # The rest saves time under emulation. With fixed addresses, QEMU translates each library only once.
                  "norandmaps", "mitigations=off", "cryptomgr.notests", "init_on_alloc=0", "nowatchdog", "no_timer_check", "tsc=reliable"]
APPARMOR = ["lsm=landlock,yama,apparmor"]
SELINUX = ["lsm=landlock,yama,selinux"]  # enforcing, unless the option enforcing=0 is added


def accelerators():
    """Some cloud machines have a /dev/kvm without hardware virtualization. QEMU accepts it, but a stock kernel cannot boot."""
    with open("/proc/cpuinfo", encoding="ascii") as f:
        has_hardware = {"vmx", "svm"} & set(f.read().split())
    return ["-accel", "kvm", "-accel", "tcg"] if has_hardware else ["-accel", "tcg"]


class Agent:
    """The connection to machine_agent.py during one boot. Several threads can use it at once."""

    def __init__(self, connection):
        self.connection, self.sending, self.numbers = connection, threading.Lock(), itertools.count(1)
        self.ready = concurrent.futures.Future()
        self.waiting = {0: self.ready}
        threading.Thread(target=self.receive, daemon=True).start()

    def receive(self):
        with contextlib.suppress(OSError, EOFError, pickle.UnpicklingError), self.connection.makefile("rb") as answers:
            while True:
                number, result = pickle.load(answers)
                self.waiting.pop(number).set_result(result)
        with self.sending:
            self.connection.close()
            for answer in self.waiting.values():
                answer.set_exception(ConnectionError("the machine is off"))

    def execute(self, command, environment, stdin, timeout):
        answer = concurrent.futures.Future()
        with self.sending:
            number = next(self.numbers)
            self.waiting[number] = answer
            self.connection.sendall(pickle.dumps((number, command, environment, stdin, timeout), protocol=4))
        return answer.result(timeout + 10)


class Machine(Host):
    """A new machine is off. At its first start, it takes over the interfaces and addresses of its network namespace."""

    command_limit_s = LIMIT_S

    def __init__(self, fleet, name, kernel_options=APPARMOR):
        super().__init__(fleet, name, subprocess.check_output([os.path.join(HERE, "machine_image")], text=True).strip())
        self.kernel_options, self.addresses, self.gateway, self.agent = kernel_options, [], None, None
        self.disk, self.console = os.path.join(self.upper, "disk"), os.path.join(self.upper, "console")
        subprocess.run(["cp", "--sparse=always", os.path.join(self.root, "disk"), self.disk], check=True)
        fleet.hosts.append(self)

    def bridge_interfaces(self):
        self.gateway = json.loads(ip("-n", self.space, "-j", "route", "show", "default"))[0]["gateway"]
        interfaces = [i for i in json.loads(ip("-n", self.space, "-j", "-4", "address")) if i["ifname"] != "lo"]
        for n, interface in enumerate(interfaces):
            self.addresses.append("{local}/{prefixlen}".format(**interface["addr_info"][0]))
            for command in (f"address flush dev {interface['ifname']}", f"link add bridge{n} up type bridge", f"tuntap add tap{n} mode tap",
                            f"link set tap{n} up master bridge{n}", f"link set {interface['ifname']} master bridge{n}"):
                ip("-n", self.space, *command.split())

    def qemu_command(self, agent_fd):
        options = [*KERNEL_OPTIONS, *self.kernel_options, f"systemd.hostname={self.name}",
                   f"addresses={','.join(self.addresses)}", f"gateway={self.gateway}"]
        # QEMU uses the first accelerator that works. Later CPU models have vector instructions that are slow to emulate.
        command = ["qemu-system-x86_64", *accelerators(), "-cpu", "Westmere", "-m", "1536",
                   "-nodefaults", "-no-reboot", "-display", "none", "-serial", "stdio",
                   "-kernel", f"{self.root}/kernel", "-initrd", f"{self.root}/initramfs", "-append", " ".join(options),
                   "-drive", f"file={self.disk},format=raw,if=virtio", "-device", "virtio-rng-pci", "-device", "virtio-serial-pci",
                   "-chardev", f"socket,id=agent,fd={agent_fd}", "-device", "virtserialport,chardev=agent"]
        for n in range(len(self.addresses)):
            command += ["-netdev", f"tap,id=net{n},ifname=tap{n},script=no,downscript=no", "-device", f"virtio-net-pci,netdev=net{n},romfile="]
        return command

    def start(self):
        if not self.addresses:
            self.bridge_interfaces()
        ours, theirs = socket.socketpair()
        with theirs, open(self.console, "wb") as console:
            self.outer = subprocess.Popen(["nsenter", f"--net=/run/netns/{self.space}", *self.qemu_command(theirs.fileno())],
                                          stdin=subprocess.DEVNULL, stdout=console, stderr=console, pass_fds=[theirs.fileno()],
                                          preexec_fn=die_with_parent)
        self.booted, self.agent, self.pid = time.monotonic(), Agent(ours), None

    def wait_up(self):
        try:
            self.agent.ready.result(LIMIT_S)
        except OSError as e:
            with open(self.console, encoding="utf-8", errors="replace") as f:
                raise Failure(f"{self.name} did not boot. Its console shows:\n{f.read()[-4000:]}") from e
        self.pid = self.outer.pid
        self.run("sh", "-c", f"printf '127.0.0.1 localhost\\n{self.ip} {self.name}\\n' >/etc/hosts")

    def cut_power(self):
        """The guest loses its page cache. The disk keeps every write that it has received."""
        self.outer.kill()
        self.outer.wait()
        self.outer = None

    def power_off(self):
        if self.outer is not None:
            self.search_journal()
            self.cut_power()

    def shut_down(self):
        self.search_journal()
        with contextlib.suppress(Failure):  # systemd may stop the agent before it answers.
            self.run("systemctl", "poweroff")
        try:
            self.outer.wait(LIMIT_S)
        except subprocess.TimeoutExpired as e:
            raise Failure(f"{self.name} does not shut down") from e
        self.outer = None

    def execute(self, command, environment, stdin, timeout):
        try:
            result = self.agent.execute(command, environment, stdin.encode() if isinstance(stdin, str) else stdin, timeout)
        except OSError as e:
            raise Failure(f"{self.name}: {' '.join(command)}: no answer from the machine: {e!r}") from e
        if result is None:
            raise subprocess.TimeoutExpired(command, timeout)
        status, out, err = result
        return subprocess.CompletedProcess(command, status, out.decode(errors="replace"), err.decode(errors="replace"))

    def copy_in(self, path, to):
        with open(path, "rb") as f:
            self.run("sh", "-ec", 'to=$1; [ ! -d "$to" ] || to=$to/$2; cat >"$to"; chmod "$3" "$to"',
                     "sh", to, os.path.basename(path), f"{os.stat(path).st_mode & 0o777:o}", stdin=f.read())
        return to

    def describe(self):
        """Returns the versions of the running kernel and systemd, and the accelerator."""
        kernel, systemd, accelerator = self.run("sh", "-ec", "uname -r; systemctl show --value -p Version -p Virtualization").out.split()
        expect(accelerator in ("kvm", "qemu"), "the guest knows its hypervisor", accelerator)
        return f"Linux {kernel} and systemd {systemd}, {'with' if accelerator == 'kvm' else 'without'} KVM"
