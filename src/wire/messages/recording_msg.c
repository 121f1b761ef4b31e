#include "wire/messages/recording_msg.h"

MSG_DEFINE(recording_ask, RECORDING_ASK_FIELDS)
MSG_DEFINE(recording_part, RECORDING_PART_FIELDS)
