// Refreshes the page of many clusters from the server's own rendering of it.
import { show, since } from "./words.js";

const at = (id) => document.getElementById(id);
const period = 1000, timeout = 3000, late_after = 6000; // milliseconds

let heard = Date.now();

function head(text, tone, freshness) {
  show(at("verdict"), text);
  at("verdict").className = tone;
  at("main").className = freshness;
  document.title = text;
}

// Unchanged cells stay in place, so that their text can be selected and copied.
function rows(wanted) {
  const table = at("rows");
  while (table.rows.length > wanted.length) table.lastElementChild.remove();
  wanted.forEach((row, i) => {
    if (i === table.rows.length) return void table.append(row);
    [...row.cells].forEach((cell, j) => {
      const old = table.rows[i].cells[j];
      if (!old.isEqualNode(cell)) old.replaceWith(cell);
    });
  });
}

async function refresh() {
  try {
    // Unlike a relative address, this one never has a user name and password, which fetch() refuses.
    const answer = await fetch(location.origin + location.pathname, { signal: AbortSignal.timeout(timeout) });
    if (!answer.ok) throw new Error(answer.statusText);
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    const verdict = page.getElementById("verdict");
    rows([...page.getElementById("rows").rows]);
    head(verdict.textContent, verdict.className, "fresh");
    heard = Date.now();
  } catch {
    const silent = Date.now() - heard;
    if (silent > late_after) head(`last seen ${since(silent)} ago: pgcm serve is not responding`, "verdict bad", "old");
  }
  setTimeout(refresh, period);
}

setTimeout(refresh, period);
