"""Bookings of a workshop's machines. Times are minutes since 1970, UTC."""

from althing import U32, Contract, Error, call, ensure, events, later, people, query
from althing.tables import Page, Table

EUROS_PER_MINUTE = 0.25
REMINDER_MINUTES = 10
MINUTE_US = 60_000_000


class Rules(Contract):
    """Who may use which machine when."""

    bookings = Table(
        "bookings",
        columns={
            "id": "integer",
            "member": "text",
            "machine": "text",
            "start": "integer",
            "end": "integer",
            "euros": "number",
            "paid": "boolean",
        },
        key="id",
        indexes={"by_member": ["member", "start"], "by_start": ["start"]},
        unique={"by_machine": ["machine", "start"]},
    )

    @call
    def book(self, machine: str, start: U32, end: U32) -> int:
        """Books a machine, and charges for it."""
        ensure(start < end, "end: must be after the start")
        before = self.bookings.page("by_machine", equal=[machine], below=end, reverse=True, limit=1)
        for last in before.rows:
            ensure(last["end"] <= start, f"{machine}: is taken", "taken", {"until": last["end"]})
        charge = {"member": caller(), "euros": (end - start) * EUROS_PER_MINUTE}
        row = {**charge, "machine": machine, "start": start, "end": end, "paid": False}
        id: int = self.bookings.insert(row)["id"]
        later.job(f"charge/{id}", later.Job("charge", charge), self.settle, id=id)
        return id

    @later.scheduled
    def settle(self, id: U32, result: later.Result) -> None:
        if not (result.value and result.value["paid"]):
            self.bookings.delete(id)
            return
        start = self.bookings.update(id, paid=True)["start"]
        later.call(f"remind/{id}", (start - REMINDER_MINUTES) * MINUTE_US, self.remind, id=id)

    @later.scheduled
    def remind(self, id: U32) -> None:
        events.emit("reminder", self.bookings.get(id))

    @call
    def cancel(self, id: U32) -> None:
        """Frees a paid booking. Its member and admins may."""
        booking = self.bookings.get(id)
        if booking is None:
            raise Error(f"booking {id}: does not exist", code="missing")
        may = booking["member"] == caller() or people.has_role("admin")
        ensure(may, f"booking {id}: is somebody else's", "forbidden")
        ensure(booking["paid"], f"booking {id}: is being charged; try again soon", "unpaid")
        self.bookings.delete(id)
        later.cancel(f"remind/{id}")

    @query
    def mine(self, after: str | None = None) -> Page:
        """The caller's bookings, a page at a time."""
        return self.bookings.page("by_member", equal=[caller()], after=after, limit=50)


def caller() -> str:
    person = people.caller()
    if person is None:
        raise Error("only people book", code="forbidden")
    return person.id
