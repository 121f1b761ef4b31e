/** The form with which an organization administrator creates a self-service resource behind a delegated pool. */
import { useState } from "preact/hooks";
import { createResource } from "../api/acts";
import type { Pool } from "../api/types";
import { list } from "../base/format";
import { useDecide } from "../parts/deciding";
import { Modal } from "../parts/modal";

const PROTOCOLS = ["http", "https", "ssh", "rdp", "vnc", "postgres", "mysql", "tcp"];

export function NewResource({ pools }: { pools: Pool[] }) {
  const decide = useDecide();
  const [open, setOpen] = useState(false);
  // The values outlive the dialog, so that a refused request can be corrected.
  const [form, setForm] = useState({ name: "", protocol: "https", target: "", pool: "" });
  const pool = pools.find((p) => p.name === form.pool) ?? pools[0]!;
  const change = (key: keyof typeof form) => (e: { currentTarget: { value: string } }) => setForm({ ...form, [key]: e.currentTarget.value });
  const submit = (e: Event) => {
    e.preventDefault();
    setOpen(false);
    decide(createResource(form.name.trim(), form.protocol, form.target.trim(), pool));
  };
  return (
    <>
      <p class="foot"><button type="button" onClick={() => setOpen(true)}>Create a resource</button></p>
      {open && (
        <Modal label="Create a resource" look="question" close={() => setOpen(false)}>
          <form onSubmit={submit}>
            <h2>Create a resource</h2>
            <label>Name <input name="name" required autofocus autocomplete="off" maxLength={63} value={form.name} onInput={change("name")} /></label>
            <label>Protocol <select name="protocol" value={form.protocol} onChange={change("protocol")}>
              {PROTOCOLS.map((p) => <option key={p}>{p}</option>)}
            </select></label>
            <label>Pool <select name="pool" value={pool.name} onChange={change("pool")}>
              {pools.map((p) => <option key={p.id} value={p.name}>{p.title ?? p.name}</option>)}
            </select></label>
            <label>Target <span class="note">(HOST:PORT within {list(pool.targets ?? [])})</span>
              <input name="target" required autocomplete="off" value={form.target} onInput={change("target")} />
            </label>
            <div class="acts">
              <button type="button" onClick={() => setOpen(false)}>Cancel</button>
              <button type="submit" class="primary">Continue</button>
            </div>
          </form>
        </Modal>
      )}
    </>
  );
}
