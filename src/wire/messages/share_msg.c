#include "wire/messages/share_msg.h"

MSG_DEFINE(share_sample, SHARE_SAMPLE_FIELDS)
