import assert from "node:assert/strict";
import { test } from "node:test";
import type { Acme, Cluster, Factor, HttpsCertificate, Person } from "../src/api/types";
import { setUpAcme } from "../src/forms/acme";
import { Input, type Values } from "../src/forms/form";
import { provesTrust, trustedUrl } from "../src/guides/https_state";

const URL = "https://rap.example.com/";
const ACME = { name: "rap.example.com", directory: "https://ca.example.com/dir", private_ca: true, email: "ops@example.com" } as Acme;

async function bodyOf(before: Acme | null, typed: Values) {
  const layout = setUpAcme(before).layout({}, {} as Person);
  const values = { ...layout.initial, ...typed };
  const { steps } = await layout.plan(new Input(layout.fields((key) => values[key] ?? "").filter((field) => field !== false), values));
  return steps[0]!.request[2];
}

test("turning ACME on replaces the options that the cluster has kept from an earlier use", async () => {
  assert.deepEqual(await bodyOf(null, { acme: "RAP.example.com." }), { acme: ACME.name, acme_directory: "letsencrypt", acme_ca: "none", acme_email: "none" });
});

test("an edit of the ACME settings sends the name and the changed options", async () => {
  assert.deepEqual(await bodyOf(ACME, {}), { acme: ACME.name });
  assert.deepEqual(await bodyOf(ACME, { acme_email: "", remove_ca: "on" }), { acme: ACME.name, acme_ca: "none", acme_email: "none" });
  assert.deepEqual(await bodyOf(ACME, { acme_directory: "" }), { acme: ACME.name, acme_directory: "letsencrypt" });
});

test("an address is trusted only while an ingress serves the requested name", () => {
  const url = (acme: Acme | null, ingress_url: string | null, ...rows: [string | null, string][]) =>
    trustedUrl({ acme, ingress_url } as Cluster, rows.map(([label, state]) => ({ label, state }) as HttpsCertificate));
  assert.equal(url(null, URL), URL);
  assert.equal(url(ACME, URL), URL, "the ingress node has its certificate from files");
  assert.equal(url(ACME, URL, [null, "failed"], [null, "expiring"]), URL);
  assert.equal(url(ACME, null, [null, "valid"]), null);
  assert.equal(url(ACME, URL, [null, "pending"], ["wiki", "valid"]), null);
  assert.equal(url(ACME, "https://old.example.com/", [null, "valid"]), null);
});

test("only a passkey of this address proves a trusted certificate", () => {
  const proves = (site: string, host: string) => provesTrust([{ kind: "passkey", site } as Factor], host);
  assert.deepEqual([proves("a.test", "a.test"), proves("a.test", "b.test"), proves("localhost", "localhost")], [true, false, false]);
});
