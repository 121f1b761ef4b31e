/* The first byte of an input of fuzz_sign_in: a protocol, and the settings of the resource. */
#ifndef RAP_TESTS_FUZZ_SIGN_IN_OPTIONS_H
#define RAP_TESTS_FUZZ_SIGN_IN_OPTIONS_H

enum login_option {
    LOGIN_VNC,
    LOGIN_HTTP,
    LOGIN_POSTGRES,
    LOGIN_MYSQL,
    LOGIN_KUBERNETES,
    LOGIN_PROTOCOL_MASK = 7,
    LOGIN_REQUIRES_TLS = 8,
    LOGIN_WITH_IDENTITY = 16,
    LOGIN_UNRECORDED = 32,
};

#endif
