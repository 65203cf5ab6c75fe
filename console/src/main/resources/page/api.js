// Requests to the console's process. All paths are relative, so that a proxy may serve the page anywhere.

const TOKEN = `lockstep token ${location.pathname}`;
const READ_MS = 8_000;
const CHANGE_MS = 90_000;

/** An answer that says no. */
export class Refusal extends Error {
  /**
   * @param {string} message
   * @param {number} status
   */
  constructor(message, status) {
    super(message);
    this.locksOut = status === 401 || status === 403;
  }
}

/**
 * @param {string} path
 * @param {URLSearchParams} [form]
 */
async function ask(path, form, secret = localStorage.getItem(TOKEN)) {
  const response = await fetch(`api/${path}`, {
    method: form ? "POST" : "GET",
    body: form,
    headers: { Authorization: `Bearer ${secret}` },
    signal: AbortSignal.timeout(form ? CHANGE_MS : READ_MS),
  });
  const answer = await response.json();
  if (!response.ok) throw new Refusal(answer.error, response.status);
  return answer;
}

/** Trades the key of a link for the token. A used link does no harm to a browser that has the token. */
export async function signIn() {
  if (!location.hash.startsWith("#key=")) return;
  const key = location.hash.slice("#key=".length);
  try {
    localStorage.setItem(TOKEN, await ask("token", new URLSearchParams(), key));
  } catch (error) {
    if (!(error instanceof Refusal && localStorage.getItem(TOKEN))) throw error;
  }
  history.replaceState(null, "", "#overview");
}

/**
 * @param {string} page
 * @param {string} name
 * @returns {Promise<Frame<never>>}
 */
export const read = (page, name) => ask(`${page}?${new URLSearchParams({ name })}`);

/**
 * @param {string} action
 * @param {Record<string, string>} fields
 */
export const change = (action, fields) => ask(action, new URLSearchParams(fields));
