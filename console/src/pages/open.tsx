/** An internal page sent its person here to be signed in: this browser signs for one session of that page, and they go back. What is
 * signed opens nothing but that session, which only the browser that began it can name. */
import { useEffect, useState } from "preact/hooks";
import { Problem } from "../api/problem";
import { fullName, pageOf } from "../api/ways";
import { opening, useAddress } from "../base/address";
import { UUID } from "../base/bytes";
import { word } from "../base/format";
import { lazyPage } from "../parts/lazy_page";
import { Empty } from "../parts/page";
import { usePerson, useSession } from "../parts/signed_in";
import { Words } from "../parts/words";
import { signedAsk } from "../terminal/ask";

const ConfirmApplication = lazyPage("confirm", "ConfirmApplication");

export function OpenPage() {
  const { session } = useSession();
  const { id, filters } = useAddress();
  const person = usePerson();
  const [why, setWhy] = useState("");
  const [isConfirmed, setConfirmed] = useState(false);
  const service = (person.resources ?? []).find((s) => fullName(s) === id);
  const page = service === undefined ? null : pageOf(service, person.pages);
  const [node = "", of = "", at = "/", part = ""] = ["node", "session", "at", "part"].map((name) => filters.get(name) ?? undefined);
  const wasRefused = filters.has("confirm");
  const mustConfirm = !isConfirmed && (wasRefused || service?.state === "unconfirmed");
  useEffect(() => {
    opening();
    if (page !== null && !mustConfirm && UUID.test(node) && UUID.test(of)) {
      signedAsk(session.device, node, of, id).then(
        (signed) => location.replace(`${page}.rap/in?${new URLSearchParams({ signed, at }).toString().replaceAll("+", "%20")}${part && `#${part}`}`),
        (e: unknown) => setWhy(e instanceof Problem ? e.message : String(e)));
    }
  }, [page, node, of, mustConfirm]);
  return page === null
    ? <Empty alone title={`You have no access to a web application named ${id}`} command={`rap access explain ${word(id)}`}><a href="#/mine">Go to My services</a></Empty>
    : mustConfirm ? <ConfirmApplication resource={id} wasRefused={wasRefused} done={() => setConfirmed(true)} />
    : <Empty alone title={`Opening ${id}…`}><Words text={why} /></Empty>;
}
