// The picture of the mesh. Each member keeps its SVG element as long as it is known, so that updates preserve focus and animation.

import { arrange, byId, draw, make, roving, set, write } from "./dom.js";
import { age, byName, bytes, milliseconds } from "./format.js";
import { layout } from "./layout.js";
import { badge, badness, glyph, states } from "./states.js";

const host = byId("graph");
const tip = byId("tip");
const rings = draw("g", { class: "rings", "aria-hidden": "true" });
const lines = draw("g", { class: "lines", "aria-hidden": "true" });
const nodes = draw("g", { role: "listbox", "aria-label": "Members. Arrow keys move, Enter selects." });
const svg = draw("svg", { class: "picture" }, rings, lines, nodes);
const elements = new Map();
let known = null;
let shared = "";
let select = () => {};
let settle = () => {};

export function begin(onSelect) {
  select = onSelect;
  host.append(svg);
  settle = roving(nodes, ".node");
  new ResizeObserver(() => known && show(known.data, known.selected, known.now)).observe(host);
  for (const name of ["pointerover", "focusin"]) nodes.addEventListener(name, (event) => showTip(event.target.closest(".node")));
  for (const name of ["pointerout", "focusout"]) nodes.addEventListener(name, () => set(tip, { hidden: true }));
  nodes.addEventListener("keydown", (event) => event.key === "Escape" && set(tip, { hidden: true }));
  byId("legend").append(...states.map((state) => make("span", {}, badge(state), ` ${state}`)), make("span", { id: "legend-note", class: "grow" }));
}

export function show(data, selected, now) {
  known = { data, selected, now };
  const box = host.getBoundingClientRect();
  if (!data.node || box.width === 0) return;
  const self = data.members.find((member) => member.id === data.node.id);
  const others = data.members.filter((member) => member !== self).sort((one, other) => byName(one.id, other.id))
    .map((member) => ({ member, link: data.links.get(member.id), rtt: roundTrip(data.links.get(member.id), member.state) }));
  const plan = layout(others, box.width, box.height);
  const names = data.members.map((member) => member.id);
  shared = plan.isNamed && names.some((id) => id.length > lettersMax(plan)) ? sharedStart(names) : "";
  set(svg, { viewBox: `0 0 ${box.width} ${box.height}`, width: box.width, height: box.height });
  showRings(plan);

  const order = [];
  if (self) order.push(place(self, null, plan.center, plan, true));
  others.forEach((other, index) => order.push(place(other.member, other, plan.spots[index], plan, false)));
  order.sort((one, other) => badness(one.state) - badness(other.state)); // the worst last, so that they are drawn on top
  arrange(nodes, order.map((one) => one.group));
  arrange(lines, order.filter((one) => one.line).map((one) => one.line));
  for (const id of [...elements.keys()]) if (!data.members.some((member) => member.id === id)) elements.delete(id);
  settle();

  const connected = others.filter((other) => other.link?.connected).length;
  write(byId("mesh-note"), others.length === 0 ? "no other members yet" : `${connected} of ${others.length} connected${shared ? `; all names begin with ${shared}` : ""}`);
  write(byId("legend-note"), plan.isFew
    ? "This node's own connections, with their round trips. Thicker lines carry more."
    : "Distance from the center: round trip; on the rim: not measured. Thicker lines carry more.");
}

/** The round trip to a member: that of the connection, else that of the probes; none for dead members and those that have left. */
export const roundTrip = (link, state) => (isGone(state) ? null : link?.rttMilliseconds ?? link?.probeMilliseconds ?? null);

const isGone = (state) => state === "Dead" || state === "Left";

function showRings(plan) {
  const wanted = plan.rings.map((ring) => `${ring.radius.toFixed(1)} ${ring.text}`).join() + plan.center.x + plan.center.y;
  if (rings.dataset.wanted === wanted) return;
  rings.dataset.wanted = wanted;
  rings.replaceChildren(...plan.rings.flatMap((ring, index) => [
    draw("circle", { cx: plan.center.x, cy: plan.center.y, r: ring.radius, class: index === plan.rings.length - 1 ? "rim" : null }),
    draw("text", { x: plan.center.x, y: plan.center.y - ring.radius + 3.5 }, ring.text),
  ]));
}

function place(member, other, spot, plan, isSelf) {
  const one = elements.get(member.id) ?? addElement(member.id);
  one.state = member.state;
  const size = isSelf ? plan.selfSize : plan.size;
  const looks = [member.state, size.toFixed(1), plan.isFew, plan.isNamed, isSelf].join();
  if (one.looks !== looks) {
    one.looks = looks;
    one.name = draw("text", { class: "name" });
    one.group.replaceChildren(
      draw("circle", { class: "halo", r: size + 5 }),
      draw("circle", { class: "hit", r: Math.max(size + 3, plan.isFew ? 30 : 9) }),
      ...glyph(member.state, size, member.state === "Alive" && plan.isFew && !isSelf ? "✓" : undefined),
      ...(isSelf && member.state === "Alive" ? [draw("circle", { class: "middle", r: size * 0.36 })] : []),
      one.name);
  }

  set(one.group, {
    class: `node ${member.state.toLowerCase()}${isSelf ? " self" : ""}`,
    "aria-selected": member.id === known.selected ? "true" : "false",
    "aria-label": `${member.id}, ${member.state}${isSelf ? ", this node" : other.rtt === null ? "" : `, round trip ${milliseconds(other.rtt)}`}`,
  });
  one.group.style.transform = `translate(${spot.x}px,${spot.y}px)`;
  name(one.name, member, spot, size, plan, isSelf);
  if (!isSelf) line(one, member, other, spot, plan);
  return one;
}

