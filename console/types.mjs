/** Writes openapi.d.ts, which the page's types are made of, from ../docs/reference/openapi.yaml: an interface for each answer, and the least
 * role that is enough for each method. ./test runs it; the page is built without. */
import { readFileSync, writeFileSync } from "node:fs";

const text = readFileSync(new URL("../docs/reference/openapi.yaml", import.meta.url), "utf8");
const TOKEN = /\s*(?:([{}[\],])|"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s{}[\],:'"](?:[^{}[\],:]|:(?! |\n))*)|(:))/y;

/** A value in braces or brackets, as tools/openapi writes them. */
function parse(from) {
  TOKEN.lastIndex = from;
  const next = () => {
    const [all, mark, quoted, single, plain, colon] = TOKEN.exec(text) ?? [];
    if (all === undefined) {
      throw new Error("docs/reference/openapi.yaml does not read");
    }
    return { mark: mark ?? colon, word: quoted ?? single ?? plain?.trim() };
  };
  const value = (t) => {
    if (t.mark === "[") {
      const list = [];
      for (let item = next(); item.mark !== "]"; item = next()) {
        item.mark !== "," && list.push(value(item));
      }
      return list;
    }
    if (t.mark === "{") {
      const map = {};
      for (let key = next(); key.mark !== "}"; key = next()) {
        if (key.mark !== ",") {
          next(); // the colon
          map[key.word] = value(next());
        }
      }
      return map;
    }
    return t.word;
  };
  return value(next());
}

const NAMES = { string: "string", integer: "number", boolean: "boolean", object: "Record<string, unknown>" };

function typeOf({ type, items }) {
  const one = (name) => (name === "array" ? `${typeOf(items ?? { type: "object" })}[]` : name === "null" ? "null" : NAMES[name]);
  return [type].flat().map(one).join(" | ");
}

const schemas = text.slice(0, text.indexOf("\npaths:"));
const out = ["/** Written by types.mjs. */", "export interface Schemas {"];
for (const { 1: name, index } of schemas.slice(schemas.indexOf("\n  schemas:")).matchAll(/\n {4}(\w+): (?=\{type: object, properties)/g)) {
  const at = schemas.indexOf("\n  schemas:") + index + name.length + 7;
  const fields = Object.entries(parse(at).properties).map(([field, schema]) => `${JSON.stringify(field)}?: ${typeOf(schema)}`);
  out.push(`  ${name}: { ${fields.join("; ")} };`);
}
out.push("}", "", "export interface Rights {");
for (const [, method, right] of text.matchAll(/operationId: ([\w.]+), tags: \[\w+\], x-right:\s+(\w+)/g)) {
  out.push(`  "${method}": "${right}";`);
}
writeFileSync(new URL("openapi.d.ts", import.meta.url), `${out.join("\n")}\n}\n`);
