#include "wire/messages/load_msg.h"

MSG_DEFINE(load_report, LOAD_REPORT_FIELDS)
