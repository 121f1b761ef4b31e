"""Tests of stored data create their objects with old releases, and those before 0.3.0 have other names for some commands."""

import os
import re

RELEASES = ("9e0db4a", "abb2254", "c5a8116a", "87c776b1")

# Every row that matches the start of the command line applies, in this order.
NAMES = ((r"node pending --status all", "request list"),
         (r"node (approve|reject)", r"request \1"),
         (r"node role add", "role assign"),
         (r"node role remove", "role unassign"),
         (r"node role", "role"),
         (r"node set (\S+) --group", r"node group \1"),
         (r"subnet set (\S+) --enabled off", r"subnet disable \1"),
         (r"subnet", "vpn"),
         (r"sso", "idp"),
         (r"mfa", "factor"),
         (r"ls", "whoami"),
         (r"apply", "apply --file"),
         (r"device wireguard add", "device add --wireguard"),
         (r"device wireguard list", "device mine"),
         (r"device wireguard", "device"))


def words_for(program, args):
    """The words of a present command line as that program knows them."""
    words = [str(word) for word in args]
    if os.path.basename(os.path.dirname(program)) not in RELEASES:
        return words
    for present, old in NAMES:
        count = len(present.split())
        if match := re.fullmatch(present, " ".join(words[:count])):
            words[:count] = match.expand(old).split()
    return words
