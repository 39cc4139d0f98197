// Version 0.1.0 stores the price in euros.
import { contract, db, method, number } from "althing";

export default contract({
  calls: { set: method({ euros: number }, ({ euros }) => db.putJson("price", euros)) },
});
