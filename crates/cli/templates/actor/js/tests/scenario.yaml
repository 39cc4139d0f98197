# What `althing test` does with the built actor, step by step, with no node.
#
#   actors      ids, and how each begins: `{}` with its own first state, or `{state: ...}` with another
#   send        a message, and `to` whom: not needed when there is one actor
#   state       the state after it, all of it; `contains` for a part
#   sends       what it sent: `[{to: ..., message: ...}]`
#   violation   a part of what the contract says that must refuse; `fails` for any error
#   logs        parts of what it logs, in this order
#   letters     what others do not take: `[{to: ..., fails: ...}]`
actors:
  one: {}
  full: { state: { count: 10, limit: 10 } }

steps:
  - send: { add: { by: 2 } }
    to: one
    state: { count: 2, limit: 10 }

  - send: { add: { by: 9 } }
    to: one
    violation: 11 is more than the limit

  - send: { limit: { to: 100 } }
    to: one
    contains: { limit: 100 }

  - send: { add: { by: 1 } }
    to: full
    violation: 11 is more than the limit

  - send: reset
    to: full
    state: { count: 0, limit: 10 }
    logs: [begins again after 10]
