// The top of the page: whether this node is ready, and the list of problems with their remedies.

import { byId, make } from "./dom.js";
import { byName } from "./format.js";
import { problemsOf } from "./problems.js";
import { badness } from "./states.js";

const host = byId("status");
let shown = "";

/** The member that needs the most attention; this node if none does. */
export function worst({ node, members, links }) {
  const bad = members.filter((member) => badness(member.state) > 0)
    .sort((one, other) => badness(other.state) - badness(one.state) || (links.get(other.id)?.phi ?? 0) - (links.get(one.id)?.phi ?? 0) || byName(one.id, other.id));
  return bad[0]?.id ?? node.id;
}

export function show(data) {
  const { node, members } = data;
  const problems = problemsOf(data);
  const isReady = node.troubles.length === 0;
  const title = `${node.id} is ${isReady ? "ready" : "not ready"}.`;
  const text = summary(members, problems);
  const state = JSON.stringify([title, text, problems]);
  if (shown === state) return;
  shown = state;
  host.classList.toggle("warn", problems.length > 0);
  host.classList.toggle("down", !isReady);
  byId("verdict").replaceChildren(make("b", {}, title), ` ${text}`);
  byId("problems").replaceChildren(...problems.map((problem) => make("li", { class: problem.isSevere ? "severe" : null },
    make("span", { class: "problem" }, problem.text),
    make("span", { class: "remedy" }, problem.remedy.split("`").map((part, index) => (index % 2 ? make("code", {}, part) : part))))));
}

function summary(members, problems) {
  if (problems.length > 0) return problems.length === 1 ? "1 problem:" : `${problems.length} problems:`;
  const alive = members.filter((member) => member.state === "Alive").length;
  return alive === 1 ? "It is the only member." : `All ${alive} members are alive.`;
}
