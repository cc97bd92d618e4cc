// Durable channels, how far their readers are behind, and their oldest waiting message. Polled, because the data comes from the durable server.

import { byId, make, table, withInternal, write } from "./dom.js";
import { age, bytes, count, isOfChirps, span } from "./format.js";

const host = byId("durable");
const everyMilliseconds = 5000;
const channelsMax = 50;
const deadSuffix = ".dead";
const columns = ["Channel", { title: "Messages", isNumber: true }, { title: "Size", isNumber: true }, "Lag of readers", { title: "Oldest waiting", isNumber: true }];
let shown = "";
let now = null;

/**
 * @param clock Returns the node's time.
 * @param onChannels Is awaited after each list of channels, with whether some have dead letters, and their names.
 */
export function begin(clock, onChannels) {
  now = clock;
  const round = async () => {
    if (!document.hidden) await refresh(onChannels);
    setTimeout(round, everyMilliseconds);
  };
  round();
}

async function refresh(onChannels) {
  let response;
  try {
    response = await fetch("api/channels", { cache: "no-store" });
  } catch {
    return; // The banner reports the lost connection.
  }
  if (response.status === 503) return nothing("no durable server", await problem(response));
  if (response.status === 404) return nothing("no durable server", "This node has no route for Durable messages.");
  if (!response.ok) return nothing(`error ${response.status}`, await problem(response));
  const answer = await response.json();
  const all = answer.channels.sort((one, other) => isInternal(one) - isInternal(other));
  const channels = await Promise.all(all.slice(0, channelsMax).map(withProgress));
  render(answer, channels, all.length - channels.length);
  const names = all.map(({ name }) => name);
  await onChannels(names.some((name) => name.endsWith(deadSuffix)), names);
}

// Dead letters have their own list.
const isInternal = ({ name }) => isOfChirps(name) || name.endsWith(deadSuffix);

async function withProgress(channel) {
  const lags = await lagOf(channel.name);
  const times = (lags ?? []).filter((one) => one.oldestStoredAt).map((one) => Date.parse(one.oldestStoredAt));
  if (times.length === 0) return { ...channel, lags };
  const oldest = Math.min(...times);
  return { ...channel, lags, waited: age(oldest, now()), isInDanger: Boolean(channel.retention) && now() - oldest >= span(channel.retention) / 2 };
}

async function lagOf(channel) {
  try {
    const response = await fetch(`api/lag?channel=${encodeURIComponent(channel)}`, { cache: "no-store" });
    return response.ok ? (await response.json()).consumers : null;
  } catch {
    return null;
  }
}

async function problem(response) {
  try {
    return (await response.json()).error;
  } catch {
    return "The response cannot be read.";
  }
}

function nothing(note, text) {
  shown = "";
  write(byId("durable-note"), note);
  host.replaceChildren(make("p", { class: "none" }, text));
}

function render({ server, outbox }, channels, leftOff) {
  const text = JSON.stringify([server, outbox, channels, leftOff]);
  if (text === shown) return;
  shown = text;
  if (!server.url && !server.problem) return nothing("not used", "No node of this mesh has used durable messages.");
  write(byId("durable-note"), `${server.connected ? "on" : "not connected to"} ${server.url}${server.host ? `, hosted by ${server.host}` : ""}`);
  host.replaceChildren(
    outbox ? make("p", { class: outbox.messages ? "fine bad" : "fine" }, `Outbox: ${count(outbox.messages)} of ${count(outbox.messagesMax)} messages, ${bytes(outbox.bytes)} of ${bytes(outbox.bytesMax)}`) : "",
    channels.length === 0 ? make("p", { class: "none" }, "No channels yet.") : withInternal("channel", channels, isInternal, (some) => table(columns, some.map(row))),
    leftOff > 0 ? make("p", { class: "fine" }, `${leftOff} more at /api/channels.`) : "");
}

const row = (channel) => [channel.name, count(channel.messages), bytes(channel.sizeBytes), behind(channel.lags), waited(channel)];

function waited(channel) {
  if (!channel.waited) return make("span", { class: "none" }, "–");
  if (!channel.isInDanger) return channel.waited;
  return make("span", { class: "bad" }, channel.waited, make("br"), make("small", {}, `kept for ${age(0, span(channel.retention))}`));
}

function behind(all) {
  if (!all) return "unknown";
  const consumers = all.filter((one) => one.lag > 0 || !isOfChirps(one.consumer));
  if (consumers.length === 0) return make("span", { class: "none" }, all.length > 0 ? "none is behind" : "no readers yet");
  return make("ul", { class: "lags" }, consumers.map((one) => make("li", { class: one.lag > 0 ? "behind" : null }, make("b", {}, count(one.lag)), ` ${one.consumer}${one.group ? " (group)" : ""}`,
    one.paused ? make("span", { class: "bad" }, " paused") : "", owners(one.partitions))));
}

/** One line for each owner with its partitions, and one for each partition whose oldest message has run for a second. */
function owners(partitions) {
  const lines = [...new Set(partitions.map((one) => one.owner).filter(Boolean))].flatMap((owner) => {
    const owned = partitions.filter((one) => one.owner === owner);
    return [
      `${owner}${owned[0].isOwnerSilent ? " (no answer)" : ""} owns ${owned.map((one) => one.partition).join(", ")}`,
      ...owned.filter((one) => span(one.running?.duration) >= 1000).map(({ partition, running }) =>
        `partition ${partition}: offset ${running.offset}${running.key ? `, key ${running.key},` : ""} has run for ${age(0, span(running.duration))}`),
    ];
  });
  return make("ul", { class: "owners none" }, lines.map((line) => make("li", {}, line)));
}
