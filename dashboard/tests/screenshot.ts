// Draws the pictures of the README and of the tutorial into a folder, from real nodes.

import { resolve } from "node:path";
import { drawHouse } from "./pictures/house.ts";
import { Scene } from "./pictures/scene.ts";
import { drawTutorial } from "./pictures/tutorial.ts";
import { launch } from "./support/browser.ts";

const folder = process.argv[2];
if (folder === undefined) throw new Error("name the folder: npm run screenshot -- FOLDER");

for (const draw of [drawHouse, drawTutorial]) {
  const scene = new Scene(await launch(), resolve(folder));
  try {
    await draw(scene);
  } finally {
    await scene.end();
  }
}
