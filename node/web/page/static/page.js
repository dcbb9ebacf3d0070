// What the page does by itself: it shows what is new in its place, and it can be used by single keys.
// Without this script everything is there, too, as of when the page was opened.
"use strict";

const one = (id) => document.getElementById(id);
const FIRM_PATH = location.pathname.match(/^\/firms\/\w+/)?.[0] ?? ""; // where a desk user acts for a firm

// ---- What has become of a press -----------------------------------------------------------------------------
// It is told while the reader stays. Who keeps the address, or comes back to it, does not read it again.

const NOTICE_PARAMETERS = ["told", "noted", "answered", "done", "waiting", "changed"];
// A form's result has an address of its own, and is brought up to date from the form's.
const formAddress = /\/replies\/\w+$/.test(location.pathname) && new URLSearchParams(location.search).get("of");
let asked = new URL(formAddress || location.href, location.href).href; // the queue's filters change it

{
  const kept = new URL(location.href), notices = NOTICE_PARAMETERS.filter((name) => kept.searchParams.has(name));
  for (const name of notices) kept.searchParams.delete(name);
  if (notices.length) history.replaceState(history.state, "", kept);
}

// ---- What is new, in its place ------------------------------------------------------------------------------
// The server says that there may be something new. Then the same address is asked for again, and only what
// differs is changed: what has a key, an id or a place of its own stays the same element, in the same order.

const NAMED = ["data-key", "id"];
const KEPT_DONE_MS = 10 * 60 * 1000;
const AGAIN_MS = 2000;
const SILENT_MS = 75 * 1000; // the server says something each minute
// Browsers have six connections to a place, for all windows together: one that nobody sees keeps none, and
// asks so often for its title.
const HIDDEN_MS = 30 * 1000;

function keysOf(parent) {
  const counts = {};
  return new Map([...parent.children].map((child) => {
    const name = NAMED.map((attribute) => child.getAttribute(attribute)).find(Boolean);
    const place = counts[child.localName] = (counts[child.localName] || 0) + 1;
    return [name || `${child.localName} ${place}`, child];
  }));
}

const hasText = (element) => [...element.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim());
const shapeOf = (element) => [...element.childNodes].map((node) => node.nodeName).join();

function patch(old, fresh) {
  if (old.isEqualNode(fresh) || old.hasAttribute("data-filled-in")) return; // what the reader types stays
  const differ = ({ name }) => name !== "open" && old.getAttribute(name) !== fresh.getAttribute(name); // the reader opens and folds
  for (const { name, value } of [...fresh.attributes].filter(differ)) old.setAttribute(name, value);
  for (const { name } of [...old.attributes].filter(differ)) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  if (hasText(old) || hasText(fresh)) patchText(old, fresh);
  else patchChildren(old, fresh);
}

function patchText(old, fresh) {
  if (shapeOf(old) !== shapeOf(fresh)) return old.replaceChildren(...document.importNode(fresh, true).childNodes);
  [...old.childNodes].forEach((node, place) => {
    const other = fresh.childNodes[place];
    if (node.nodeType === Node.ELEMENT_NODE) patch(node, other);
    else if (node.data !== other.data) node.data = other.data;
  });
}

function patchChildren(old, fresh) {
  const here = keysOf(old);
  let before = null;
  for (const [key, child] of keysOf(fresh)) {
    let mine = here.get(key);
    if (mine && mine.localName === child.localName) {
      here.delete(key);
      patch(mine, child);
    } else {
      mine = document.importNode(child, true);
      // not before.after(): a form has its fields under their names, also one that is called so
      Node.prototype.insertBefore.call(old, mine, before ? before.nextSibling : old.firstChild);
    }
    before = mine;
  }
  for (const gone of here.values()) leave(gone);
}

// What has gone because it is agreed stays, ticked, until the reader moves on.
let left = [];

// Forms in which the reader has typed stay, too: a trade may be open again as soon as its other side speaks.
const typedIn = new WeakSet();
document.addEventListener("input", (event) => event.target.form && typedIn.add(event.target.form));
const hasTyped = (part) => [part, ...part.querySelectorAll("form")].some((form) => typedIn.has(form));

function leave(gone) {
  if (hasTyped(gone)) return;
  if (gone.dataset.until && Date.now() < gone.dataset.until) return;
  const trades = gone.matches("[data-trade]") ? [gone] : [...gone.querySelectorAll("[data-trade]")];
  if (trades.length && !gone.dataset.until) left.push(gone);
  else gone.remove();
}

