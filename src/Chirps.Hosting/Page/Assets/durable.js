// Durable channels, how far their readers are behind, and their dead letters. Polled, because the data comes from the durable server.

import { byId, make, write } from "./dom.js";
import { age, bytes, count, span } from "./format.js";

const host = byId("durable");
const everyMilliseconds = 5000;
const channelsMax = 50;
const deadSuffix = ".dead";
const resender = "chirps.resent"; // the reader whose progress says which dead letters were resent
let shown = "";
let report = () => {};

/** @param onDeadLetters Gets the channels of dead letters, each { name, waiting }, when they may have changed. */
export function begin(onDeadLetters) {
  report = onDeadLetters;
  const round = async () => {
    if (!document.hidden) await refresh();
    setTimeout(round, everyMilliseconds);
  };
  round();
}

async function refresh() {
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
  const all = rowsOf(answer.channels);
  const channels = await Promise.all(all.slice(0, channelsMax).map(withProgress));
  render(answer, channels, all.length - channels.length);
}

/** Puts dead letters into the row of their channel. Those of messages to a node have no such channel, and keep their own row. */
function rowsOf(channels) {
  const known = new Map(channels.map((channel) => [channel.name, channel]));
  const isDead = (channel) => channel.name.endsWith(deadSuffix);
  const isInternal = (channel) => channel.name.startsWith("chirps.");
  const hasDead = (row) => row.dead?.messages > 0;
  return channels.filter((channel) => !(isDead(channel) && known.has(channel.name.slice(0, -deadSuffix.length))))
    .map((channel) => ({ ...channel, dead: isDead(channel) ? channel : known.get(channel.name + deadSuffix) }))
    .sort((one, other) => hasDead(other) - hasDead(one) || isInternal(one) - isInternal(other));
}

async function withProgress({ dead, ...channel }) {
  const lags = await lagOf(channel.name);
  if (!dead) return { ...channel, lags };
  const resent = await lagOf(dead.name, resender);
  return { ...channel, lags, dead: { name: dead.name, waiting: resent?.[0]?.lag ?? dead.messages } };
}

async function lagOf(channel, consumer) {
  try {
    const response = await fetch(`api/lag?channel=${encodeURIComponent(channel)}${consumer ? `&consumer=${consumer}` : ""}`, { cache: "no-store" });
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
  report([]);
  write(byId("durable-note"), note);
  host.replaceChildren(make("p", { class: "none" }, text));
}

function render({ server, outbox }, channels, leftOff) {
  const text = JSON.stringify([server, outbox, channels, leftOff]);
  if (text === shown) return;
  shown = text;
  report(channels.map((channel) => channel.dead).filter(Boolean));
  if (!server.url && !server.problem) return nothing("not used", "No node of this mesh has used durable messages.");
  write(byId("durable-note"), `${server.connected ? "on" : "not connected to"} ${server.url}${server.host ? `, hosted by ${server.host}` : ""}`);
  host.replaceChildren(
    outbox ? make("p", { class: outbox.messages ? "fine bad" : "fine" }, `Outbox: ${count(outbox.messages)} of ${count(outbox.messagesMax)} messages, ${bytes(outbox.bytes)} of ${bytes(outbox.bytesMax)}`) : "",
    channels.length === 0 ? make("p", { class: "none" }, "No channels yet.") : make("table", { class: "plain" },
      make("thead", {}, make("tr", {}, ["Channel", "Messages", "Size", "Lag of readers", "Dead letters"].map((title, index) => make("th", { scope: "col", class: [1, 2, 4].includes(index) ? "number" : null }, title)))),
      make("tbody", {}, channels.map((channel) => make("tr", {},
        make("th", { scope: "row" }, channel.name),
        make("td", { class: "number" }, count(channel.messages)),
        make("td", { class: "number" }, bytes(channel.sizeBytes)),
        make("td", {}, behind(channel.lags)),
        make("td", { class: channel.dead?.waiting ? "number bad" : "number none" }, count(channel.dead?.waiting ?? 0)))))),
    leftOff > 0 ? make("p", { class: "fine" }, `${leftOff} more at /api/channels.`) : "");
}

function behind(consumers) {
  if (!consumers) return "unknown";
  if (consumers.length === 0) return make("span", { class: "none" }, "no readers yet");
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
