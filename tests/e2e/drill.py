"""A failover drill: takes down the nodes of a cluster in turn, and compares the harm to users with the list of single points."""

import time

from drill_plan import depends_on, harm, harmless, late_attempts, missed, outage
from lib import Failure, expect, run_rap, wait_until


class Drill:
    def __init__(self, c, users):
        self.c, self.users = c, users

    def run(self):
        for user in self.users:
            user.thread.start()
        try:
            self.wait_until_all_work()
            self.c.weaken()
            for name, manner in self.c.plan.losses:
                self.lose(name, manner)
        finally:
            for user in self.users:
                user.stopped = True
            self.wake_users()
            for user in self.users:
                user.thread.join()

    def wake_users(self):
        for user in self.users:
            user.wake.set()

    @staticmethod
    def all_work(users, since):
        waiting = {user.name: user.attempts[-1:] for user in users if not user.works(since)}
        expect(not waiting, "these users work", *waiting.items())
        return True

    def wait_until_all_work(self):
        since = time.monotonic()
        self.wake_users()
        wait_until(lambda: self.all_work(self.users, since), "every user to work", 60, every=0.1)

    def single_points(self):
        """The list, once it has no entry for a function that the plan leaves redundant."""
        def settled():
            admin = self.c.admin()
            listed = run_rap(*admin.prefix, admin.rap, "doctor", "-o", "json", "--data-dir", admin.dir).json.get("single_points")
            expect(listed and listed["evaluated"] and not listed["omitted"] and not listed["unreported_count"], "rap doctor has the whole list", listed)
            stale = [entry for entry in listed["items"] if entry["kind"] not in self.c.plan.weak_functions]
            expect(not stale, "no redundant function is listed", *stale)
            return listed
        return wait_until(settled, "the list of single points", every=1)["items"]

    def observe(self, event, entries, since, done):
        """Waits for done(), and fails as soon as a user is harmed whom none of the entries concerns."""
        wait_until(lambda: missed(self.users, entries, since) or done(), f"the users' results after {event}", 90, every=0.2)
        if unexpected := missed(self.users, entries, since):
            raise Failure(f"{self.c.plan}\nafter {event}, users did not recover in time, and the list of single points missed it" +
                          "".join(f"\n    {name}: {error}" for name, error in unexpected.items()) + f"\n    listed: {entries}")

    def lose(self, name, manner):
        self.wait_until_all_work()
        entries = [entry for entry in self.single_points() if entry["node_name"] == name]
        concerned = [user for user in self.users if any(depends_on(user, entry) for entry in entries)]
        others = [user for user in self.users if user not in concerned]
        self.c.take_down(name, manner)
        event, since = f"{name} was {manner}", time.monotonic()
        self.wake_users()
        # A user can also be harmed by the cluster's reaction, so a success counts only after the cluster has noticed the loss.
        if any(entry["kind"] == "quorum" for entry in entries):
            self.observe(event, entries, since, lambda: any(harm(user, since) for user in concerned) or self.all_late(concerned, since))
        else:
            self.observe(event, entries, since, lambda: self.c.health_of(name) != "healthy")
        noticed = time.monotonic()
        self.wake_users()
        self.observe(event, entries, since, lambda: self.all_late(concerned, since) and self.all_work(others, noticed))
        wrong = harmless(self.users, entries, since)
        expect(not wrong, f"{self.c.plan}\n{event} without the harm that the list of single points predicts", *wrong)
        self.report(event, entries, since)

        self.c.restore(name, manner)
        since = time.monotonic()
        self.c.wait_healthy(name)
        for user in concerned:
            if user.session:
                user.session.resume()
        healthy = time.monotonic()
        self.wake_users()
        self.observe(f"{name} returned", entries, since, lambda: self.all_work(self.users, healthy))
        self.report(f"{name} returned", [], since)

    @staticmethod
    def all_late(users, since):
        return all(late_attempts(user, since) for user in users)

    def report(self, event, entries, since):
        kinds = f" (listed: {', '.join(entry['kind'] for entry in entries)})" if entries else ""
        results = [f"{user.name} {'down' if user.attempts[-1].error else f'{seconds:.1f} s'}"
                   for user in self.users if (seconds := outage(user, since))]
        print(f"    {event}{kinds}, watched for {time.monotonic() - since:.0f} s: {', '.join(results) or 'no attempt failed'}", flush=True)
