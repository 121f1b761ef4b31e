/* Finds out what on this host loses the packets of WireGuard devices. */
#ifndef RAP_NODE_DOCTOR_GATEWAY_CAUSE_H
#define RAP_NODE_DOCTOR_GATEWAY_CAUSE_H

#include "node/doctor/doctor_path.h"
#include "node/doctor/gateway_probe.h"

/* Repeats a test that has failed, while the firewall is traced. Returns false if the test passes after all. Otherwise `ret` is
 * the failed check, whose text begins with `symptom`. */
bool gateway_find_cause(struct gateway_probe *p, const struct probe_target *target,
                        const char *symptom, struct cli_check *ret);
/* Returns true if another route takes a part of the device network. */
bool gateway_find_overlap(const struct gateway_plan *plan, struct cli_check *ret);
/* Returns true if the firewall's rules block WireGuard's port for other hosts, which no local packet can show. */
bool gateway_find_blocked_port(const struct gateway_probe *p, struct cli_check *ret);
/* Returns true if the running rap-net has not installed the rule that keeps devices on the floating address. */
bool gateway_find_former_rules(struct cli_check *ret);

void gateway_format_address(uint32_t address, char ret[INET_ADDRSTRLEN]);

#endif
