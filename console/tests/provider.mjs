/** A real OpenID provider for tests, on loopback: its key is new with each start and each SIGUSR1, its people are in a file that is read at each
 * sign-in. Their password is anything. argument: {port, people: FILE, kind: "native" or "web", redirects: [..], tls: {key: FILE, cert: FILE} or null,
 * kid: what all its keys are called, or null}. While there is a file FILE.trouble, {below, status, error}, it answers so. */
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { Provider, interactionPolicy } from "oidc-provider";
import { exportJWK, generateKeyPair } from "jose";

const given = JSON.parse(process.argv[2]);
const issuer = `${given.tls ? "https" : "http"}://127.0.0.1:${given.port}`;
const keys = []; // the newest first, which signs
async function addKey() {
  const { privateKey } = await generateKeyPair(given.alg, { extractable: true });
  keys.unshift({ ...(await exportJWK(privateKey)), kid: given.kid ?? `k${Date.now()}`, use: "sig", alg: given.alg });
}
const policy = interactionPolicy.base(); // people of the company are not asked whether the company may know them
policy.get("consent").checks.clear();
console.info = console.warn = () => undefined;

const begin = () => new Provider(issuer, { // sign-ins that are under way are in the library's memory, and go on
  interactions: { policy, url: (_, i) => `/interaction/${i.uid}` },
  jwks: { keys },
  enabledJWA: { idTokenSigningAlgValues: [given.alg] },
  clients: [{
    client_id: "rap", application_type: given.kind, token_endpoint_auth_method: "none", id_token_signed_response_alg: given.alg,
    redirect_uris: given.redirects, response_types: ["code"], grant_types: ["authorization_code", "refresh_token"],
  }],
  claims: { openid: ["sub"], email: ["email"], profile: ["preferred_username"], groups: ["groups"] },
  scopes: ["openid", "email", "profile", "groups"],
  conformIdTokenClaims: false, // claims in the ID token, as companies' providers have them
  features: { devInteractions: { enabled: true } },
  issueRefreshToken: () => true, // as Keycloak does
  cookies: { keys: ["test"] },
  loadExistingGrant: async (ctx) => {
    const grant = new ctx.oidc.provider.Grant({ clientId: "rap", accountId: ctx.oidc.session.accountId });
    grant.addOIDCScope("openid email profile groups");
    await grant.save();
    return grant;
  },
  findAccount: (_, id) => {
    const person = JSON.parse(readFileSync(given.people, "utf8"))[id];
    return person === undefined ? undefined : { accountId: id, claims: () => ({ sub: id, ...person }) };
  },
});
await addKey();
let answer = begin().callback();
process.on("SIGUSR1", async () => {
  await addKey();
  answer = begin().callback();
  console.log("another key");
});
function listen(request, response) {
  const trouble = existsSync(`${given.people}.trouble`) ? JSON.parse(readFileSync(`${given.people}.trouble`, "utf8")) : null;
  if (trouble === null || !request.url.startsWith(trouble.below)) {
    return answer(request, response);
  }
  return response.writeHead(trouble.status, { "Content-Type": "application/json" }).end(JSON.stringify({ error: trouble.error }));
}
const server = given.tls
  ? createTlsServer({ key: readFileSync(given.tls.key), cert: readFileSync(given.tls.cert) }, listen)
  : createServer(listen);
server.listen(given.port, "127.0.0.1", () => console.log("ready"));
