// The counter in workerd: a Durable Object on SQLite for each name. `POST /NAME` adds one.

export class Counter {
  constructor(state) {
    this.values = state.storage.kv;
  }

  // workerd holds the answer back until the write is committed.
  fetch() {
    const value = (this.values.get("value") ?? 0) + 1;
    this.values.put("value", value);
    return Response.json(value);
  }
}

export default {
  fetch(request, { counters }) {
    const name = new URL(request.url).pathname;
    return counters.get(counters.idFromName(name)).fetch(request);
  },
};
