// The work queue: filters that apply at once, selection by keyboard, and continuing with the next item.
// It uses page.js. Without scripts, the filters have a button and the checkboxes still work.
"use strict";

const queueRows = () => [...document.querySelectorAll(".queue tbody tr:not(.done)")];
const queueBoxes = () => [...document.querySelectorAll(".queue tbody tr:not(.done) input")];

function applyFilters() {
  const query = new URLSearchParams([...new FormData(one("filters"))].filter(([, value]) => value)).toString();
  history.replaceState(history.state, "", one("filters").getAttribute("action") + (query && `?${query}`));
  const language = document.querySelector("header a[hreflang]");
  language.search = new URLSearchParams({ to: location.pathname + location.search });
  asked = location.href;
  known = "";
  catchUp();
}

function countSelected() {
  const boxes = queueBoxes(), count = boxes.filter((box) => box.checked).length, all = one("pick-all");
  if (!all) return;
  const text = one("picked").dataset.text.replace("{count}", count);
  if (one("picked").textContent !== text) one("picked").textContent = text;
  all.checked = count > 0 && count === boxes.length;
  all.indeterminate = count > 0 && count < boxes.length;
}

function select(boxes, isSelected) {
  for (const box of boxes) box.checked = isSelected;
  countSelected();
}

const focusBulk = () => [...document.querySelectorAll("#bulk button")].find((button) => button.offsetParent)?.focus();

KEYS.x = () => {
  const box = document.activeElement.closest(".queue tbody tr:not(.done)")?.querySelector("input");
  if (box) select([box], !box.checked);
};
KEYS.X = () => select(queueBoxes(), !one("pick-all")?.checked);
KEYS.a = focusBulk;

document.addEventListener("change", ({ target }) => {
  if (target.form?.id === "filters") applyFilters();
  else if (target.id === "pick-all") select(queueBoxes(), target.checked);
  else countSelected();
});
document.addEventListener("patched", () => select(document.querySelectorAll(".queue .done input"), false));

// The rows that follow the one that is opened, or the selection, are remembered. After an action the first of
// them that is still there has the focus; without one, the row itself.
function rememberPlace(opened) {
  const rows = queueRows(), first = rows.indexOf(opened[0]), keys = (some) => some.map((row) => row.dataset.key);
  const others = [...rows.slice(first), ...rows.slice(0, first)].filter((row) => !opened.includes(row));
  sessionStorage.setItem(PLACE, JSON.stringify({ opened: keys(opened), next: keys(others) }));
  sessionStorage.removeItem(ACTED);
}

function returnToPlace() {
  const place = JSON.parse(sessionStorage.getItem(PLACE));
  if (!place) return;
  const keys = sessionStorage.getItem(ACTED) ? [...place.next, ...place.opened] : [...place.opened, ...place.next];
  const rows = new Map(queueRows().map((row) => [row.dataset.key, row]));
  keys.map((key) => rows.get(key)).find(Boolean)?.querySelector(".go").focus();
  sessionStorage.removeItem(PLACE);
}

document.addEventListener("click", ({ target }) => {
  if (target.closest(".queue tbody a")) rememberPlace([target.closest("tr")]);
  if (!target.dataset.picks) return;
  select(queueBoxes().filter((box) => box.closest("tr").dataset.group === target.dataset.picks), true);
  focusBulk();
});
document.addEventListener("submit", ({ target }) => {
  if (target.id === "bulk") rememberPlace(queueBoxes().filter((box) => box.checked).map((box) => box.closest("tr")));
});
window.addEventListener("pageshow", () => {
  countSelected();
  returnToPlace();
});
