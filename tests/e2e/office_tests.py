"""Many people behind one node. `tests/e2e/endure people` is the long run."""

from office import Office


def test_each_session_of_many_people_is_in_the_audit_once_with_its_bytes(env):
    Office(env, people=12, services=6).run(rounds=5, at_once=12, visits=4, longest_s=0.5)
