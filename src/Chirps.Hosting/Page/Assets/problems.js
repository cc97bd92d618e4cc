// Finds what needs attention, the most urgent first. Each problem is { text, remedy, isSevere }; `backticks` mark commands in a remedy. Pure functions.

import { byName, count } from "./format.js";
import { remedyOf } from "./remedies.js";

const namedMax = 3;

export function problemsOf({ node, members }) {
  return [
    ...node.troubles.map((line) => check(line, true)),
    inState(members, "Dead", "Restart what has crashed. If a dead member still runs, run `chirps status` on it: without an answer it is frozen, otherwise check its network."),
    inState(members, "Suspect", "Wait a few seconds. If it happens often, check the member's CPU, memory and network."),
    ...node.notes.map((line) => check(line, false)),
    outbox(node.waiting),
    ...(node.clusters ?? []).map(cluster),
  ].filter(Boolean);
}

const check = (line, isSevere) => ({ text: `${line}.`, remedy: remedyOf(line), isSevere });

function inState(members, state, remedy) {
  const names = members.filter((member) => member.state === state).map((member) => member.id);
  return names.length > 0 && { text: `${list(names)} ${names.length > 1 ? "are" : "is"} ${state.toLowerCase()}.`, remedy, isSevere: state === "Dead" };
}

function outbox(waiting) {
  if (!waiting) return null;
  const isFull = waiting.messages >= waiting.messagesMax;
  const subject = waiting.messages === 1 ? "1 durable message waits for its" : `${count(waiting.messages)} durable messages wait for their`;
  return {
    text: `${subject} server${isFull ? ", and new ones are rejected: the outbox is full" : ""}.`,
    remedy: "The outbox is on this node's disk, and empties by itself when the server accepts messages again.",
    isSevere: isFull,
  };
}

function cluster({ name, nodes, isAmbiguous }) {
  if (isAmbiguous) return { text: `Two Orleans clusters have the name ${name}.`, remedy: "Give one of them another `ClusterId`." };
  return nodes === 0 && { text: `No silo of the Orleans cluster ${name} is reachable.`, remedy: "Start one. Until then, calls to that cluster fail." };
}

function list(names) {
  const first = [...names].sort(byName).slice(0, namedMax).join(", ");
  return names.length > namedMax ? `${first} and ${names.length - namedMax} more` : first;
}
