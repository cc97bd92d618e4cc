// Connects the parts of the page: receives data and renders it.

import { byId, set, write } from "./dom.js";
import { clock } from "./format.js";
import { follow } from "./live.js";
import { empty, fromSnapshot, withChange } from "./store.js";
import * as detail from "./detail.js";
import * as durable from "./durable.js";
import * as leases from "./leases.js";
import * as letters from "./letters.js";
import * as graph from "./graph.js";
import * as members from "./members.js";
import * as rates from "./rates.js";
import * as schedules from "./schedules.js";
import * as timed from "./timed.js";
import * as tiles from "./tiles.js";
import * as timeline from "./timeline.js";
import * as verdict from "./verdict.js";

const detailMilliseconds = 5000;
let data = empty;
let selected = decodeURIComponent(location.hash.replace(/^#node=/, ""));
let isScheduled = false;

// The time of the node's clock, which also stamped the data.
const now = () => new Date(data.samples.at(-1)?.at ?? Date.now());

function select(id, isFromList = false) {
  selected = id;
  history.replaceState(null, "", `#node=${encodeURIComponent(id)}`);
  render();
  if (isFromList) byId("detail").focus();
}

function schedule() {
  if (isScheduled) return;
  isScheduled = true;
  requestAnimationFrame(() => {
    isScheduled = false;
    render();
  });
}

function render() {
  if (!data.node) return;
  const shown = selected || verdict.worst(data); // until the user selects one
  const bad = data.members.filter((member) => member.state === "Suspect" || member.state === "Dead").length;
  document.title = `${bad ? `(${bad}) ` : ""}${data.node.id} · Chirps`;
  write(byId("title-node"), data.node.id);
  write(byId("title-cluster"), `cluster ${data.node.cluster} · Chirps ${data.node.software}`);
  set(byId("dashboard"), { hidden: !data.node.dashboard });
  set(byId("sign-out"), { hidden: !data.node.tokenNeeded });
  verdict.show(data);
  tiles.show(data);
  graph.show(data, shown, now());
  members.show(data, shown, now());
  timeline.show(data);
  rates.show(data);
  detail.show(data, shown);
}

function showStream(state, at) {
  const stream = byId("stream");
  set(stream, { "data-state": state });
  write(stream, state === "live" ? "live" : state === "lost" ? "connection lost" : "connecting");
  set(byId("lost"), { hidden: state !== "lost" });
  if (state === "lost") write(byId("lost"), `Connection lost, showing data from ${clock(at)}. Reconnecting.`);
  set(byId("main"), { class: state === "lost" ? "stale" : null });
}

graph.begin(select);
members.begin(select);
timeline.begin(select);
timeline.reset();
durable.begin(now, (hasLetters, names) => Promise.all([letters.refresh(hasLetters), timed.refresh(names)]));
timed.begin(now);
letters.begin(now);
schedules.begin();
leases.begin();
setInterval(detail.refresh, detailMilliseconds);
addEventListener("hashchange", () => select(decodeURIComponent(location.hash.replace(/^#node=/, ""))));
follow({
  onSnapshot: (snapshot) => {
    data = fromSnapshot(snapshot);
    timeline.reset();
    schedule();
  },
  onChange: (change) => {
    data = withChange(data, change);
    schedule();
  },
  onStream: showStream,
});
