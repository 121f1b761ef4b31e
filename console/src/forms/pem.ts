import { Problem } from "../api/problem";

/** The API takes the Base64 text of each certificate, separated by spaces. Other PEM blocks, such as private keys, are not sent.
 * `key` is the field that shows the error. */
export function certificatesOf(pem: string, key = "ca"): string {
  const blocks = [...pem.matchAll(/-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\s]+)-----END CERTIFICATE-----/g)];
  if (blocks.length === 0) {
    throw new Problem("invalid", "The CA certificate must be PEM text that begins with -----BEGIN CERTIFICATE-----.", { pointer: `/${key}` });
  }
  return blocks.map((block) => block[1]!.replace(/\s/g, "")).join(" ");
}
