// What to do about a line of `chirps status`. The first entry whose text begins the line applies. docs/operations/troubleshooting.md has the long form.

const restart = "Restart this node, and report the exception in its log.";

const remedies = [
  ["joined: no seed", "Start a seed, or correct `Mesh:Seeds:Nodes`. If a seed refuses this node, events 2102 and 2503 in the log say why."],
  ["joined: the seeds", "Start the store, or correct its address. The line `durable messages` says what is wrong."],
  ["seeds: channel", "Give the store room, and this node the right to create and write the channel `chirps.seeds`."],
  ["seeds", "The nodes form separate meshes. Give all the same `Tls:CaSecret`, and each an address that the others reach."],
  ["joined: another process", "Stop the one that was started by mistake, usually the newer one, once `chirps channels` on it shows an empty outbox. Keep its data directory."],
  ["joined: the other members", "If a second process has this node's name, stop the one that was started by mistake, once its outbox is empty. Otherwise check the network with `chirps reach`."],
  ["joined: the node is leaving", "Restart it to join again."],
  ["peers", "Start the other members. If they run, check this node's certificate, clock and network."],
  ["certificate", "Event 2317 in the log says what is missing."],
  ["revocations: the certificate", "If this node may come back, invite it again with `chirps certs invite`."],
  ["revocations", "Wait: this takes up to 20 s for each member that does not answer."],
  ["authority", "Run that command where the authority's key is."],
  ["address", "After the correction, test all paths with `chirps reach`."],
  ["transport: nothing", "Check the network interface and the route, and whether a firewall blocks UDP."],
  ["transport", restart],
  ["loop: late", "Look for swapping, a paused virtual machine or CPU throttling."],
  ["loop", restart],
  ["membership", restart],
  ["handlers", "Find what the handler waits for. `SubscribeOptions.Timeout` cancels it after a time."],
  ["durable messages: group ", "Check what the handler needs, such as its database. In the log, event 3280 names the slow messages, and 3270 the errors."],
  ["durable messages", "`chirps channels` names the durable server. Start it if it is down; otherwise check its disk and its log."],
  ["dead letters", "Open one below to see why its handler failed. Correct that and resend it, or discard it. `chirps dead` does the same."],
  ["retention", "Start or resume the reader, or keep messages longer with `chirps channels NAME --retain`. If it is retired, use `--remove-reader`."],
  ["schedules", "The log of the node that ran the job has its exception."],
  ["disk: no space", "Free space, or enlarge the volume."],
  ["voter", "Leases need a majority of the voters. `chirps leases` shows who votes."],
];

export const remedyOf = (line) => remedies.find(([start]) => line.startsWith(start))?.[1] ?? "This node's log has the details.";
