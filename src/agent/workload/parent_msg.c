#include "agent/workload/parent_msg.h"

MSG_DEFINE(parent_order, PARENT_ORDER_FIELDS)
MSG_DEFINE(parent_told, PARENT_TOLD_FIELDS)