function name(text, member, spot, size, plan, isSelf) {
  if (!plan.isNamed || (isSelf && !plan.isFew)) return write(text, "");
  write(text, shortened(member.id.slice(shared.length), lettersMax(plan)));
  if (plan.isFew) return set(text, { y: size + 19, "text-anchor": "middle", "font-size": 13 });
  const degrees = (spot.turn * 180) / Math.PI;
  const isLeft = Math.cos(spot.turn) < -0.001;
  return set(text, {
    transform: `translate(${spot.name.x - spot.x} ${spot.name.y - spot.y}) rotate(${isLeft ? degrees + 180 : degrees})`,
    "text-anchor": isLeft ? "end" : "start",
    dy: "0.35em",
    "font-size": plan.fontSize,
  });
}

function line(one, member, other, spot, plan) {
  const from = plan.center;
  const isOpen = Boolean(other.link?.connected) && !isGone(member.state);
  set(one.line, { class: `line ${member.state.toLowerCase()}${isOpen ? " open" : ""}${member.id === known.selected ? " selected" : ""}` });
  set(one.stroke, { x1: from.x, y1: from.y, x2: spot.x, y2: spot.y });
  const { sentPerSecond: sent = 0, receivedPerSecond: received = 0 } = isOpen ? other.link : {};
  const thickness = Math.min(7, 1.2 + weight(sent + received) * (plan.isFew ? 1 : 0.6));
  one.line.style.setProperty("--thickness", `${thickness.toFixed(1)}px`);
  flow(one.out, plan.isFew ? sent : 0, from, spot, thickness);
  flow(one.back, plan.isFew ? received : 0, spot, from, thickness);
  const label = plan.isFew && (isOpen || other.rtt !== null) ? milliseconds(other.rtt) : plan.isFew ? (isGone(member.state) ? member.state.toLowerCase() : "not connected") : "";
  write(one.label, label);
  const along = spot.y - from.y > Math.abs(spot.x - from.x) ? 0.6 : 0.5; // below the name of this node
  const [x, y] = [from.x + (spot.x - from.x) * along, from.y + (spot.y - from.y) * along];
  set(one.label, { x, y });
  const width = label.length * 6.6 + 14;
  set(one.plate, { x: x - width / 2, y: y - 10, width, height: 20, visibility: label ? "visible" : "hidden" });
}

/** The logarithm of a rate: 1 for 10 KiB per second, 2 for 100 KiB per second. */
const weight = (perSecond) => Math.max(0, Math.log10(perSecond / 1024));

/** Dots that move along a line, on its right side in their direction; faster for higher rates. */
function flow(dots, perSecond, from, to, thickness) {
  set(dots, { visibility: perSecond > 0 ? "visible" : "hidden", class: perSecond > 0 ? "flow moving" : "flow" });
  if (perSecond === 0) return;
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [aside, down] = [(-(to.y - from.y) / length) * (thickness / 2 + 5), ((to.x - from.x) / length) * (thickness / 2 + 5)];
  set(dots, { x1: from.x + aside, y1: from.y + down, x2: to.x + aside, y2: to.y + down });
  dots.style.animationDuration = `${[2, 1.4, 1, 0.7, 0.5][Math.min(4, Math.floor(weight(perSecond)))]}s`;
}

function addElement(id) {
  const one = {
    group: draw("g", { role: "option", tabindex: -1, onclick: () => select(id) }),
    stroke: draw("line", { class: "stroke" }),
    out: draw("line"),
    back: draw("line"),
    plate: draw("rect", { rx: 10 }),
    label: draw("text"),
    looks: "",
  };
  one.group.dataset.id = id;
  one.line = draw("g", {}, one.stroke, one.out, one.back, one.plate, one.label);
  elements.set(id, one);
  return one;
}

function showTip(group) {
  const member = group && known?.data.members.find((candidate) => candidate.id === group.dataset.id);
  if (!member) return;
  const link = known.data.links.get(member.id);
  tip.replaceChildren(
    make("strong", {}, badge(member.state), ` ${member.id}`),
    make("span", {}, `${member.state} for ${age(member.since, known.now)}`),
    make("span", {}, member.address),
    ...(link ? [make("span", {}, `round trip ${milliseconds(roundTrip(link, member.state))}, ${link.connected ? "connected" : "not connected"}`),
      link.sentPerSecond || link.receivedPerSecond ? make("span", {}, `${bytes(link.sentPerSecond)}/s to it, ${bytes(link.receivedPerSecond)}/s from it`) : ""] : [make("span", {}, "this node")]));
  set(tip, { hidden: null });
  const spot = group.querySelector(".shape").getBoundingClientRect();
  const size = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(8, Math.min(innerWidth - size.width - 8, spot.x + spot.width / 2 - size.width / 2))}px`;
  tip.style.top = `${spot.bottom + size.height + 14 < innerHeight ? spot.bottom + 10 : spot.top - size.height - 10}px`;
}

const lettersMax = (plan) => (plan.isFew ? 22 : 14);

const shortened = (text, most) => (text.length <= most ? text : `${text.slice(0, most - 1)}…`);

/** The common prefix of all names, up to a separator. It is left out when names are too long. */
function sharedStart(names) {
  if (names.length < 2) return "";
  let length = 0;
  while (length < names[0].length && names.every((name) => name[length] === names[0][length])) length++;
  while (length > 0 && !/[-._]/.test(names[0][length - 1])) length--;
  return length > 3 && names.every((name) => name.length > length) ? names[0].slice(0, length) : "";
}
