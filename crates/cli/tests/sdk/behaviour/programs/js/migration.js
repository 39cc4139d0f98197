// A second version of the contract, whose migration fails half way.

import { contract, db } from "althing";

export default contract({
  async migrate() {
    db.putJson("last", "half migrated");
    throw new Error("the old rows cannot be converted");
  },
});
