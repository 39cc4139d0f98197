# `althing actor test guests/thermostat/tests/heating.yaml`: an evening in the living room. A thermostat
# stands for the boiler: it takes no switches, so they end as dead letters here.
actors:
  home/living: {}
  home/boiler: {}

steps:
  - send: { set: { target: 21, hysteresis: 0.5 } }
    to: home/living
  - send: { wire: { heater: home/boiler } }
    to: home/living
    sends: []

  - send: { event: { program: sys, topic: kv, index: 1, data: { key: /sensors/living, value: "19.2" } } }
    to: home/living
    contains: { heating: true, reading: { celsius: 19.2, index: 1 } }
    sends: [{ to: home/boiler, message: { switch: { "on": true } } }]
    logs: ["19.2 degrees, wants 21: heat"]
    letters: [{ to: home/boiler }]

  # Within the hysteresis nothing changes.
  - send: { event: { program: sys, topic: kv, index: 2, data: { key: /sensors/living, value: "21.3" } } }
    to: home/living
    contains: { heating: true }
    sends: []

  - send: { event: { program: sys, topic: kv, index: 3, data: { key: /sensors/living, value: "21.6" } } }
    to: home/living
    contains: { heating: false }
    sends: [{ to: home/boiler, message: { switch: { "on": false } } }]
    letters: [{ to: home/boiler }]

  # The sensor is gone.
  - send: { event: { program: sys, topic: kv, index: 4, data: { key: /sensors/living, value: null } } }
    to: home/living
    contains: { heating: false, reading: { celsius: 21.6 } }
    logs: ["entry 4: no temperature"]

  - send: { set: { target: 99, hysteresis: 1 } }
    to: home/living
    violation: 99, wants at most 35
