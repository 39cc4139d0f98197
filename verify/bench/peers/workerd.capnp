# The settings of workerd. The bench gives the socket its address, and the disk its directory.

using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  sockets = [(name = "http", service = "counter")],
  services = [
    (name = "disk", disk = (writable = true)),
    (name = "counter", worker = (
      compatibilityDate = "2026-12-01",
      modules = [(name = "workerd.mjs", esModule = embed "workerd.mjs")],
      # An evicted object would tidy its database while another side is measured.
      durableObjectNamespaces = [
        (className = "Counter", uniqueKey = "counter", enableSql = true, preventEviction = true),
      ],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "counters", durableObjectNamespace = "Counter")],
    )),
  ],
);
