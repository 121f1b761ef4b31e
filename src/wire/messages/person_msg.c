#include "wire/messages/person_msg.h"

MSG_DEFINE(person_call, PERSON_CALL_FIELDS)
MSG_DEFINE(person_proof, PERSON_PROOF_FIELDS)
