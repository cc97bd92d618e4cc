// Leases, their holders and waiters. Polled, because the data comes from the voters. Hidden on nodes without the lease service.

import { byId, make, write } from "./dom.js";

const host = byId("leases");
const card = host.closest("section");
const everyMilliseconds = 5000;
const leasesMax = 50;
let shown = "";

export function begin() {
  const round = async () => {
    if (document.hidden || await refresh()) setTimeout(round, everyMilliseconds);
  };
  round();
}

/** @returns Whether to poll again. */
async function refresh() {
  let response;
  try {
    response = await fetch("api/leases", { cache: "no-store" });
  } catch {
    return true; // The banner reports the lost connection.
  }
  if (response.status === 404) return false;
  const answer = await response.json();
  const text = JSON.stringify(answer);
  if (text !== shown && answer.voters?.length !== 0) {
    shown = text;
    card.hidden = false;
    render(answer);
  }
  return true;
}

function render({ error, voters, leader, leases }) {
  write(byId("leases-note"), error ? "no majority" : `${voters.join(", ")} ${voters.length > 1 ? "vote" : "votes"}${leader ? `, ${leader} leads` : ""}`);
  if (error || leases.length === 0) return host.replaceChildren(make("p", { class: error ? "bad" : "none" }, error ? `${error}.` : "No lease is held."));
  host.replaceChildren(
    make("table", { class: "plain" },
      make("thead", {}, make("tr", {}, ["Lease", "Holder", "Waiting"].map((title) => make("th", { scope: "col" }, title)))),
      make("tbody", {}, leases.slice(0, leasesMax).map((lease) => make("tr", {},
        make("th", { scope: "row" }, lease.name),
        make("td", {}, lease.holder),
        make("td", {}, lease.waiting.join(", ")))))),
    leases.length > leasesMax ? make("p", { class: "fine" }, `${leases.length - leasesMax} more at /api/leases.`) : "");
}
