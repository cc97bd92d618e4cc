// Requests to the API of the node.

/** Returns the answer, or throws an error with its text. */
export async function request(address, method = "GET") {
  const response = await fetch(address, { method, cache: "no-store" });
  if (response.ok) return response.json();
  const answer = await response.json().catch(() => ({}));
  throw new Error(answer.error ?? `The node answered with status ${response.status}.`);
}
