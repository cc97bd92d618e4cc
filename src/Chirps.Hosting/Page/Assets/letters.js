// The waiting dead letters of one channel at a time, which can be opened, resent and discarded. Hidden while none waits.

import { arrange, byId, make, set, write } from "./dom.js";
import { age, bytes, count, moment } from "./format.js";
import { request } from "./request.js";

const host = byId("letters");
const note = byId("letters-note");
const lettersMax = 50;
const keptMilliseconds = 60_000;
const contentBytesMax = 64 * 1024;
const chips = make("div", { class: "chips", role: "group", "aria-label": "Channels with dead letters" });
const list = make("ul", { class: "letters" });
const more = make("p", { class: "fine" });
const buttons = {
  resend: button("Resend selected", () => settle("resend", selected())),
  discard: button("Discard selected", () => settle("discard", selected())),
  resendAll: button("Resend all", () => settle("resend", null)),
  discardAll: button("Discard all", () => settle("discard", null)),
};
let rows = new Map(); // by id. A row is built once, so that it stays open and selected.
let current = null; // { channel, waiting }
let kept = null; // { key, letters }
let wanted = null;
let isBusy = false;
let loads = 0;
let now = null;

/** @param clock Returns the node's time. */
export function begin(clock) {
  now = clock;
  host.append(make("div", { class: "actions" }, chips, Object.values(buttons)), list, more);
}

export async function refresh(mayHaveLetters = true) {
  const load = ++loads;
  try {
    const { channels } = mayHaveLetters ? await request("api/dead") : { channels: [] };
    const chosen = channels.find((one) => one.channel === wanted) ?? channels[0];
    const letters = chosen ? await lettersOf(chosen) : [];
    if (load === loads) render(channels, chosen, letters);
  } catch {
    // The list of channels reports a server that is away, and the banner a lost connection.
  }
}

/** The store reads whole messages for the list, so it is asked again only after a change. */
async function lettersOf(summary) {
  const key = JSON.stringify([summary, Math.floor(Date.now() / keptMilliseconds)]);
  if (kept?.key !== key) kept = { key, ...await request(path("letters", summary.channel, [["limit", lettersMax]])) };
  return kept.letters;
}

function render(channels, chosen, letters) {
  if (chosen?.channel !== current?.channel) rows.clear();
  current = chosen;
  wanted = chosen?.channel;
  host.closest("section").hidden = !chosen && !note.textContent;
  host.hidden = !chosen;
  showChannels(channels);
  rows = new Map(letters.map((letter) => [letter.id, rows.get(letter.id) ?? row(chosen.channel, letter)]));
  for (const letter of letters) write(rows.get(letter.id).querySelector("time"), age(letter.storedAt, now()));
  arrange(list, [...rows.values()]);
  write(more, chosen?.waiting > letters.length ? `These are the oldest ${letters.length}. "chirps dead" selects by reader, key or error.` : "");
  enableButtons();
}

function showChannels(channels) {
  const text = JSON.stringify([channels, wanted]);
  if (chips.dataset.text === text) return;
  chips.dataset.text = text;
  chips.replaceChildren(...channels.map(({ channel, waiting }) => make("button", {
    class: "chip",
    "aria-current": channel === wanted ? "true" : null,
    onclick: () => {
      wanted = channel;
      refresh();
    },
  }, channel, make("b", {}, count(waiting)))));
}

function row(channel, letter) {
  const body = make("div", { class: "letter" });
  const origin = [letter.reader, letter.key && `key ${letter.key}`, letter.attempts && `${letter.attempts} ${letter.attempts === 1 ? "attempt" : "attempts"}`];
  return make("li", { "data-id": letter.id },
    make("input", { type: "checkbox", "aria-label": `Select the dead letter ${letter.id}`, onchange: enableButtons }),
    make("details", { ontoggle: ({ target }) => target.open && showContent(channel, letter.id, body) },
      make("summary", {}, make("span", { class: "error" }, letter.error ?? letter.reason ?? "unknown"), make("small", {}, origin.filter(Boolean).join(", "))),
      body),
    make("time", { datetime: letter.storedAt, title: moment(letter.storedAt) }));
}

async function showContent(channel, id, body) {
  try {
    const letter = await request(path("letter", channel, [["id", id]]));
    const { stackTrace, headers, base64 } = letter.content;
    const facts = [["Id", id], ["Message", letter.messageId], ["Time", moment(letter.storedAt)], ["Node", letter.node], ["Reason", letter.reason],
      ...headers.map(({ key, value }) => ["Header", `${key}=${value}`])];
    body.replaceChildren(
      make("div", { class: "actions" }, button("Resend", () => settle("resend", [id])), button("Discard", () => settle("discard", [id]))),
      make("dl", { class: "facts" }, facts.filter(([, value]) => value).flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, value)])),
      ...content(base64, letter.bytes),
      ...(stackTrace ? block("Exception", stackTrace) : []));
  } catch (error) {
    body.replaceChildren(make("p", { class: "bad" }, error.message));
  }
}

/** The start of a payload: as text if it is UTF-8, and otherwise as Base64. */
function content(base64, length) {
  const start = base64.slice(0, Math.ceil(contentBytesMax / 3) * 4);
  const size = start.length < base64.length ? `the first ${bytes(contentBytesMax)} of ${bytes(length)}` : bytes(length);
  try {
    const raw = Uint8Array.from(atob(start), (letter) => letter.charCodeAt(0));
    return block(`Content, ${size}`, new TextDecoder("utf-8", { fatal: true }).decode(raw, { stream: start.length < base64.length }));
  } catch {
    return block(`Content as Base64, ${size}`, start);
  }
}

const block = (title, text) => [make("h3", {}, title), make("pre", { tabindex: 0 }, text)];

/** @param ids The letters; null for all that were counted. Later ones stay. */
async function settle(action, ids) {
  if (isBusy) return;
  const { channel, waiting } = current;
  const needsConfirmation = action === "discard" || !ids;
  if (needsConfirmation && !confirm(`${action === "discard" ? "Discard" : "Resend"} ${named(ids?.length ?? waiting)} of ${channel}?`)) return;
  isBusy = true;
  enableButtons();
  try {
    const selection = ids?.map((id) => ["id", id]) ?? [["all", true], ["limit", waiting]];
    const { letters } = await request(path(action, channel, selection), "POST");
    write(set(note, { class: null }), `${action === "discard" ? "Discarded" : "Resent"} ${named(letters)}.`);
  } catch (error) {
    write(set(note, { class: "bad" }), error.message);
  }
  kept = null;
  await refresh();
  isBusy = false;
  enableButtons();
}

function enableButtons() {
  const hasSelection = selected().length > 0;
  for (const one of [buttons.resend, buttons.discard]) one.disabled = isBusy || !hasSelection;
  for (const one of [buttons.resendAll, buttons.discardAll]) one.disabled = isBusy;
}

const selected = () => [...rows].filter(([, item]) => item.querySelector("input").checked).map(([id]) => id);

const named = (number) => `${count(number)} dead ${number === 1 ? "letter" : "letters"}`;

const path = (route, channel, parameters) => `api/dead/${route}?${new URLSearchParams([["channel", channel], ...parameters])}`;

function button(title, onclick) {
  return make("button", { class: "button", onclick }, title);
}
