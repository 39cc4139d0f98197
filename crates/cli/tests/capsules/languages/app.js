import { ContractError, contract, db, fromUtf8, method, text } from "althing";
import * as capsules from "althing/capsules";

export default contract({
  calls: {
    /** Holds a capsule, and writes a copy without its first two bytes. */
    cut: method({ path: text }, ({ path }) => {
      const [reader, writer] = [capsules.open(path), capsules.create()];
      reader.seek(2);
      for (const piece of reader) writer.write(piece);
      reader.close();
      const [original, copy] = [capsules.hold(path), writer.finish()];
      db.putJson("original", original.id);
      db.putJson("copy", copy.id);
      return [original.size, copy.size, copy.holds];
    }),
    release: method({ name: text }, ({ name }) => capsules.release(db.getJson(name))),
  },
  queries: {
    text: method({ name: text }, ({ name }) => {
      const id = db.getJson(name);
      try {
        capsules.stat(id);
      } catch (error) {
        throw new ContractError(`kind ${error.kind}`);
      }
      return [...capsules.open(id)].map(fromUtf8).join("");
    }),
  },
});
