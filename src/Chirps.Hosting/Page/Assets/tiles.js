// The summary: the number of members in each state, and the state of this node.

import { arrange, byId, make, set, write } from "./dom.js";
import { count } from "./format.js";
import { badge, states } from "./states.js";

const tiles = new Map();

export function show({ node, members }) {
  const wanted = states.map((state) => tile(state, members.filter((member) => member.state === state).length, "", state === "Suspect" || state === "Dead" ? state.toLowerCase() : "", badge(state)));
  const health = node.localHealth;
  wanted.push(
    tile("This node", node.joined ? "joined" : "not joined", node.joined ? "" : "starting or leaving", node.joined ? "" : "suspect"),
    tile("Local health", health, health === 0 ? "healthy" : "slow: suspects later", health === 0 ? "" : "suspect"),
    tile("Connections", count(node.connections), node.transport.split(",")[0]),
    tile("In flight", count(node.pendingControl), "unacknowledged"),
    certificate(node.certificateSeconds),
    clusters(node.clusters ?? []));
  arrange(byId("tiles"), wanted.filter(Boolean));
}

function certificate(seconds) {
  if (seconds === undefined || seconds === null) return null;
  const days = seconds / 86400;
  return tile("Certificate", days >= 2 ? `${Math.floor(days)} days` : days >= 0 ? `${Math.floor(seconds / 3600)} h` : "expired", days < 7 ? "renew it soon" : "left", days < 2 ? "dead" : days < 7 ? "suspect" : "");
}

// Orleans clusters that call each other. Those with a problem come first in the note.
function clusters(known) {
  if (known.length === 0) return null;
  const problem = (one) => (one.isAmbiguous ? `${one.name}: two clusters` : one.nodes === 0 ? `${one.name} is away` : "");
  const bad = known.filter(problem);
  return tile("Orleans clusters", known.length, (bad.length > 0 ? bad.map(problem) : known.map((one) => one.name)).join(", "), bad.length > 0 ? "dead" : "");
}

function tile(title, value, note, className, picture = null) {
  let one = tiles.get(title);
  if (!one) {
    one = { value: make("b", {}), note: make("small", {}) };
    one.element = make("div", {}, make("span", { class: "title" }, picture, ` ${title}`), one.value, one.note);
    tiles.set(title, one);
  }
  write(one.value, value);
  write(one.note, note);
  set(one.element, { class: `tile ${value !== 0 ? className : ""}`.trim() });
  return one.element;
}
