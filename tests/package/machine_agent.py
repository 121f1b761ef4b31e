#!/usr/bin/python3 -IS
"""Runs in a virtual machine, and executes the commands that machine.py sends over a virtio serial port. A test can therefore
break the guest's network and still look inside. Requests and answers are pickled tuples, and commands run concurrently."""

import glob
import os
import pickle
import subprocess
import threading

PORT = os.open(glob.glob("/dev/vport*p1")[0], os.O_RDWR)
REQUESTS, ANSWERS, ANSWERING = open(PORT, "rb"), open(PORT, "wb", closefd=False), threading.Lock()


def answer(number, result):
    with ANSWERING:
        pickle.dump((number, result), ANSWERS, protocol=4)
        ANSWERS.flush()


def execute(number, command, environment, stdin, timeout):
    """Answers with the exit status and both outputs, or with None after the timeout."""
    try:
        done = subprocess.run(command, env=environment, input=stdin, stdin=subprocess.DEVNULL if stdin is None else None,
                              capture_output=True, timeout=timeout, check=False)
        answer(number, (done.returncode, done.stdout, done.stderr))
    except subprocess.TimeoutExpired:
        answer(number, None)
    except OSError as e:
        answer(number, (127, b"", str(e).encode()))


answer(0, "ready")
while True:
    threading.Thread(target=execute, args=pickle.load(REQUESTS), daemon=True).start()
