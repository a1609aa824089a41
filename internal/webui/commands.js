// Buttons, and commands for the shell. A command names exactly what the page shows, whatever the name holds.

/** The texts of an answer that are shown with escapes, by their object and key. */
const originals = new WeakMap();

/** @param {Object<string, any>} object @param {string} key @returns {string} the text as the daemon said it */
const exact = (object, key) => originals.get(object)?.[key] ?? object[key];

/** @param {string} word @returns {string} the word for a shell. NUL and two digits are a byte that is not UTF-8. */
const quoted = (word) => {
  if (/^[\w@%+:,./-]+$/.test(word)) return word;
  if (!/[\p{Cc}\p{Bidi_Control}]/u.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  const octal = (byte) => "\\" + byte.toString(8).padStart(3, "0");
  return `$'${word.replace(/\0([0-9a-f]{2})|[\p{Cc}\p{Bidi_Control}'\\!]/giu,
    (c, hex) => hex ? octal(parseInt(hex, 16)) : [...new TextEncoder().encode(c)].map(octal).join(""))}'`;
};

/** @param {string} name @returns {string[]} the last words of a command, where name is never a flag */
const operand = (name) => name.startsWith("-") ? ["--", name] : [name];

/** @param {...string} words @returns {Node[]} */
const commandLine = (...words) => copyable(words.map(quoted).join(" "));

/** @param {string} title @param {string[][]} commands @returns {Node | false} a list that opens */
const commandList = (title, commands) => commands.length > 0 &&
  el("details", "", el("summary", "", title), commands.map((words) => el("p", "small", commandLine(...words))));

/** @param {string} path from the volume's root @returns {string} on the machine that answers */
const mounted = (path) => (current.mounts[0]?.path ?? "/srv/colony") + (path === "/" ? "" : path);

/** What the buttons do, by name. A handler on the button itself would outlive its row's data. */
const actions = {};

/** @param {string} label @param {string} action @param {...any} args @returns {HTMLButtonElement} */
const button = (label, action, ...args) => {
  const b = el("button", "", label);
  b.type = "button";
  b.dataset.action = JSON.stringify([action, ...args]);
  return b;
};
document.addEventListener("click", (e) => {
  const b = e.target.closest("[data-action]");
  if (!b) return;
  const [action, ...args] = JSON.parse(b.dataset.action);
  actions[action](...args);
});

/** Whoever may only look gets commands. The gateway gives an administrator buttons instead. */
const offers = {
  snapshot: () => commandList("Take one", [["honeyant", "snapshot", "create", mounted("/")]]),
  handOver: (service) => commandList("Hand it over", [["honeyant", "service", "handover", mounted(exact(service, "path"))]]),
};
