// The connection to the node: server-sent events, with a timeout for silence.

const silenceMilliseconds = 5000;
const retryMilliseconds = 2000;

/** Subscribes to the node's data. onStream gets the state of the connection ("live", "waiting" or "lost") and the time of the last data. */
export function follow({ onSnapshot, onChange, onStream }) {
  let source = null;
  let lastData = null;
  let lastHeard = Date.now();

  function heard(event, take) {
    lastData = lastHeard = Date.now();
    take(JSON.parse(event.data));
    onStream("live", lastData);
  }

  function open() {
    source?.close();
    lastHeard = Date.now();
    source = new EventSource("api/live");
    source.addEventListener("snapshot", (event) => heard(event, onSnapshot));
    source.addEventListener("change", (event) => heard(event, onChange));
    source.onerror = async () => {
      onStream(lastData ? "lost" : "waiting", lastData);
      // The browser reconnects automatically, unless the server refused the request.
      if (source.readyState === EventSource.CLOSED) {
        if (await mustSignIn()) location.assign("sign-in");
        else setTimeout(open, retryMilliseconds);
      }
    };
  }

  async function mustSignIn() {
    try {
      return (await fetch("api/live/-", { cache: "no-store" })).status === 401;
    } catch {
      return false;
    }
  }

  setInterval(() => {
    if (lastData && Date.now() - lastHeard > silenceMilliseconds) {
      onStream("lost", lastData);
      open();
    }
  }, 1000);
  open();
}
