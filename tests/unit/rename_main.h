/* Renames `main` to the value of UNIT_MAIN (cmake/unit_tests.cmake). gcc does not use a precompiled header if the command line
 * defines a name that the header knows. So -Dmain is not possible, and this file must not contain UNIT_MAIN as one token. */
#ifndef RAP_TESTS_UNIT_RENAME_MAIN_H
#define RAP_TESTS_UNIT_RENAME_MAIN_H

#define main UNIT_##MAIN

#endif
