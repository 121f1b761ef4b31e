#include "wire/messages/platform.h"

static const struct platform platforms[] = {
    {.type = "github-actions",
     .issuer = "https://token.actions.githubusercontent.com",
     .identifying = {"repository_id", "repository", "sub"},
     /* Events such as pull_request_target, workflow_run and issue_comment have the ref of the default branch. Apps create
      * checks, statuses and deployments for the pull requests of forks. */
     .trigger = "event_name",
     .member_triggers = {"push", "create", "delete", "release", "schedule", "workflow_dispatch",
                         "repository_dispatch", "branch_protection_rule", "image_version", "label",
                         "milestone", "page_build", "public", "registry_package"},
     .proposals = {"pull_request*"},
     .source = "repository",
     .run_word = "run",
     .run = "run_id",
     .audited = {"repository", "repository_id", "ref", "sha", "event_name", "workflow_ref",
                 "run_id", "run_attempt", "actor"}},
    {.type = "gitlab-ci",
     .issuer = "https://gitlab.com",
     .identifying = {"project_id", "project_path", "sub"},
     /* A merge request can start child pipelines (parent_pipeline) and those of other projects (pipeline). */
     .trigger = "pipeline_source",
     .member_triggers = {"push", "web", "schedule", "api", "trigger", "chat", "webide",
                         "ondemand_dast_*", "security_orchestration_policy",
                         "pipeline_execution_policy_schedule"},
     .proposals = {"merge_request_event", "external_pull_request_event"},
     .source = "project_path",
     .run_word = "job",
     .run = "job_id",
     .audited = {"project_path", "project_id", "ref_path", "sha", "pipeline_source", "pipeline_id",
                 "job_id", "user_login"}},
    {.type = "kubernetes",
     .identifying = {"sub", "kubernetes.io.serviceaccount.uid"},
     .source = "kubernetes.io.namespace",
     .run_word = "pod",
     .run = "kubernetes.io.pod.name",
     .audited = {"sub", "kubernetes.io.pod.name", "kubernetes.io.pod.uid",
                 "kubernetes.io.node.name"}},
    {.type = "platform", .identifying = {"sub"}, .audited = {"sub"}},
};

const struct platform *platform_of(struct blob type)
{
    for (size_t i = 0; i < ARRAY_SIZE(platforms); i++) {
        if (blob_equal(type, blob_str(platforms[i].type))) {
            return &platforms[i];
        }
    }
    return NULL;
}