async function tick() {
  const gone = left.filter((element) => element.isConnected);
  left = [];
  if (!gone.length) return;
  const rows = gone.map((element) => element.matches("[data-trade]") ? [element] : [...element.querySelectorAll("[data-trade]")]);
  const names = [...new Set(rows.flat().map((row) => row.dataset.trade))].slice(0, 50);
  const reply = await fetch(`${FIRM_PATH}/ended?trades=${names.map(encodeURIComponent).join()}`, { cache: "no-store" });
  const ended = reply.ok ? await reply.json() : {};
  gone.forEach((element, place) => {
    // a trade may have stood elsewhere for a moment: it is ticked in one place
    const isTicked = (trade) => document.querySelector(`[data-trade="${CSS.escape(trade)}"] .became`);
    const done = rows[place].filter((row) => ended[row.dataset.trade] && !isTicked(row.dataset.trade));
    if (!done.length) return element.remove();
    element.dataset.until = Date.now() + KEPT_DONE_MS;
    element.classList.add("done");
    for (const row of done) {
      const since = row.querySelector(".since");
      since.textContent = `✓ ${ended[row.dataset.trade]}`;
      since.classList.add("became");
    }
    for (const row of rows[place]) if (!done.includes(row)) row.remove();
  });
}

const [loaded] = performance.getEntriesByType("navigation"); // Server-Timing is the only header that a page can read of itself
const loadedMark = loaded?.type === "navigate" && loaded.serverTiming?.find(({ name }) => name === "mark");
let known = loadedMark ? `"${loadedMark.description}"` : "", isAsking = false, isBehind = false;

async function catchUp() {
  isBehind = true;
  if (isAsking) return;
  isAsking = true;
  try {
    while (isBehind) {
      isBehind = false;
      await ask();
    }
  } catch {
    tell("lost");
  } finally {
    isAsking = false;
  }
}

async function ask() {
  const headers = known ? { "If-None-Match": known } : {};
  const address = asked, reply = await fetch(address, { headers, cache: "no-store" });
  if (address !== asked) return; // the answer to the new address follows
  if (reply.status === 401 || reply.redirected) return end();
  if (reply.status !== 304) {
    if (!reply.ok) return tell("failing");
    const fresh = new DOMParser().parseFromString(await reply.text(), "text/html");
    const counts = one("headline")?.dataset.heard;
    patch(one("main"), fresh.getElementById("main"));
    const token = fresh.querySelector("input[name=token]")?.value;
    for (const field of document.querySelectorAll("input[name=token]")) field.value = token;
    known = address === asked && reply.headers.get("ETag") || "";
    [...document.querySelectorAll("form[data-check]")].filter((form) => typedIn.has(form) || isTyped(form)).forEach(check);
    document.title = fresh.title;
    if (one("headline")?.dataset.heard !== counts) one("heard").textContent = one("headline").textContent;
    await tick();
    document.dispatchEvent(new Event("patched"));
  }
  seen = new Date(reply.headers.get("Date") || Date.now()); // the reader's clock may be wrong
  tell("");
}

// ---- Whether the page hears of what is new ------------------------------------------------------------------

let seen = new Date(), connectionFault = "";

