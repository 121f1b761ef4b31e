/* docs/reference/openapi.yaml, read as a program reads it. That it is what the rows give, tools/openapi --check says. */
#include "base/base.h"
#include "wire/method.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <yaml.h>

#include <cmocka.h>

static yaml_document_t doc;

static int load(void **state)
{
    yaml_parser_t parser;
    FILE *f = fopen(RAP_SOURCE_DIR "/docs/reference/openapi.yaml", "rb");
    (void)state;
    assert_non_null(f);
    assert_int_equal(yaml_parser_initialize(&parser), 1);
    yaml_parser_set_input_file(&parser, f);
    assert_int_equal(yaml_parser_load(&parser, &doc), 1);
    yaml_parser_delete(&parser);
    assert_int_equal(fclose(f), 0);
    return 0;
}

static int unload(void **state)
{
    (void)state;
    yaml_document_delete(&doc);
    return 0;
}

static const char *text(const yaml_node_t *n)
{
    return n != NULL && n->type == YAML_SCALAR_NODE ? (const char *)n->data.scalar.value : "";
}

/* What a mapping has under that key; NULL: nothing. */
static yaml_node_t *at(const yaml_node_t *n, const char *key, size_t len)
{
    if (n == NULL || n->type != YAML_MAPPING_NODE) {
        return NULL;
    }
    for (yaml_node_pair_t *p = n->data.mapping.pairs.start; p < n->data.mapping.pairs.top; p++) {
        const char *name = text(yaml_document_get_node(&doc, p->key));
        if (strlen(name) == len && memcmp(name, key, len) == 0) {
            return yaml_document_get_node(&doc, p->value);
        }
    }
    return NULL;
}

static yaml_node_t *under(const yaml_node_t *n, const char *key)
{
    return at(n, key, strlen(key));
}

/* Itself, or what its $ref leads to; NULL when that is nowhere. */
static yaml_node_t *followed(yaml_node_t *n)
{
    const char *ref = text(under(n, "$ref"));
    if (ref[0] == '\0') {
        return n;
    }
    yaml_node_t *found = yaml_document_get_root_node(&doc);
    for (const char *p = ref + 2; found != NULL && *p != '\0'; p += strspn(p, "/")) {
        size_t len = strcspn(p, "/");
        found = at(found, p, len);
        p += len;
    }
    return found;
}

static void test_every_reference_leads_somewhere(void **state)
{
    int refs = 0;
    (void)state;
    for (int i = 1; yaml_document_get_node(&doc, i) != NULL; i++) {
        yaml_node_t *n = yaml_document_get_node(&doc, i);
        refs += under(n, "$ref") != NULL;
        if (followed(n) == NULL) {
            fail_msg("openapi.yaml: %s leads nowhere", text(under(n, "$ref")));
        }
    }
    assert_true(refs > 100);
}

/* YAML's keys are unique: common readers refuse a file where one is not. */
static void test_no_mapping_has_a_key_twice(void **state)
{
    (void)state;
    for (int i = 1; yaml_document_get_node(&doc, i) != NULL; i++) {
        yaml_node_t *n = yaml_document_get_node(&doc, i);
        if (n->type != YAML_MAPPING_NODE) {
            continue;
        }
        for (yaml_node_pair_t *p = n->data.mapping.pairs.start; p < n->data.mapping.pairs.top;
             p++) {
            const char *key = text(yaml_document_get_node(&doc, p->key));
            if (under(n, key) != yaml_document_get_node(&doc, p->value)) {
                fail_msg("openapi.yaml:%zu: %s is there twice", n->start_mark.line + 1, key);
            }
        }
    }
}

static bool has_parameter(yaml_node_t *operation, const char *name)
{
    yaml_node_t *list = under(operation, "parameters");
    assert_non_null(list);
    for (yaml_node_item_t *i = list->data.sequence.items.start; i < list->data.sequence.items.top;
         i++) {
        if (strcmp(text(under(followed(yaml_document_get_node(&doc, *i)), "name")), name) == 0) {
            return true;
        }
    }
    return false;
}

static void test_every_method_is_described_with_what_it_takes(void **state)
{
    yaml_node_t *paths = under(yaml_document_get_root_node(&doc), "paths");
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        char verb[16] = "", status[8];
        for (size_t i = 0; m->http[i] != '\0'; i++) {
            verb[i] = (char)tolower((unsigned char)m->http[i]);
        }
        yaml_node_t *o = under(under(paths, m->path), verb);
        yaml_node_t *media = under(under(under(o, "requestBody"), "content"), "application/json");
        (void)snprintf(status, sizeof status, "%d", m->status);
        if (followed(under(under(o, "responses"), status)) == NULL) {
            fail_msg("openapi.yaml: %s %s has no answer %s", m->http, m->path, status);
        }
        assert_true(has_parameter(o, "stale") == (m->kind == METHOD_READ));
        assert_true(has_parameter(o, "Idempotency-Key") == (m->kind == METHOD_CHANGE));
        for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
            const char *name = m->fields[i].name;
            bool there = m->fields[i].in == METHOD_BODY
                             ? under(under(under(media, "schema"), "properties"), name) != NULL
                             : has_parameter(o, name);
            if (!there) {
                fail_msg("openapi.yaml: %s %s lacks %s", m->http, m->path, name);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_reference_leads_somewhere),
        cmocka_unit_test(test_no_mapping_has_a_key_twice),
        cmocka_unit_test(test_every_method_is_described_with_what_it_takes),
    };
    return cmocka_run_group_tests(tests, load, unload);
}
