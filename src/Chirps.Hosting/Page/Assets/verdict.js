// The first line: whether this node is ready, and what is wrong.

import { byId, make, set } from "./dom.js";
import { byName, count } from "./format.js";
import { badness } from "./states.js";

const host = byId("verdict");
const namedMax = 3;
let shown = "";

/** The member that needs the most attention; this node if none does. */
export function worst({ node, members, links }) {
  const bad = members.filter((member) => badness(member.state) > 0)
    .sort((one, other) => badness(other.state) - badness(one.state) || (links.get(other.id)?.phi ?? 0) - (links.get(one.id)?.phi ?? 0) || byName(one.id, other.id));
  return bad[0]?.id ?? node.id;
}

export function show(data) {
  const { node, members } = data;
  const isReady = node.troubles.length === 0;
  const parts = [...[...node.troubles, ...node.notes].map((text) => `${text}.`), outbox(node.waiting), others(members)];
  const text = parts.filter(Boolean).join(" ");
  const isCalm = isReady && !node.waiting && node.notes.length === 0 && members.every((member) => badness(member.state) === 0);
  if (shown === text + isReady) return;
  shown = text + isReady;
  set(host, { class: `verdict ${isReady ? (isCalm ? "good" : "warn") : "down"}` });
  host.replaceChildren(make("b", {}, `${node.id} is ${isReady ? "ready" : "not ready"}.`), ` ${text.trim()}`);
}

function outbox(waiting) {
  if (!waiting) return "";
  const isFull = waiting.messages >= waiting.messagesMax;
  return `${count(waiting.messages)} durable messages wait for their server${isFull ? ", and new ones are rejected: the outbox is full" : ""}.`;
}

function others(members) {
  const counted = members.filter((member) => member.state !== "Left");
  const sentences = ["Dead", "Suspect"].map((state) => [state.toLowerCase(), counted.filter((member) => member.state === state).map((member) => member.id).sort(byName)])
    .filter(([, names]) => names.length > 0)
    .map(([state, names]) => `${names.slice(0, namedMax).join(", ")}${names.length > namedMax ? ` and ${names.length - namedMax} more` : ""} ${names.length > 1 ? "are" : "is"} ${state}`);
  if (sentences.length > 0) return `${sentences.join("; ")}.`;
  return counted.length === 1 ? "It is the only member." : `All ${counted.length} members are alive.`;
}
