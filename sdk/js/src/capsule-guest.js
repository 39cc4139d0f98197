// The import `capsules`. Only a component whose world has this import includes this module.

import wit from "althing:contract/capsules@0.1.0";
import { asked } from "./guest.js";

const NAMES = "stat hold release open read seek close create write finish".split(" ");

/** The interface, for `exported`. */
export const capsules = Object.fromEntries(NAMES.map((name) => [name, asked(wit[name])]));
