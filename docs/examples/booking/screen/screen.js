import { call, fileUrl, follow, upload } from "/.althing/contract.js";

const HOURS = [9, 10, 11, 12, 13, 14, 15, 16];
const [problem, offline, list, photo, damages] = document.querySelectorAll("p, ul, input, aside");

const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const report = (error) => problem.replaceChildren(error.message);
const tomorrowAt = (hour) => new Date().setHours(24 + hour, 0, 0, 0) / 60_000;

function slot(hour, bookings) {
  const [machine, start, end] = ["laser", tomorrowAt(hour), tomorrowAt(hour + 1)];
  const booking = bookings.find((it) => it.machine === machine && it.start < end && it.end > start);
  const state = booking ? `${booking.member}, ${booking.paid ? "paid" : "paying"}` : "free";
  const button = make("button", { textContent: booking ? "Cancel" : "Book" });
  button.onclick = () => {
    problem.replaceChildren();
    (booking ? call("cancel", { id: booking.id }) : call("book", { machine, start, end })).catch(report);
  };
  const item = make("li", { textContent: `${hour}:00 ${state}` });
  item.append(button);
  return item;
}

function showDay(bookings) {
  offline.replaceChildren();
  list.replaceChildren(...HOURS.map((hour) => slot(hour, bookings)));
}

function showDamages(rows) {
  damages.replaceChildren(...rows.map((it) => make("img", { src: fileUrl(it.photo), alt: "damage", width: 160 })));
}

photo.onchange = () => upload(photo.files[0]).then((path) => call("report", { photo: path })).catch(report);
follow("day", { start: tomorrowAt(0) }, showDay, (error) => offline.replaceChildren(error.message));
follow("damages", {}, showDamages);
