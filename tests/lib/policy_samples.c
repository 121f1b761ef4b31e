#include "lib/policy_fixture.h"

/* clang-format off */
const char *const policy_samples[3] = {
    POLICY_HEAD
    "users: {ana: {roles: [auditor, organization_user@acme]}}\n"
    "teams: {dev: {members: [ana]}, ops: {notify: 'file:ops'},\n"
    "        staff: {from: corp, group: Staff}}\n"
    "nodes: {web1: {roles: [relay-node, vpn-connector@acme]}}\n"
    "pools: {eu: {org: acme, nodes: [web1, web2], targets: [10.1.0.0/16, 10.3.0.7], title: "
    "Europe}}\n"
    "networks:\n"
    "  lan: {network: 10.30.0.0/16, nodes: [gateway], address: 10.30.0.9, nat: off, dns: "
    "[10.30.0.2],\n"
    "        network6: 'FD00:1:0::/64',\n"
    "        domain: [Lan.Example], search: [Lan., Corp.Example], labels: {site: a}, description: The office,\n"
    "        routes: {10.30.7.0/24: refuse, 10.30.8.1: {action: reach, priority: 5, class: "
    "bulk}}}\n"
    "  six: {network6: 'fd00:6::/48', nodes: [web2]}\n"
    "  far: {network: 10.40.0.0/16, real-network: 10.50.0.0/16, nodes: [web2], org: acme}\n"
    "  partner: {network: 10.60.0.0/16, nodes: [web2], peer: 'Endpoint = 192.0.2.1:1', credential: "
    "'file:wg'}\n"
    "resources:\n"
    "  box: {protocol: ssh, node: web1, target: 'localhost:22', labels: {env: test}, record: try,\n"
    "        description: 'A \"box\"', check: 60s}\n"
    "  desk: {protocol: rdp, node: web1, target: 'desk:3389', "
    "allow-legacy-rdp: yes}\n"
    "  wiki: {protocol: http, node: web1, target: 'wiki:80', identity: true, sso-callback: [/saml, /acs]}\n"
    "  vault: {protocol: https, node: web1, target: 'vault:443', tls-verify: ca}\n"
    "  pg: {org: acme, protocol: postgres, pool: eu, target: '10.1.0.5:5432', credential: 'file:pg'}\n"
    "grants:\n"
    "  g1: {team: dev, resource: box, login: [root, deploy], max-session: 120m, approval: true,\n"
    "       hours: 'mon-fri 08:00-18:00', record: try, confirm: 900s, devices: approved,\n"
    "       wireguard: deny, until: '2030-01-01T01:00:00+01:00'}\n"
    "  g2: {user: ana, resource: desk, clipboard: none, reviewers: ops}\n"
    "  g3: {node: web1, resource: lan, to: ['10.30.3.7/32:22,443', 'udp:10.30.4.0/24', '[fd00:1::7/128]:22,443']}\n"
    "  g4: {group: builders, labels: {env: test}, protocol: [SSH, postgres], db-role: [read, app], kube-group: ['team:dev']}\n"
    "  g5: {network: lan, resource: office}\n"
    "  g6: {team: dev, resource: 'acme/*', labels: {env: test}}\n",

    POLICY_HEAD "users: {ana: {roles: [organization_admin@acme]}, ben: {}}\n"
         "teams: {dev: {members: [ben]}, ops: {notify: 'mailto:ops@example.com'},\n"
         "        staff: {from: corp}}\n"
         "nodes: {web1: {roles: [vpn-connector]}}\n"
         "pools: {eu: {org: acme, nodes: [web2, gateway], targets: [10.1.0.0/17], title: EU}}\n"
         "networks:\n"
         "  lan: {network: 10.30.0.0/16, nodes: [gateway, web2], address: 10.30.0.9, nat: off, "
         "dns: [10.30.0.3],\n"
         "        network6: 'fd00:2::/64',\n"
         "        domain: [other.example, internal], search: [other.example], labels: {site: b}, description: Moved, routes: "
         "{10.30.7.0/24: around}}\n"
         "  far: {network: 10.41.0.0/16, nodes: [web2]}\n"
         "resources:\n"
         "  box: {protocol: ssh, node: web2, target: 'box:22', labels: {env: prod}, record: must, "
         "description: B, check: 5s}\n"
         "  desk: {protocol: vnc, pool: exits, target: 'desk:5900', credential: 'file:vnc'}\n"
         "  wiki: {protocol: http, node: web1, target: 'wiki:80', sso-callback: /login}\n"
         "  vault: {protocol: https, node: web1, target: 'vault:443', tls-verify: '"
         "AB12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12ab12'}\n"
         "  acme/pg: {protocol: postgres, node: web1, target: '10.1.0.5:5432'}\n"
         "grants:\n"
         "  g1: {team: dev, labels: {env: prod}, login: none, max-session: 1h, hours: 'sat-sun "
         "08:00-18:00',\n"
         "       record: must, confirm: 24h, wireguard: allow, until: '2031-01-01T00:00:00Z'}\n"
         "  g2: {user: ben, resource: desk, clipboard: in, reviewers: dev}\n"
         "  g3: {node: web2, resource: lan, to: ['10.30.5.0/24']}\n"
         "  g4: {group: builders, resource: 'b*', labels: {env: prod}, protocol: any, db-role: none, kube-group: [view]}\n"
         "  g5: {network: office, resource: lan}\n"
         "  g6: {team: ops, resource: 'acme/*'}\n",

    POLICY_HEAD
    "users: {ana: {}}\nteams: {dev: {}, ops: {}, staff: {}}\nnodes: {web1: {}}\npools: {eu: {org: acme}}\n"
    "networks: {lan: {network: 10.30.0.0/16, nodes: [web2], address: 10.30.0.9, nat: off}}\n"
    "resources: {box: {protocol: ssh, node: web2}, desk: {protocol: vnc, pool: exits, target: "
    "'desk:5900'},\n"
    "            wiki: {protocol: http, node: web1, target: 'wiki:80'},\n"
    "            vault: {protocol: https, node: web1, target: 'vault:443'}}\n"
    "grants: {g1: {team: dev, resource: box}, g2: {user: ana, resource: desk, approval: true},\n"
    "         g3: {node: web2, resource: lan},\n"
    "         g4: {group: builders, resource: 'b*'}}\n",
};
/* clang-format on */

