/** The WebSocket to a shell (src/admin/server/terminal/shell.h). The shell outlives it: a tab that is loaded again, and a computer that slept, come
 * back to the same one by a name that only this tab knows. */
import { signedWords } from "../api/call";
import { hex, random } from "../base/bytes";
import type { Device } from "../keys/device";
import { signedAsks } from "./ask";
import { recordingNotice } from "./recorded";

const TARGET = "/v1/person/terminal";
const PIECE = 32_768; // of what is pasted: a message has at most 64 KiB (src/wire/http/websocket.h)
const SIGN_AGAIN_MS = 4 * 60_000; // the cluster believes a signature for ten minutes
const ACK_BYTES = 32_768; // the authority pauses at 256 KiB of unacknowledged output
const TAKEN = 4000; // a copy of this tab has the shell now

export interface Size {
  cols: number;
  rows: number;
}

type Place = Pick<Wanted, "user" | "resource">;

/** The name of this tab's shell on a resource, and the authority that has it. */
const kept = {
  key: (w: Place) => `rap-shell ${w.user}@${w.resource}`,
  get: (w: Place): string[] => sessionStorage.getItem(kept.key(w))?.split(" ") ?? [],
  make(w: Wanted, node: string): string {
    const name = hex(random(16));
    sessionStorage.setItem(kept.key(w), `${name} ${node}`);
    return name;
  },
  forget: (w: Wanted): void => sessionStorage.removeItem(kept.key(w)),
};

/** Whether this tab has a shell to resume, which is no new connection. */
export const hasKeptShell = (w: Place): boolean => kept.get(w).length > 0;

export interface Wanted {
  device: Device;
  resource: string;
  user: string;
  size: Size;
  /** resumed: it is the shell of before, and what it showed last comes now; instead: that one is gone. */
  opened: (how: "new" | "resumed" | "instead") => void;
  ready: () => void; // From now on, the shell receives what is typed.
  /** Calls back when the screen has taken these bytes. */
  shown: (bytes: Uint8Array, then?: () => void) => void;
  /** Calls back when the screen has taken all that was shown. */
  drawn: (then: () => void) => void;
  recorded: (notice: string) => void;
  /** opened: it was a shell for a while; clean: the authority said that it is over; kept: it waits for this tab; taken: another
   * tab has it. */
  ended: (how: { opened: boolean; clean: boolean; kept: boolean; taken: boolean; why: string }) => void;
}

export interface Shell {
  type: (text: string | Uint8Array) => void;
  resize: (size: Size) => void;
  end: () => void;
}

export async function openShell(w: Wanted): Promise<Shell> {
  const address = new URL(TARGET.slice(1), document.baseURI).href.replace(/^http/, "ws");
  const [name, at] = kept.get(w);
  const place = at === undefined ? [] : [`rap-at-${at}`]; // for a web ingress, which has several authorities behind it
  const socket = new WebSocket(address, ["rap-shell", await signedWords(w.device, "GET", TARGET), ...place]);
  const session = crypto.randomUUID();
  let size = w.size;
  let opened = false;
  let live = false; // what an old screen asks the terminal is not answered again
  let paced = false; // the authority expects acknowledgements
  let drawnBytes = 0;
  let node = "";
  let sshKey: string | undefined;
  let timer: ReturnType<typeof setInterval> | undefined;
  const say = (what: string | BufferSource) => socket.readyState === WebSocket.OPEN && socket.send(what);
  const acknowledge = (bytes: number) => {
    drawnBytes += bytes;
    if (drawnBytes >= ACK_BYTES) {
      say(`drawn ${drawnBytes}`);
      drawnBytes = 0;
    }
  };
  const isOpen = (how: Parameters<Wanted["opened"]>[0]) => {
    opened = true;
    live = how !== "resumed";
    w.opened(how);
    live && w.ready();
  };
  const openNew = () => {
    say(`keep ${kept.make(w, node)}`);
    say(`open ${size.cols} ${size.rows} ${w.user} ${w.resource}`);
    isOpen(name === undefined ? "new" : "instead");
  };
  const begin = async () => {
    const sign = async () => say(await signedAsks(w.device, node, session, w.resource, sshKey));
    await sign();
    timer = setInterval(() => void sign(), SIGN_AGAIN_MS);
    name === undefined ? openNew() : say(`resume ${size.cols} ${size.rows} ${name}`);
  };
  const told: Record<string, () => void> = {
    resumed: () => isOpen("resumed"),
    gone: openNew,
    flow: () => {
      paced = true;
      say("drawn 0");
    },
    live: () => w.drawn(() => {
      live = true;
      say(`size ${size.cols} ${size.rows}`);
      w.ready();
    }),
  };
  socket.binaryType = "arraybuffer";
  socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (typeof data !== "string") {
      w.shown(new Uint8Array(data), paced ? () => acknowledge(data.byteLength) : undefined);
    } else if (data.startsWith("key ")) {
      sshKey = data.slice(4);
    } else if (data.startsWith("node ")) {
      node = data.slice(5);
      void begin();
    } else {
      const notice = recordingNotice(data);
      notice === undefined ? told[data]?.() : w.recorded(notice);
    }
  };
  socket.onclose = ({ code, reason }) => {
    clearInterval(timer);
    const taken = code === TAKEN;
    const clean = code === 1000 || taken;
    clean && kept.forget(w);
    w.ended({ opened, clean, kept: kept.get(w).length > 0, taken, why: reason });
  };
  return {
    type: (text) => {
      const bytes = typeof text === "string" ? new TextEncoder().encode(text) : new Uint8Array(text);
      for (let at = 0; live && at < bytes.length; at += PIECE) {
        say(bytes.subarray(at, at + PIECE));
      }
    },
    resize: (now) => {
      size = now;
      if (live) {
        say(`size ${now.cols} ${now.rows}`);
      }
    },
    end: () => {
      kept.forget(w);
      socket.close(1000);
    },
  };
}
