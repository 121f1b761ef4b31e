/** Two clipboards, this computer's and the desktop's. A page reads this one only when somebody pastes, and then has to tell which is newer:
 * what was copied there may be a file, a picture, or what a grant does not let out. */
import { utf8 } from "../base/bytes";

const PIECE = 16_384; // the last one is shorter
const MOST = 1 << 20;

export interface Ways {
  say: (piece: Uint8Array) => void;
  write: (text: string) => Promise<void>;
  tell: (text: string) => void;
}

export interface Clipboard {
  pasted: (text: string) => void;
  /** Of what somebody copied there. */
  heard: (piece: Uint8Array) => void;
  /** Somebody copied there, and it stays there. */
  kept: () => void;
  /** The person was in another window, and may have copied there. */
  left: () => void;
  /** Another connection. */
  anew: () => void;
}

export function makeClipboard({ say, write, tell }: Ways): Clipboard {
  let pieces: Uint8Array[] = [];
  let here: string | null = null; // what this computer has, if that is known
  let copiedThere = false;
  const left = () => {
    here = null;
    copiedThere = false;
  };
  return {
    pasted: (text) => {
      const bytes = utf8(text);
      if (text === "" || (here === null ? copiedThere : text.replaceAll("\r\n", "\n") === here.replaceAll("\r\n", "\n"))) {
        here = text;
      } else if (bytes.length > MOST) {
        tell("The text was not pasted because it exceeds the clipboard limit of 1 MiB.");
      } else {
        here = text;
        for (let at = 0; at <= bytes.length; at += PIECE) {
          say(bytes.subarray(at, at + PIECE));
        }
      }
    },
    heard: (piece) => {
      pieces.push(piece);
      if (piece.length < PIECE) {
        copiedThere = true;
        void new Blob(pieces as Uint8Array<ArrayBuffer>[]).text().then(async (text) => {
          await write(text);
          here = text;
        }).catch(() => tell("The browser blocked access to the clipboard. Click the desktop and copy again."));
        pieces = [];
      }
    },
    kept: () => {
      copiedThere = true;
    },
    left,
    anew: () => {
      pieces = [];
      left();
    },
  };
}
