#include "wire/messages/copy_msg.h"

MSG_DEFINE(copies_held, COPIES_HELD_FIELDS)
MSG_DEFINE(config_copy, CONFIG_COPY_FIELDS)
MSG_DEFINE(copy_ask, COPY_ASK_FIELDS)
MSG_DEFINE(copy_answer, COPY_ANSWER_FIELDS)
