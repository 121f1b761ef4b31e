/* The YAML reader, and the formats that are built on it. */
#include "fuzz/fuzz.h"

#include "admin/cli/access/kubeconfig.h"
#include "admin/cli/cli_yaml.h"
#include "admin/cli/deployment/cli_manifest.h"
#include "admin/cli/fault_injection/cli_scenario.h"
#include "wire/component.h"
#include "wire/workload_canonical.h"
#include "wire/workload_spec.h"

static void check_canonical(struct blob manifest)
{
    struct workload_spec spec;
    struct buf again;
    CHECK(workload_spec_parse(manifest, &spec, NULL, NULL) == 0);
    workload_spec_fini(&spec);
    buf_init(&again, WORKLOAD_MANIFEST_MAX);
    CHECK(workload_manifest_canonical(manifest, &again));
    CHECK(blob_equal(manifest, buf_blob(&again)));
    buf_fini(&again);
}

/* An edit either fails, or its result is a file that needs no second edit. */
static void check_kubeconfig(struct blob text)
{
    static const struct kube_target target = {.name = "k1.rap", .server = "http://k1.rap:6443"};
    struct errmsg em = ERRMSG_INIT;
    struct kubeconfig k;
    struct buf edited;
    buf_init(&edited, SIZE_MAX);
    int rc = kubeconfig_parse("f", text, &k, &em);
    if (rc == 0 && kubeconfig_lacks_contexts(&k)) {
        rc = kubeconfig_select(&k, target.name);
    }
    if (rc == 0 && kubeconfig_set(&k, KUBE_CLUSTERS, &target) == 0) {
        kubeconfig_put(&k, &edited);
        kubeconfig_fini(&k);
        CHECK(kubeconfig_parse("f", buf_blob(&edited), &k, &em) == 0);
        CHECK(kubeconfig_check(&k, KUBE_CLUSTERS, &target) == KUBE_ENTRY_CURRENT);
    }
    kubeconfig_fini(&k);
    buf_fini(&edited);
}

/* A manifest in JSON, as the API receives it. */
static void check_api_manifest(struct blob text)
{
    struct workload_spec spec;
    if (workload_spec_parse(text, &spec, NULL, NULL) == 0) {
        fuzz_observe("manifest signed=%d", component_manifest_is_signed(text));
        workload_spec_fini(&spec);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct manifests manifests;
    static struct scenario scenario;
    static struct cli_yaml config;
    const struct blob text = blob_of(data, size);
    struct errmsg em = ERRMSG_INIT;

    const int rc = manifests_parse("f", text, &manifests, &em);
    CHECK(rc == 0 || strncmp(em.text, "f:", 2) == 0);
    for (size_t i = 0; rc == 0 && i < manifests.count; i++) {
        check_canonical(buf_blob(&manifests.all[i].spec));
    }
    manifests_fini(&manifests);
    CHECK(scenario_parse("f", text, &scenario, &em) == 0 || strncmp(em.text, "f:", 2) == 0);
    CHECK(cli_yaml_parse("f", text, cli_find("agent", "run"), &config, &em) == 0 ||
          strncmp(em.text, "f:", 2) == 0);
    cli_yaml_fini(&config);
    check_kubeconfig(text);
    check_api_manifest(text);

    /* The state machine compares manifests that no reader has checked. */
    const struct blob other = blob_str("{\"run\": [\"x\"]}");
    CHECK(workload_manifests_equivalent(text, other) == workload_manifests_equivalent(other, text));
    return 0;
}

void fuzz_generate_seeds(void)
{
    fuzz_seed("program",
              blob_str("{\"run\":[\"/bin/a\"],\"dir\":\"/srv\",\"writes\":[\"/srv/a\"],"
                       "\"restart\":\"never\",\"stop_signal\":\"SIGINT\",\"ready\":\"notify\","
                       "\"limits_cpu\":\"50%\",\"limits_files\":\"64\"}"),
              "manifest signed=0");
    fuzz_seed("component",
              blob_str("{\"release\":\"shop@current\",\"run\":[\"./shop\"],"
                       "\"alive\":[\"./check\"],\"ready\":\"http://127.0.0.1:80/a\"}"),
              "manifest signed=1");
    fuzz_seed("container",
              blob_str("{\"privileges\":[\"NET_ADMIN\",\"/dev/net/tun\"],\"image\":\"a@sha256:"
                       "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\"}"),
              "manifest signed=1");
}
