import assert from "node:assert/strict";
import { test } from "node:test";
import { whyRefused } from "../src/api/says";

test("a refusal's reason is shown as words, with the request path", () => {
  assert.equal(whyRefused({ detail: "node_is_authority", target: "/v1/nodes/a1/revoke" }), "node is authority (/v1/nodes/a1/revoke)");
  assert.equal(whyRefused({ detail: "node_is_authority" }), "node is authority");
});

test("a sentence from an older release is shown unchanged", () => {
  assert.equal(whyRefused({ detail: "a node may not ask for node_revoke" }), "a node may not ask for node_revoke");
  assert.equal(whyRefused(null), "");
});
