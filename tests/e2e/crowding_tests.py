"""Those who are not trusted, all at once. `tests/e2e/crowd` is the long run."""

from crowding import Crowd
from lib import need_root


def test_nobody_notices_what_a_crowd_of_strangers_members_and_relays_sends(env):
    need_root()
    Crowd(env).run(120 if env.long else 6, alone=env.long)
