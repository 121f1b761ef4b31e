/* Release channels, and the node groups that follow them. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(channel, COL("CHANNEL", "id", TEXT, "candidate, current or stable")
       COL("RELEASE", "version", TEXT, "The node release in the channel; null if the channel is empty")
       COL("GROUPS", "group_names", LIST, "The node groups that follow the channel")
       COL("NODES", "nodes_count", NUMBER, "The number of nodes that follow the channel and are not pinned")
       COL("ROLLOUT", "rollout_version", TEXT, "The release of the channel's last rollout")
       COL("STATE", "rollout_status", STATE, "The state of the channel's last rollout")
       KEYS(TEXT, "rollout_id"))
ANSWER(channel_follower, KEYS(TEXT, "group_id group_name")
       KEYS(TEXT, "channel", "The channel that is set on the group itself, or null"))

QUERY(channel, list, channels, AUDITOR, "/v1/channels", "List the release channels and the groups that follow them",
    .fields = {PAGE}, .many = true)

CHANGE(channel, follow, CHANNEL_FOLLOW, PLATFORM_ADMIN, "POST", "/v1/channel-followers/{id}", 200,
    "Make a node group follow a release channel", .fields = {ID("G"), WORD("channel", "candidate|current|stable", "")},
    .details = "The nodes of the group and of its subgroups install the channel's release, even if it is older than "
        "their own. They then receive each release that enters the channel, and cluster rollouts skip them. A "
        "subgroup can follow another channel.",
    .answer = "channel_follower", .done = "Group {id} now follows channel {channel}.")

CHANGE(channel, unfollow, CHANNEL_FOLLOW, PLATFORM_ADMIN, "DELETE", "/v1/channel-followers/{id}", 200,
    "Stop a node group from following a release channel", .fields = {ID("G")},
    .details = "The nodes then follow the channel of a parent group. Without such a channel, they install the release "
        "of the last cluster rollout.",
    .answer = "channel_follower", .done = "Group {id} no longer follows a channel of its own.")

EVENTS("group_channel_changed")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_CHANNEL_H)
#define RAP_WIRE_NOUN_CHANNEL_H

#include "wire/limits.h"
#include "wire/msg.h"

#define CHANNEL_FOLLOW_FIELDS(X, T)         \
    X(T, 1, ID, group_id, 0, MSG_REQUIRED)  \
    X(T, 2, STR, channel, 16, 0) /* absent: the group follows no channel */
MSG_DECLARE(channel_follow, CHANNEL_FOLLOW_FIELDS)

#endif
