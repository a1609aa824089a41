// What both pages need for their rows.

/**
 * @typedef {object} Entry
 * @property {string} name
 * @property {string} url
 * @property {number} size
 * @property {number} [time]
 * @property {boolean} [folder]
 * @property {string} [raw] The address of its bytes, if url gives a page.
 * @property {string} [version] Of an earlier version, which has no thumbnail.
 */

const $ = (id) => document.getElementById(id);
function el(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties);
  e.append(...children);
  return e;
}

const rowsAtOnce = 200, previewBytes = 256 << 10;
const kinds = {
  img: /\.(avif|bmp|gif|hei[cf]|ico|jpe?g|png|svg|webp)$/i, video: /\.(3gp|m4v|mkv|mov|mp4|ogv|webm)$/i,
  audio: /\.(aac|flac|m4a|mp3|oga|ogg|opus|wav)$/i, iframe: /\.pdf$/i,
};

const decode = (part) => { try { return decodeURIComponent(part); } catch { return part; } };
const kindOf = (entry) => entry.folder ? "folder" : Object.keys(kinds).find((k) => kinds[k].test(entry.name)) ?? "text";

// Leaves clicks that open a new tab to the browser.
const plainClick = (act) => (event) => {
  if (event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  act();
};

const focusedRow = () => document.activeElement.closest("tbody tr")?.sectionRowIndex ?? -1;
function focusRow(i) {
  const { rows } = $("rows");
  rows[Math.max(0, Math.min(i, rows.length - 1))]?.querySelector("a").focus();
}

// More than one in the grid.
function columns() {
  const rows = [...$("rows").rows], below = rows.findIndex((row) => row.offsetTop > rows[0].offsetTop);
  return below < 0 ? rows.length : below;
}

function arrowKeys() {
  const row = focusedRow(), width = columns();
  return {
    ArrowDown: () => focusRow(row < 0 ? 0 : row + width), ArrowUp: () => focusRow(row - width),
    ...width > 1 && { ArrowLeft: () => focusRow(row - 1), ArrowRight: () => focusRow(row + 1) },
  };
}

/**
 * A page reuses the picture of an address without asking, so a changed file needs another.
 * @param {Entry} entry
 * @param {string} address
 */
const withState = ({ size, time }, address) => `${address}${address.includes("?") ? "&" : "?"}state=${size}-${time ?? 0}`;

/**
 * @param {Entry} entry
 * @param {"thumbnail"|"preview"} kind
 */
const reduced = (entry, kind) => withState(entry, `${entry.url}?drive=${kind}`);
