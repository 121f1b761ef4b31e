#include "agent/workload/artifact_msg.h"

MSG_DEFINE(artifact_offer, ARTIFACT_OFFER_FIELDS)
MSG_DEFINE(artifact_version, ARTIFACT_VERSION_FIELDS)
MSG_DEFINE(artifact_journal, ARTIFACT_JOURNAL_FIELDS)
