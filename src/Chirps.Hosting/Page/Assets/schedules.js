// The stored schedules, the failing ones first. Polled, because the data comes from the voters. Hidden while there are none.

import { byId, make, table } from "./dom.js";
import { byName, moment } from "./format.js";

const host = byId("schedules");
const everyMilliseconds = 15_000;
const schedulesMax = 50;
let shown = "";

export function begin() {
  const round = async () => {
    if (document.hidden || await refresh()) setTimeout(round, everyMilliseconds);
  };
  round();
}

/** @returns Whether to poll again. */
async function refresh() {
  try {
    const response = await fetch("api/leases/schedules", { cache: "no-store" });
    if (response.ok) render(await response.json());
    return response.status !== 404;
  } catch {
    return true; // The banner reports the lost connection.
  }
}

function render(schedules) {
  const first = schedules.sort((one, other) => !one.failingSince - !other.failingSince || byName(nameOf(one), nameOf(other))).slice(0, schedulesMax);
  const text = JSON.stringify([first, schedules.length]);
  if (text === shown) return;
  shown = text;
  host.closest("section").hidden = schedules.length === 0;
  host.replaceChildren(
    table(["Schedule", "Done until", "Next"], first.map((one) => [nameOf(one), outcome(one), one.hasOpenRun ? "has begun" : moment(one.next)])),
    schedules.length > first.length ? make("p", { class: "fine" }, `${schedules.length - first.length} more at /api/leases/schedules.`) : "");
}

const nameOf = (schedule) => schedule.name ?? schedule.id;

function outcome({ doneUntil, failingSince, hasNoRun }) {
  if (failingSince) return make("span", { class: "bad" }, `failing since ${moment(failingSince)}`);
  return hasNoRun ? "no stored run" : moment(doneUntil);
}
