/** Decides from the cluster's observations whether browsers have a trusted address for the web console. */
import type { Cluster, Factor, HttpsCertificate } from "../api/types";

export const consoleCertificates = (all: HttpsCertificate[]): HttpsCertificate[] => all.filter((c) => c.label == null);

/** An ingress opens only with a valid certificate, from ACME or from files. After a change of the name, it briefly reports the previous one. */
export function trustedUrl({ acme, ingress_url: url }: Cluster, certificates: HttpsCertificate[]): string | null {
  const ordered = consoleCertificates(certificates);
  return url != null && (acme == null || ordered.length === 0 ||
    (new URL(url).hostname === acme.name && ordered.some((c) => c.state === "valid" || c.state === "expiring"))) ? url : null;
}

/** A page cannot read its own certificate. But browsers create passkeys only under a trusted one, except on localhost. */
export const provesTrust = (factors: Factor[], host: string): boolean =>
  !/(^|\.)localhost$/.test(host) && factors.some((f) => f.kind === "passkey" && f.site === host);
