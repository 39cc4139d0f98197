# `althing actor test guests/alarm/tests/freezer.yaml`: somebody leaves the freezer open.
steps:
  - send:
      set:
        at_ms: 0
        rule:
          name: freezer
          condition: { series: kitchen/dht22/temperature, unit: °C, above: -15, below: null, silent: true }
          for_ms: 600000
          calm_ms: 60000
          receivers: [mqtt]
          by: local
    contains: { changes: 1, waiting: null, firings: [] }

  - send: { trouble: { after: 1, at_ms: 1000, trouble: { cause: above, since_ms: 1000, value: -12.5 } } }
    contains: { waiting: { cause: above }, firings: [] }

  # A leader that has missed the last change is refused.
  - send: { back: { after: 1, at_ms: 2000, value: -18 } }
    violation: is old

  - send: { due: { at_ms: 601000 } }
    contains: { waiting: null }
    logs: ["freezer-601000-2 is on"]

  - send: { tried: { id: freezer-601000-2-on, delivery: { to: mqtt, fate: sent } } }

  - send: { back: { after: 2, at_ms: 900000, value: -18 } }
    logs: ["freezer-601000-2 is over"]
