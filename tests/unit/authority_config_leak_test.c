/* `rap config leak`: a list that is added to what nodes are told is in it, or this says so. */
#include "authority/api/config_leak.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
/* after the four above */
#include <cmocka.h>

static void test_each_list_that_nodes_are_told_is_listed(void **state)
{
    size_t lists = 0, listed = 0;
    (void)state;
    for (const struct leak_list *l = leak_lists; l->field != NULL; l++) {
        assert_true(l->item == NULL || l->item->size <= LEAK_ITEM_MAX);
        listed++;
    }
    for (size_t i = 0; i < config_body_desc.count; i++) {
        const struct msg_field *f = &config_body_desc.fields[i];
        const struct leak_list *l = leak_lists;
        while (l->field != NULL && strcmp(l->field, f->name) != 0) {
            l++;
        }
        if (f->type == MSG_LIST && l->field == NULL) {
            fail_msg("\"%s\" of config_body is not in leak_lists (authority/api/config_leak.c)",
                     f->name);
        }
        lists += f->type == MSG_LIST;
    }
    assert_int_equal(lists, listed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_list_that_nodes_are_told_is_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
