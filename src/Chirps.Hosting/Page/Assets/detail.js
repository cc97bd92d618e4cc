// Details of the selected member, loaded when it is selected and again when it changes.

import { byId, make, table, withInternal } from "./dom.js";
import { age, bytes, count, isOfChirps, milliseconds, moment, clock, span } from "./format.js";
import { badge, badness } from "./states.js";

const host = byId("detail");
const againMilliseconds = 2000;
let wanted = null;
let mark = "";
let isAsking = false;
let isLate = false;
let answered = null;

/** Shows a member. Loads its details again if its row has changed. */
export function show(data, id) {
  const row = data.members.find((member) => member.id === id);
  const now = row ? [row.state, row.incarnation, row.generation, row.stateVersion, row.address].join() : "gone";
  if (id === wanted && now === mark) return;
  wanted = id;
  mark = now;
  ask();
}

/** Loads the details again, for the counters of the link, which change all the time. */
export function refresh() {
  if (wanted && !document.hidden) ask();
}

async function ask() {
  if (isAsking) {
    isLate = true;
    return;
  }
  isAsking = true;
  const id = wanted;
  try {
    const response = await fetch(`api/live/${encodeURIComponent(id)}`, { cache: "no-store" });
    if (id === wanted) render(id, response.ok ? await response.json() : null);
  } catch {
    // The banner reports the lost connection. The old details stay.
  } finally {
    isAsking = false;
    if (isLate || id !== wanted) {
      isLate = false;
      setTimeout(ask, id !== wanted ? 0 : againMilliseconds);
    }
  }
}

function render(id, detail) {
  const text = JSON.stringify(detail);
  if (answered === id + text) return;
  const isOther = host.dataset.id !== id;
  answered = id + text;
  host.dataset.id = id;
  const scroll = isOther ? 0 : host.querySelector(".scroll")?.scrollTop ?? 0;
  if (!detail) {
    host.replaceChildren(make("h2", {}, id), make("p", { class: "none" }, "This node no longer knows this member."));
    return;
  }
  const { member, evidence, link, keys, keysLeftOff, streams } = detail;
  host.replaceChildren(
    make("h2", {}, badge(member.state), ` ${member.id} `, make("small", {}, `${member.state} since ${moment(member.since)}`)),
    make("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": `Details of ${member.id}` },
      facts(member, evidence, link, streams), accusations(evidence), keyValues(keys, keysLeftOff), lanes(link)));
  host.querySelector(".scroll").scrollTop = scroll;
}

function facts(member, evidence, link, streams) {
  const list = [
    ["Address", member.address],
    member.roles?.length > 0 && ["Roles", member.roles.join(", ")],
    member.zone && ["Zone", member.zone],
    ["Generation", member.generation],
    ["Incarnation", member.incarnation],
    evidence && link && ["Phi", evidence.phi.toFixed(1)],
    evidence?.roundTrip && badness(member.state) < 2 && ["Probe round trip", milliseconds(span(evidence.roundTrip))],
    link && ["Connection", link.connected ? `open, dialed by ${link.outgoing ? "this node" : "the member"}, ${link.handshake === "Tcp" ? "over TCP" : `${link.handshake.toLowerCase()} handshake`}` : "none"],
    link?.connected && ["Round trip", `${milliseconds(span(link.smoothedRtt))}, shortest ${milliseconds(span(link.minRtt))}`],
    link?.connected && ["Packets", `${count(link.packetsSent)} sent, ${count(link.packetsReceived)} received`],
    link?.connected && ["Bytes", `${bytes(link.bytesSent)} sent, ${bytes(link.bytesReceived)} received`],
    link?.connected && ["Datagrams", `${count(link.datagramsLost)} lost, ${count(link.datagramsDropped)} dropped here`],
    streams > 0 && ["Byte streams", `${count(streams)} open`],
    link?.connected && ["Certificates", `valid until ${moment(link.validUntil)}`],
  ].filter(Boolean);
  return make("dl", { class: "facts" }, list.flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, String(value))]));
}

function lanes(link) {
  if (!link?.lanes.length) return null;
  return part("Lanes", table(["Lane", "Unsettled", "Waiting", "Delivered", "Repeated"], link.lanes.map((lane) => [laneName(lane.lane), count(lane.unsettled), count(lane.waiting), count(lane.delivered), count(lane.retransmitted)])));
}

const laneName = (lane) => (lane === 0 ? "0 urgent" : lane === 1 ? "1 bulk" : `${lane} data`);

function accusations(evidence) {
  if (!evidence?.accusations.length) return null;
  return part("Accusations", make("ol", { class: "accusations" }, [...evidence.accusations].reverse().map((one) => make("li", {},
    make("time", { datetime: one.at }, clock(one.at)),
    make("span", {}, `by ${one.accuser ?? "an unknown node"}: `, make("b", { class: one.outcome.toLowerCase() }, one.outcome),
      one.endedAt ? ` after ${age(one.at, new Date(one.endedAt))}` : "", one.endedBy ? ` by ${one.endedBy}` : "",
      one.helpers.length ? make("small", {}, `helpers: ${one.helpers.map((helper) => `${helper.id} ${helper.nacked ? "got no answer either" : "did not respond"}`).join(", ")}`) : null,
      one.confirmations.length ? make("small", {}, `confirmed by ${one.confirmations.map((by) => by.by).join(", ")}`) : null)))));
}

function keyValues(keys, leftOff) {
  return part("Key-values", keys.length === 0 ? make("p", { class: "none" }, "None.") : make("div", {},
    withInternal("key", keys, (one) => isOfChirps(one.key), (some) => table(["Key", "Value", "Version"], some.map((one) => [one.key, valueOf(one), one.version]), "keys")),
    leftOff > 0 ? make("p", { class: "fine" }, `${leftOff} more at /membership/${host.dataset.id}.`) : null));
}

function valueOf(one) {
  if (one.text === undefined || one.text === null) return make("i", {}, `${bytes(one.bytes)}, not text`);
  return one.isCut ? `${one.text}… (${bytes(one.bytes)})` : one.text;
}

const part = (title, content) => make("section", {}, make("h3", {}, title), content);
