"use strict";
// session.go describes the protocol.

const inputWindow = 4, maxInput = 16 << 10, maxPaste = 16 << 20;
const interrupt = "\x03", pasteEnd = "\x1b[201~";

const $ = (id) => document.getElementById(id);
const term = new Terminal({ scrollback: 5000, fontFamily: 'ui-monospace, "DejaVu Sans Mono", monospace', theme: { background: "#14110b", foreground: "#f3ecdd", cursor: "#f2b233" } });
const fit = new FitAddon.FitAddon();
let socket, waiting = [], unacknowledged = 0;

// Drawing a screen costs more than parsing hundreds, and keys wait behind the output. So xterm.js
// gets fewer frames during a flood.
const floodBytes = 4 << 10, floodFrameMs = 100;
const nextFrame = requestAnimationFrame.bind(window);
let undrawn = 0;
window.requestAnimationFrame = (draw) => {
  const due = performance.now() + (undrawn > floodBytes ? floodFrameMs : 0);
  return nextFrame(function frame(time) {
    if (performance.now() < due) return nextFrame(frame);
    undrawn = 0;
    draw(time);
  });
};

const connected = () => socket?.readyState === WebSocket.OPEN;
const sendSize = () => connected() && socket.send(JSON.stringify({ cols: term.cols, rows: term.rows }));

function flush() {
  while (connected() && waiting.length && unacknowledged < inputWindow) {
    const data = waiting.shift();
    if (data.length > maxInput) waiting.unshift(data.subarray(maxInput));
    socket.send(data.subarray(0, maxInput));
    unacknowledged++;
  }
}

function enqueue(data) {
  if (waiting.reduce((sum, w) => sum + w.length, data.length) > maxPaste) {
    $("state").textContent = "Nothing was pasted: the limit is 16 MiB. Upload a file instead.";
    return;
  }
  waiting.push(data);
  flush();
}

function ended(why) {
  $("state").textContent = why || "The connection has ended.";
  $("again").hidden = false;
}

async function connect() {
  [waiting, unacknowledged, $("again").hidden, $("state").textContent] = [[], 0, true, "Connecting…"];
  term.reset();
  term.focus();
  const address = location.host + location.pathname;
  const response = await fetch(`https://${address}`, { method: "POST", signal: AbortSignal.timeout(20_000) }).catch(() => null);
  if (!response?.ok) return ended(await response?.text());
  const own = socket = new WebSocket(`wss://${address}?ticket=${(await response.json()).ticket}`);
  own.binaryType = "arraybuffer";
  own.onclose = (event) => ended(event.reason);
  own.onopen = () => {
    $("state").textContent = location.hostname;
    sendSize();
    flush();
  };
  own.onmessage = ({ data }) => {
    if (data === "ack") {
      unacknowledged--;
      return flush();
    }
    undrawn += data.byteLength;
    term.write(new Uint8Array(data), () => own.readyState === WebSocket.OPEN && own.send(JSON.stringify({ ack: data.byteLength })));
  };
}

term.loadAddon(fit);
term.open($("screen"));
term.onResize(sendSize);
term.onBinary((text) => enqueue(Uint8Array.from(text, (c) => c.charCodeAt(0))));
term.onData((text) => {
  if (text === interrupt && waiting.length) { // it drops the rest of a paste
    waiting = [];
    if (term.modes.bracketedPasteMode) text = pasteEnd + text;
  }
  enqueue(new TextEncoder().encode(text));
});
// Keys that phones lack.
for (const [name, text] of Object.entries({ Esc: "\x1b", Tab: "\t", "Ctrl-C": interrupt, "↑": "\x1b[A", "↓": "\x1b[B" })) {
  const onclick = () => { term.input(text); term.focus(); };
  $("keys").append(Object.assign(document.createElement("button"), { textContent: name, onclick }), " ");
}
new ResizeObserver(() => fit.fit()).observe($("screen"));
addEventListener("beforeunload", (event) => connected() && event.preventDefault()); // Ctrl-W is a habit
$("again").onclick = connect;
connect();
