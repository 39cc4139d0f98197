import "./arrays.ts";
import { render } from "preact";
import { App } from "./app.tsx";
import { trackUnfinished } from "./capsules/unfinished.ts";
import { staySignedIn } from "./codes.ts";
import { UnfinishedUploads } from "./components/capsules/unfinished.tsx";
import { follow } from "./live.ts";
import { keepPage } from "./moving/keep.ts";
import { watchServer } from "./moving/watch.ts";
import { start as startRoute } from "./route.ts";
import { start as startSession } from "./session.ts";
import "./style/base.css";
import "./style/parts.css";
import "./style/sensors.css";
import "./style/house.css";
import "./style/commands.css";
import "./style/capsules.css";
import "./style/folder.css";
import "./style/gallery.css";
import "./style/extensions.css";
import "./style/apps.css";
import "./style/care.css";
import "./style/receipts.css";
import "./style/jobs.css";
import "./style/alarms.css";
import "./style/automations.css";

// In a browser that is too old, a note has taken the root's place.
const root = document.getElementById("page");
if (root) {
  // First of all the token leaves the address.
  startSession();
  startRoute();
  follow();
  watchServer();
  keepPage();
  staySignedIn();
  trackUnfinished();
  render(
    <>
      <App />
      <UnfinishedUploads />
    </>,
    root,
  );
}
