// The recurring messages, and the first delayed ones, which can be canceled. Hidden while the store has neither.

import { byId, make, set, table, write } from "./dom.js";
import { age, moment } from "./format.js";
import { request } from "./request.js";

const host = byId("timed");
const note = byId("timed-note");
const delayedMax = 20;
const overdueMilliseconds = 5000;
const recurringEveryMilliseconds = 15_000;
const recurring = make("div");
const delayed = make("div");
const show = make("button", { class: "button", onclick: listDelayed }, "List delayed messages");
let listedAt = -Infinity;
let now = null;

/** @param clock Returns the node's time. */
export function begin(clock) {
  now = clock;
  host.append(recurring, make("div", { class: "actions" }, show), delayed);
}

/** @param channels The names of all channels. */
export async function refresh(channels) {
  const hasRecurring = channels.some((name) => name.startsWith("chirps.recurring/"));
  const hasDelayed = channels.some((name) => name.startsWith("chirps.delayed/"));
  host.closest("section").hidden = !hasRecurring && !hasDelayed;
  show.parentElement.hidden = !hasDelayed;
  recurring.hidden = !hasRecurring;
  if (!hasRecurring || performance.now() - listedAt < recurringEveryMilliseconds) return;
  try {
    const { messages } = await request("api/recurring");
    listedAt = performance.now();
    const rows = messages.map((one) => [one.name, one.lastDueAt ? moment(one.lastDueAt) : "never", due(one.next), one.schedule]);
    recurring.replaceChildren(table(["Recurring", "Last", "Next", "Cron"], rows));
  } catch {
    // The list of channels reports a server that is away, and the banner a lost connection.
  }
}

/** Only on request, because the node reads all records of a day for it. */
async function listDelayed() {
  show.disabled = true;
  try {
    const { messages, hasMore } = await request(`api/delayed?limit=${delayedMax}`);
    const rows = messages.map((one) => [one.channel, due(one.dueAt), one.key ?? "", cancelButton(one)]);
    const remark = hasMore ? `These are the first ${delayedMax}. "chirps delayed list" shows more.` : "";
    delayed.replaceChildren(
      rows.length ? table(["Delayed for", "Due", "Key", "Action"], rows) : "",
      make("p", { class: "fine" }, rows.length ? remark : "No delayed message waits."));
  } catch (error) {
    write(set(note, { class: "bad" }), error.message);
  }
  show.disabled = false;
}

const cancelButton = (message) => make("button", { class: "button", title: message.id, onclick: () => cancel(message) }, "Cancel");

async function cancel({ id, channel, dueAt }) {
  if (!confirm(`Cancel the message for ${channel} that is due ${momentWithYear(dueAt)}?`)) return;
  try {
    await request(`api/delayed/cancel?id=${id}`, "POST");
    write(set(note, { class: null }), "Canceled 1 message.");
  } catch (error) {
    write(set(note, { class: "bad" }), error.message);
  }
  await listDelayed();
}

function due(time) {
  const isOverdue = now() - Date.parse(time) > overdueMilliseconds;
  return isOverdue ? make("span", { class: "bad" }, `${age(time, now())} overdue`) : momentWithYear(time);
}

function momentWithYear(time) {
  const year = new Date(time).getFullYear();
  return year === new Date(now()).getFullYear() ? moment(time) : `${year}, ${moment(time)}`;
}
