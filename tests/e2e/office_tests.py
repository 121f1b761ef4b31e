"""Many people behind one node. `tests/e2e/endure people` is the long run."""

from office import Office


def test_each_session_of_many_people_is_in_the_audit_once_with_its_bytes(env):
    Office(env, people=12, services=6).run(rounds=5, at_once=12, visits=4, longest_s=0.5)


def test_people_who_all_come_at_once_are_served_by_a_node_with_a_slow_disk(env):
    """Each new lease is a new configuration of that node."""
    office = Office(env, people=8, services=6)
    office.disk.fail("sync WAIT node.db 600")  # A commit has four syncs, and a node that is silent for 4 s loses its sessions.
    office.run(rounds=1, at_once=48, visits=1, longest_s=0.5)