function tell(what) {
  const state = one("state");
  if (what === connectionFault) return;
  if (!what && connectionFault) one("heard").textContent = state.dataset.back;
  connectionFault = what;
  state.hidden = !what;
  if (!what) return;
  const hhmm = { timeZone: state.dataset.market, hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
  const time = seen.toLocaleTimeString(document.documentElement.lang, hhmm);
  state.textContent = state.dataset[what].replace("{time}", time);
  if (what === "ended") {
    const again = document.createElement("a");
    again.href = location.href;
    again.textContent = state.dataset.again;
    again.addEventListener("click", () => { again.target = hasTyped(one("main")) ? "_blank" : ""; });
    state.append(again);
  }
}

let events = null, timer = 0;

// Who has signed out, or was, is told so, and nothing more is asked for until somebody signs in in another
// window. What was typed stays here, and is not sent in vain.
function end() {
  events?.close();
  clearTimeout(timer);
  tell("ended");
}

const SIGNED_IN = "signed-in"; // when a page was last opened by somebody who has signed in

function goOn(event) {
  if (event.key !== SIGNED_IN || connectionFault !== "ended") return;
  known = ""; // the forms have to show who sends them now
  tell("");
  look();
}

function sendNothingInVain(event) {
  if (connectionFault !== "ended" || event.target.getAttribute("method") !== "post") return;
  event.preventDefault();
  one("state").querySelector("a").focus();
}

function look() {
  events?.close();
  clearTimeout(timer);
  if (connectionFault === "ended") return;
  if (document.hidden) {
    timer = setTimeout(() => catchUp().then(look), HIDDEN_MS);
    return;
  }
  const hear = (wait) => {
    if (connectionFault === "ended") return;
    clearTimeout(timer);
    timer = setTimeout(look, wait);
    catchUp(); // or says what is wrong
  };
  events = new EventSource("/changes");
  for (const name of ["open", "changed"]) events.addEventListener(name, () => hear(SILENT_MS));
  events.addEventListener("error", () => hear(AGAIN_MS));
  events.addEventListener("signed-out", end);
}

// ---- Figures that are typed over ----------------------------------------------------------------------------
// The server looks at a form while somebody types, and only what it says of the figures is changed.

const TYPED_MS = 200;
let typing = 0, checked = 0;

const isTyped = (form) => [...form.elements].some((field) => field.value !== field.defaultValue && field.localName === "input");

// Somebody was faster: what was typed stays to be read, and cannot be sent any more.
function endTyping(form, fresh) {
  const status = "[data-key=foreseen]";
  patch(form.querySelector(status), fresh.querySelector(status));
  form.querySelector("button")?.remove();
  form.toggleAttribute("data-typed", true); // an update of the whole page may just have removed it
}

async function check(form) {
  const number = ++checked;
  const body = new URLSearchParams(new FormData(form));
  body.delete(PRESS);
  const reply = await fetch(form.dataset.check, { method: "POST", body }).catch(() => null);
  if (!reply?.ok || number !== checked || !form.isConnected) return;
  const fresh = new DOMParser().parseFromString(await reply.text(), "text/html").querySelector("form[data-check]");
  const typed = [...form.querySelectorAll("input")].map((field) => [field, field.value]);
  if (fresh && fresh.querySelector("table")) patch(form, fresh);
  else if (fresh) endTyping(form, fresh);
  for (const [field, value] of typed) if (field.value !== value) field.value = value;
}

document.addEventListener("input", (event) => {
  const form = event.target.closest("form[data-check]");
  clearTimeout(typing);
  if (form) typing = setTimeout(() => check(form), TYPED_MS);
});
// What was typed before the page was sent stays when the page is made anew.
for (const field of document.querySelectorAll("form[data-typed] input:not([type=hidden])")) field.value = field.value;

// ---- What was typed, and not sent ----------------------------------------------------------------------------
// In another language the page is made anew, and what was typed goes along. It is there again, too, where the
// reader loads the page once more, or comes back to it in this window. What was sent is there only after Back.

const ALONG = "typed", LEFT = "left", POSTED = "posted", POSTED_MAX = 30;
const randomName = () => crypto.getRandomValues(new Uint32Array(4)).join("-");
const readPosted = () => JSON.parse(sessionStorage.getItem(POSTED) || "[]");
const sent = new WeakSet();

function typedHere() {
  return [...document.forms].flatMap((form) => {
    const isWhole = form.matches("[data-typed]"), action = form.getAttribute("action");
    if (sent.has(form) || (!isWhole && !typedIn.has(form))) return [];
    const fields = [...form.elements].filter((field) => field.matches("[name]:is(textarea, select, input:not([type=hidden], [type=password], [type=file]))"));
    return fields.filter((field) => isWhole || field.value !== field.defaultValue).map((field) => [action, field.name, field.value]);
  });
}

function takeAlong(event) {
  if (event.ctrlKey || event.metaKey || event.shiftKey) return; // it opens elsewhere, and this page stays
  const typed = typedHere();
  if (typed.length) sessionStorage.setItem(ALONG, JSON.stringify(typed));
}

// By the actions of forms: a trade's page has several addresses.
function keepTyped() {
  const left = JSON.parse(sessionStorage.getItem(LEFT) || "{}"), typed = typedHere();
  for (const form of document.querySelectorAll("form[method=post]")) {
    const action = form.getAttribute("action"), own = typed.filter(([to]) => to === action);
    delete left[action];
    if (own.length) left[action] = own;
  }
  sessionStorage.setItem(LEFT, JSON.stringify(left));
}

function bringBack() {
  const left = JSON.parse(sessionStorage.getItem(LEFT) || "{}"), along = JSON.parse(sessionStorage.getItem(ALONG) || "[]");
  sessionStorage.removeItem(ALONG);
  const posted = loaded?.type === "back_forward" && readPosted().find(([entry]) => entry === history.state?.entry)?.[1];
  for (const [action, name, value] of [...posted || [], ...Object.values(left).flat(), ...along]) {
    const forms = [...document.forms].filter((form) => form.getAttribute("action") === action);
    const field = forms.map((form) => form.elements.namedItem(name)).find(Boolean);
    if (!field || field.value === value) continue;
    field.value = value;
    for (let folded = field.closest("details"); folded; folded = folded.parentElement.closest("details")) folded.open = true;
    field.dispatchEvent(new Event("input", { bubbles: true }));
  }
}

document.querySelector("header a[hreflang]")?.addEventListener("click", takeAlong);
bringBack();
window.addEventListener("pagehide", keepTyped);
window.addEventListener("submit", (event) => { // after all that may hold it back
  if (event.defaultPrevented) return;
  const isOver = event.target.getAttribute("action") === "/sign-out"; // the next reader may be somebody else
  if (event.target.getAttribute("method") === "post") preparePost(event.target);
  for (const form of isOver ? document.forms : [event.target]) sent.add(form);
  if (isOver) for (const name of [LEFT, POSTED]) sessionStorage.removeItem(name);
});

// ---- A form that is posted ----------------------------------------------------------------------------------
// All presses on one showing of a page have one name, by which the server knows a double click: form_replies.py.

const PRESS = "press";
let pressName = randomName();
window.addEventListener("pageshow", ({ persisted }) => { if (persisted) pressName = randomName(); });

function preparePost(form) {
  const field = form.querySelector(`input[name=${PRESS}]`) || form.appendChild(document.createElement("input"));
  Object.assign(field, { type: "hidden", name: PRESS, value: pressName });
  for (const copy of form.querySelectorAll("input[data-copies]")) copy.value = new URLSearchParams(new FormData(one(copy.dataset.copies)));
  if (sent.has(form)) return;
  const entry = randomName();
  history.replaceState({ ...history.state, entry }, "");
  sessionStorage.setItem(POSTED, JSON.stringify([...readPosted(), [entry, typedHere()]].slice(-POSTED_MAX)));
}

// ---- Keys ---------------------------------------------------------------------------------------------------

function move(step) {
  const stops = [...document.querySelectorAll("main .go, main tbody a:not(.why-open a)")].filter((stop) => stop.offsetParent);
  if (!stops.length) return;
  const row = document.activeElement.matches("input") && document.activeElement.closest("tr");
  let place = stops.indexOf(row ? row.querySelector(".go, a") : document.activeElement);
  if (place < 0) {
    const covered = document.querySelector("header").getBoundingClientRect().bottom;
    place = stops.findIndex((stop) => stop.getBoundingClientRect().top > covered);
    if (step > 0) place -= 1;
  }
  const next = stops[Math.max(0, Math.min(stops.length - 1, place + step))];
  next.focus({ preventScroll: true });
  next.scrollIntoView({ block: "nearest" });
}

const KEYS = {
  j: () => move(1),
  k: () => move(-1),
  "/": () => document.querySelector("input[type=search]")?.focus(),
  u: () => one("back")?.click(),
  Escape: () => one("back")?.click(),
  "?": () => one("keys").showModal(),
};

function press(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
  const field = event.target.closest?.("input:not([type=checkbox]), textarea, select, dialog");
  if (event.key === "Escape" && field?.matches("input[type=search]")) field.blur();
  if (field || localStorage.getItem("keys") === "off") return;
  const tab = document.querySelectorAll("header nav a")[event.key - 1];
  const act = KEYS[event.key] || (tab && (() => tab.click()));
  if (!act) return;
  event.preventDefault();
  act();
}

// For queue.js: the place in the work queue, and whether a form was sent since it was left.
const PLACE = "queue-place", ACTED = "queue-acted";
window.addEventListener("submit", ({ target, defaultPrevented }) => {
  if (!defaultPrevented && target.getAttribute("method") === "post" && target.id !== "bulk") sessionStorage.setItem(ACTED, "yes");
});

// What cannot be shown now is shown as soon as it can be.
async function tryAgain() {
  const reply = await fetch(location.href, { cache: "no-store" }).catch(() => null);
  if (reply?.ok || reply?.status === 401) location.reload(); // 401: to sign in again
  else setTimeout(tryAgain, 5000);
}
if (one("later")) setTimeout(tryAgain, 5000);

if (one("state")) {
  localStorage.setItem(SIGNED_IN, Date.now());
  window.addEventListener("storage", goOn);
  document.addEventListener("submit", sendNothingInVain);
  if (!document.querySelector("[data-still]")) { // what is to be accepted stays as it was read
    look();
    document.addEventListener("visibilitychange", look);
    for (const name of ["offline", "online"]) window.addEventListener(name, look); // else it takes a minute
  }
  document.addEventListener("keydown", press);
  one("keys-hint").hidden = false;
  one("keys-open").addEventListener("click", KEYS["?"]);
  one("keys-on").checked = localStorage.getItem("keys") !== "off";
  one("keys-on").addEventListener("change", (event) => localStorage.setItem("keys", event.target.checked ? "on" : "off"));
}

document.querySelector("form[data-sends-itself]")?.requestSubmit(); // a one-time address: see sign_in_view.py
