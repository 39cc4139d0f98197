// Version 0.2.0 stores the price in cents.
import { contract, db, method, number } from "althing";

export default contract({
  migrate(from) {
    if (from !== "0.1.0") throw new Error(`cannot migrate from ${from}`);
    const euros = db.getJson("price");
    if (typeof euros === "number") db.putJson("price", Math.round(euros * 100));
  },
  calls: {
    set: method({ euros: number }, ({ euros }) => db.putJson("price", Math.round(euros * 100))),
  },
});
