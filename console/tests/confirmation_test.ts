import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalAccounts } from "../src/api/ways";
import { parse } from "../src/base/address";
import { approvalKey, isAuthenticLink, readConfirmationLink } from "../src/keys/approval_code";
import { conditions } from "../src/parts/conditions";

const id = (digit: string): string => "xxxxxxxx-xxxx-7xxx-8xxx-xxxxxxxxxxxx".replaceAll("x", digit);
const CLUSTER = "0190a1b2-c3d4-7e5f-8a6b-7c8d9e0f1a2b";
const LINK = `#/confirm?device=${id("1")}&node=${id("2")}&grants=${id("3")},${id("4")}&tag=53d99ac86623f9b013f5c37b4327e731e595081029b37770acd4bdabcb061d55`;
const read = (hash: string) => readConfirmationLink(parse(hash).filters);

test("a code opens exactly the link that the client has printed with it", async () => {
  const key = await approvalKey(CLUSTER, "7F3K-9M2Q-XT4B");
  assert.ok(await isAuthenticLink(key, read(LINK)!));
  assert.ok(!await isAuthenticLink(await approvalKey(CLUSTER, "7F3K-9M2Q-XT4C"), read(LINK)!));
  for (const digit of "1234") {
    assert.ok(!await isAuthenticLink(key, read(LINK.replace(id(digit), id("5")))!));
  }
});

test("a link with a missing or malformed part is refused", () => {
  for (const hash of ["#/confirm", LINK.slice(0, -1), LINK.replace(id("1"), `${id("1")}%0A`), LINK.replace(id("4"), ""), LINK.replace("node=", "host=")]) {
    assert.equal(read(hash), null, hash);
  }
});

test("both terms are among a grant's conditions", () => {
  assert.equal(conditions({ confirm_ms: 900_000, devices: "approved" }), "confirmation every 15m, approved devices only");
  assert.equal(conditions({ confirm_ms: null, confirm: null, devices: null }), "always");
});

test("a terminal offers the accounts that need a confirmation beside the standing ones", () => {
  const confirmations = [{ grant_id: "", accounts: "root,deploy", confirm_ms: 60_000, confirmed_until: null }];
  assert.deepEqual(terminalAccounts({ id: "", name: "web1", protocol: "ssh", ssh_logins: "deploy", confirmations }), ["deploy", "root"]);
});
