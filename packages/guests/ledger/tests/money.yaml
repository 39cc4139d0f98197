# `althing actor test guests/ledger/tests/money.yaml`: what README shows, and what must not be.
steps:
  - send: { open: { account: alice } }
  - send: { open: { account: bob } }
  - send: { issue: { to: alice, amount: 1000 } }
    state: { issued: 1000, accounts: { alice: 1000, bob: 0 } }

  - send: { transfer: { from: alice, to: bob, amount: 300 } }
    state: { issued: 1000, accounts: { alice: 700, bob: 300 } }

  # Whoever tries to create some.
  - send: { post: { bob: 500 } }
    violation: "money is not conserved: 1500 are in the accounts, 1000 were issued"
  - send: { transfer: { from: bob, to: alice, amount: 301 } }
    violation: "account bob: -1, and no balance may be negative"
  - send: { issue: { to: bob, amount: 1 } }
    violation: 1000 were issued already

  # Nor is any lost.
  - send: { post: { alice: -700 } }
    violation: "300 are in the accounts"
  - send: { transfer: { from: alice, to: carol, amount: 1 } }
    violation: "account carol: there is none; open it"

  - send: { post: { alice: -200, bob: 200 } }
    state: { issued: 1000, accounts: { alice: 500, bob: 500 } }
