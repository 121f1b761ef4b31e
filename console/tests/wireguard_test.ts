import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey } from "node:crypto";
import { test } from "node:test";
import type { WireguardDevice } from "../src/api/types";
import { configurationText, newWireguardKeys, tunnelName } from "../src/keys/wireguard";

const X25519_PKCS8 = Buffer.from("302e020100300506032b656e04220420", "hex");

test("the public key is the X25519 public key of the private key", async () => {
  const seen = new Set<string>();
  for (let i = 0; i < 100; i++) {
    const { privateKey, publicKey } = await newWireguardKeys();
    const key = createPrivateKey({ key: Buffer.concat([X25519_PKCS8, Buffer.from(privateKey, "base64")]), format: "der", type: "pkcs8" });
    assert.equal(createPublicKey(key).export({ format: "der", type: "spki" }).subarray(-32).toString("base64"), publicKey);
    seen.add(privateKey);
  }
  assert.equal(seen.size, 100);
});

test("every WireGuard app accepts the name of the tunnel", () => {
  assert.deepEqual(["demo", "production-europe-west", "Acme Corp. (EU)", "fourteen-chars-x", "aux", "con.example", "東京"].map(tunnelName),
    ["demo", "production-euro", "Acme-Corp-EU", "fourteen-chars", "rap-aux", "con-example", "rap"]);
});

test("the DNS line has the resolver and then the search domains", () => {
  const device: WireguardDevice = { id: "1", name: "phone", state: "active", expires_at: "", allowed_ips: [], dns: "100.96.0.1" };
  assert.match(configurationText(device, "KEY"), /^DNS = 100\.96\.0\.1$/m);
  assert.match(configurationText({ ...device, dns_search: ["lan", "corp.example"] }, "KEY"), /^DNS = 100\.96\.0\.1, lan, corp\.example$/m);
});
