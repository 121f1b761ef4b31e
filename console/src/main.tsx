import { render } from "preact";
import { passOn } from "./api/login";
import { App, kept } from "./app";
import { here, takeAnswer, takeCode, takeOpening } from "./base/address";
import { PAGES } from "./pages";
import { applyTheme } from "./parts/account";
import "./style/tokens.css";
import "./style/base.css";
import "./style/shell.css";
import "./style/parts.css";
import "./style/table.css";
import "./style/pages.css";
import "./style/mesh.css";
import "./style/signin.css";
import "./style/forms.css";
import "./style/connect.css";
import "./style/why.css";
import "./style/guides.css";
import "./style/statements.css";

takeOpening();
const code = takeCode(); // at once: nobody reads it over a shoulder
const answer = takeAnswer();
const root = document.getElementById("app")!;

applyTheme();
if (passOn(answer)) {
  root.textContent = "You can close this window.";
} else if (!isSecureContext || !("subtle" in crypto)) {
  root.textContent = "The web console requires HTTPS and a browser from 2025 or later.";
} else {
  // The download overlaps the first drawing. The page itself reports a failure.
  PAGES.find((p) => p.path === here().page)?.page.preload?.().catch(() => undefined);
  void kept().then((first) => render(<App first={first} code={code} answer={answer} />, root));
}
