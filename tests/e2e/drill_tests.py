"""No single node takes a service down, unless `rap doctor` lists it. RAP_DRILL_SEED=N repeats the plan of a long run."""

import os
import subprocess

import drill_users
from drill import Drill
from drill_cluster import DrillCluster
from drill_plan import Plan
from kubernetes_lab import KubernetesLab
from lib import CHECKOUT


def seed_of_commit():
    commit = subprocess.run([os.path.join(CHECKOUT, "tools/source_commit")], capture_output=True, text=True, check=False).stdout
    return int(os.environ.get("RAP_DRILL_SEED") or int(commit[:7] or "0", 16))


def drill_with_every_user(env, plan, *run_args):
    print(f"    {plan}")
    lab = KubernetesLab(env, kubelet=False)
    c = DrillCluster(env, plan, *run_args)
    laptop = drill_users.Laptop(c, "ana").sign_in()
    Drill(c, [*drill_users.cli_users(c), *drill_users.service_account(c), *drill_users.tcp_user(laptop), *drill_users.relayed_user(c),
              *drill_users.ssh_user(c, laptop), *drill_users.postgres_user(c, laptop), *drill_users.kubernetes_user(c, laptop, lab),
              *drill_users.desktop_user(c, laptop), *drill_users.tunnel_users(c), *drill_users.browser_users(c),
              *drill_users.wireguard_users(c)]).run()


def test_short_drill_harms_users_only_as_listed(env):
    """The only member of the pool, which is also the active router, is frozen. Then an ingress node is killed."""
    plan = Plan(2636, weakened=1)
    del plan.losses[2:]
    print(f"    {plan}")
    c = DrillCluster(env, plan, "--agent-heartbeat", "1s")
    Drill(c, [*drill_users.relayed_user(c), *drill_users.tunnel_users(c), *drill_users.browser_users(c)]).run()


def test_drill_of_a_redundant_cluster_harms_no_user(env):
    """With the default heartbeat, users must recover long before the control plane reports the node as offline."""
    drill_with_every_user(env, Plan(seed_of_commit(), weakened=0))


def test_drill_of_a_weakened_cluster_harms_users_only_as_listed(env):
    drill_with_every_user(env, Plan(seed_of_commit(), weakened=3), "--agent-heartbeat", "2s")
