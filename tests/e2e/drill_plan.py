"""What a seed chooses for a failover drill, and the rules that judge each loss. Nothing here starts a process."""

import collections
import random

AUTHORITIES, INGRESSES, GATEWAYS, SERVERS = ("a1", "a2", "a3"), ("i1", "i2"), ("g1", "g2"), ("s1", "s2")
MANNERS = ("killed", "frozen", "cut off")

# A weakness takes one node out of some functions. The functions have the names of the kinds in the list of single points.
WEAKNESSES = {
    AUTHORITIES: {"is offline": {"quorum", "signing"}},
    INGRESSES: {"is offline": {"web_ingress"}, "is no ingress": {"web_ingress"}, "has no certificate": {"web_ingress"}},
    GATEWAYS: {"is offline": {"wireguard_gateway", "relay"}, "is no gateway": {"wireguard_gateway"}, "is no relay": {"relay"}},
    SERVERS: {"is offline": {"pool", "subnet", "exit_node"}, "is not in the pool": {"pool"}, "lacks a secret": {"pool"},
              "cannot reach a target": {"pool"}, "is no subnet router": {"subnet"}, "is no exit node": {"exit_node"}},
}

Attempt = collections.namedtuple("Attempt", "began ended error")


class Plan:
    """`weaknesses` maps a node to what is wrong with it. `losses` lists each running node with the manner of its loss."""

    def __init__(self, seed, weakened):
        choose = random.Random(seed)
        self.seed, self.weaknesses, self.weak_functions = seed, {}, set()
        for group in choose.sample(list(WEAKNESSES), weakened):
            weakness = choose.choice(list(WEAKNESSES[group]))
            self.weaknesses[choose.choice(group)] = weakness
            self.weak_functions |= WEAKNESSES[group][weakness]
        victims = [name for group in WEAKNESSES for name in group if self.weaknesses.get(name) != "is offline"]
        choose.shuffle(victims)
        self.losses = [(name, choose.choice(MANNERS)) for name in victims]

    def without(self, weakness, names):
        return [name for name in names if self.weaknesses.get(name) != weakness]

    def __str__(self):
        weaknesses = ", ".join(f"{name} {weakness}" for name, weakness in self.weaknesses.items()) or "fully redundant"
        return f"seed {self.seed}: {weaknesses}; " + ", ".join(f"{name} {manner}" for name, manner in self.losses)


def depends_on(user, entry):
    """`user.needs` maps each function that the user depends on to the object's name, or to None if there is only one."""
    if entry["kind"] not in user.needs:
        return False
    return user.needs[entry["kind"]] in (None, *entry["subjects"])


def late_attempts(user, since):
    return [a for a in user.attempts if a.began > since + user.limit]


def harm(user, since):
    """The first attempt that failed although it began after the user's time limit, or None."""
    return next((a for a in late_attempts(user, since) if a.error), None)


def outage(user, since):
    """The seconds until the end of the first success after the last failure. It is 0 if no attempt failed."""
    attempts = [a for a in user.attempts if a.ended > since]
    failed = [i for i, a in enumerate(attempts) if a.error]
    return attempts[min(failed[-1] + 1, len(attempts) - 1)].ended - since if failed else 0


def missed(users, entries, since):
    """The users who are harmed although no entry of the victim concerns them, with the failed attempt."""
    return {user.name: attempt.error for user in users
            if (attempt := harm(user, since)) and not any(depends_on(user, entry) for entry in entries)}


def harmless(users, entries, since):
    """The entries of the victim that claim a harm which no user has suffered. Each listed subject must have been lost."""
    def confirmed(entry):
        lost = {user.needs[entry["kind"]] for user in users if depends_on(user, entry) and harm(user, since)}
        used = {user.needs[entry["kind"]] for user in users if depends_on(user, entry)}
        return lost and lost == used
    return [entry for entry in entries if not confirmed(entry)]
