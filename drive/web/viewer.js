// Shows one file. A photo comes at the size of a screen, and as the original if that fails, or
// for a closer look.

const smallPicture = 300e3, swipeLength = 50, playerControls = 90;

/** @type {Entry|undefined} */
let previewed;
/** @type {Entry[]|undefined} */
let previewList;

// The viewer has a step in the history, so that Back leads to the album. The step stays when the
// viewer is closed otherwise, since taking it back would race with the next click.
const stepHere = () => history.state === "viewer" ? location.href : "";
let viewerStep = stepHere();
addEventListener("popstate", (event) => {
  const left = viewerStep === location.href && !stepHere();
  viewerStep = stepHere();
  if (!left) return;
  if (!$("preview").open) return history.back();
  event.stopImmediatePropagation(); // the page would load its list again
  $("preview").close();
});

/** @param {number} step @returns {Entry} */
function neighbour(step) {
  const files = (previewList ?? shown).filter((e) => !e.folder);
  return files.at((files.findIndex((e) => e.url === previewed.url) + step) % files.length) ?? previewed;
}

const turnTo = (step) => preview(neighbour(step), previewList);
const viewerKeys = { ArrowLeft: () => turnTo(-1), ArrowRight: () => turnTo(1) };

/** Few browsers show HEIC, and a preview would stop a GIF. @param {Entry} entry */
const hasPreview = ({ name, size, version }) => !version && (/\.hei[cf]$/i.test(name) || size > smallPicture && /\.(avif|jpe?g|png|webp)$/i.test(name));

/**
 * Opens the viewer. Its arrows go through list, or else through the folder.
 * @param {Entry} entry
 * @param {Entry[]} [list]
 */
function preview(entry, list) {
  previewList = list;
  $("preview-name").textContent = $("preview-name").title = visible(entry.name);
  $("preview-download").href = entry.raw ? `${entry.url}?download` : entry.url;
  if (!$("preview").open) $("preview").showModal();
  if (history.state !== "viewer") history.pushState("viewer", "");
  viewerStep = location.href;
  showContent(entry, $("view"));
}

/**
 * A click or a second finger brings the original, if the browser can show that.
 * @param {HTMLImageElement} img
 * @param {string} src
 */
function offerOriginal(img, src) {
  let original;
  const load = () => { original ??= el("img", { src, onload: () => { img.src = src; } }); };
  img.addEventListener("click", load);
  img.addEventListener("touchstart", ({ touches }) => touches.length > 1 && load(), { passive: true });
}

function fetchNextPreview() {
  const next = neighbour(1);
  if ($("preview").open && hasPreview(next)) new Image().src = reduced(next, "preview");
}

/**
 * @param {Entry} entry
 * @param {HTMLElement} frame
 */
async function showContent(entry, frame) {
  previewed = entry;
  const kind = kindOf(entry), name = visible(entry.name), address = entry.raw ?? entry.url;
  const original = kind === "img" && !entry.version ? withState(entry, address) : address;
  const put = (e) => previewed === entry && frame.replaceChildren(e), note = (word) => put(el("p", {}, say(word)));
  const embed = (src, onerror) => previewed === entry && put(el(kind, { src, title: name, alt: name, controls: true, onerror, onload: fetchNextPreview }));
  const embedOriginal = () => embed(original, async () => note(await whyNotShown(original)));
  if (kind === "iframe" && navigator.pdfViewerEnabled === false) return note("noPreview");
  if (hasPreview(entry)) {
    embed(reduced(entry, "preview"), embedOriginal);
    return offerOriginal(frame.firstChild, original);
  }
  if (kind === "video") { // an unknown codec, such as an iPhone's, is no error while the sound plays
    embedOriginal();
    const onlySound = () => put(el("p", {}, say("onlySound"), el("br"), el("audio", { src: original, controls: true })));
    return frame.firstChild.addEventListener("loadeddata", ({ target }) => target.isConnected && !target.videoWidth && onlySound());
  }
  if (kind !== "text") return embedOriginal();
  note("loading");
  try {
    const response = await request(original, { headers: { Range: `bytes=0-${previewBytes - 1}` } });
    const text = decodeText(new Uint8Array(await response.arrayBuffer()));
    if (text === null || text.includes("\0")) return note("noPreview");
    put(el("pre", { tabIndex: 0 }, text, entry.size > previewBytes ? `\n\n… ${say("cut")}` : ""));
  } catch (e) {
    note(e.status);
  }
}

/** An element does not tell a refusal from a format that it lacks. @param {string} url */
async function whyNotShown(url) {
  try {
    await request(url, { method: "HEAD" });
    return "noPreview";
  } catch (e) {
    return e.status;
  }
}

// The result is null for text in any other encoding than UTF-8, or UTF-16 with its mark.
function decodeText(data) {
  const unicode = { "255,254": "utf-16le", "254,255": "utf-16be" }[data.slice(0, 2)] ?? "utf-8";
  try {
    return new TextDecoder(unicode, { fatal: true }).decode(data, { stream: true });
  } catch {
    return null;
  }
}

// A finger that zooms, moves a zoomed picture or seeks in a film makes no swipe.
{
  /** @type {{x: number, y: number}|null} */
  let start = null;
  $("view").addEventListener("touchstart", ({ touches, target }) => {
    const [{ clientX: x, clientY: y }] = touches;
    const seeks = target.matches("video, audio") && y > target.getBoundingClientRect().bottom - playerControls;
    start = touches.length === 1 && visualViewport.scale < 1.05 && !seeks ? { x, y } : null;
  }, { passive: true });
  $("view").addEventListener("touchend", ({ changedTouches: [end] }) => {
    if (!start) return;
    const across = start.x - end.clientX, down = start.y - end.clientY;
    if (Math.abs(across) > Math.max(swipeLength, 2 * Math.abs(down))) turnTo(Math.sign(across));
  });
}

$("previous").onclick = () => turnTo(-1);
$("next").onclick = () => turnTo(1);
$("close").onclick = () => $("preview").close();
$("preview").onclose = () => $("preview").open || $("view").replaceChildren(); // stops a film