enum { USERS = POLICY_RANDOM_USERS, TEAMS = 3, RESOURCES = POLICY_RANDOM_RESOURCES };

void policy_write_random(struct prng *rng, struct buf *out)
{
    static const char *const terms[] = {"",
                                        "",
                                        ", approval: true",
                                        ", login: [root]",
                                        ", login: [deploy, root], max-session: 1h",
                                        ", login: none"};
    static const char *const targets[] = {"resource: r0",  "resource: r1",      "resource: r2",
                                          "resource: r3",  "labels: {env: e0}", "labels: {env: e1}",
                                          "resource: 'r*'"};
    buf_add_str(out, POLICY_HEAD "teams:\n");
    for (int t = 0; t < TEAMS; t++) {
        buf_addf(out, "  t%d: {members: [", t);
        for (int u = 0; u < USERS; u++) {
            if (prng_below(rng, 3) == 0) {
                buf_addf(out, "u%d, ", u);
            }
        }
        buf_add_str(out, "]}\n");
    }
    buf_add_str(out, "resources:\n");
    for (int r = 0; r < RESOURCES; r++) {
        buf_addf(out, "  r%d: {protocol: ssh, node: web1, labels: {env: e%d}}\n", r,
                 (int)prng_below(rng, 3));
    }
    buf_add_str(out, "grants:\n");
    for (int g = 0; g < 8; g++) {
        const bool team = prng_below(rng, 2) == 0;
        if (prng_below(rng, 3) != 0) {
            buf_addf(out, "  g%d: {%s%d, %s%s}\n", g, team ? "team: t" : "user: u",
                     (int)prng_below(rng, team ? TEAMS : USERS),
                     targets[prng_below(rng, ARRAY_SIZE(targets))],
                     terms[prng_below(rng, ARRAY_SIZE(terms))]);
        }
    }
}

char *policy_of_many(size_t teams, size_t users, const char *more_users)
{
    struct buf text;
    buf_init(&text, 1u << 20);
    buf_addf(&text, POLICY_HEAD "users:\n%s", more_users);
    for (size_t i = 0; i < users; i++) {
        buf_addf(&text, "  u%zu: {}\n", i);
    }
    buf_add_str(&text, "teams:\n");
    for (size_t i = 0; i < teams; i++) {
        buf_addf(&text, "  t%zu: {}\n", i);
    }
    char *copy = xstrdup(buf_cstr(&text));
    buf_fini(&text);
    return copy;
}
