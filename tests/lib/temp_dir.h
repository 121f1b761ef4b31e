/* Where a test creates its temporary files. raptest specifies the suite's own folder, which it also removes after a crash. */
#ifndef RAP_TESTS_TEMP_DIR_H
#define RAP_TESTS_TEMP_DIR_H

#ifndef TEST_TEMP_DIR
#define TEST_TEMP_DIR "/tmp"
#endif

#endif
