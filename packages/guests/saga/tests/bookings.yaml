# `althing actor test guests/saga/tests/bookings.yaml`: three bookings for two rooms and one seat.
actors:
  hotel: {}
  airline: {}
  agency: {}

steps:
  - send: { stock: { items: 2 } }
    to: hotel
  - send: { stock: { items: 1 } }
    to: airline
  - send: { organise: { agency: agency, first: hotel, second: airline } }
    to: agency

  - send: { book: { order: o1 } }
    to: agency
    sends: [{ to: hotel, message: { reserve: { order: o1, agency: agency, leg: first } } }]
    contains: { agency: { orders: { o1: booked } } }
  - to: hotel
    state: { inventory: { items: 2, free: 1, held: [o1] } }

  # The airline has no seat left: the hotel gets its room back.
  - send: { book: { order: o2 } }
    to: agency
    contains: { agency: { orders: { o1: booked, o2: failed } } }
  - to: hotel
    state: { inventory: { items: 2, free: 1, held: [o1] } }
  - to: airline
    state: { inventory: { items: 1, free: 0, held: [o1] } }

  - send: { stock: { items: 9 } }
    to: hotel
    violation: it is an inventory, which takes no such message
