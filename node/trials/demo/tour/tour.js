// Keep the tour's progress current while the visitor works in other tabs.
const POLL_MILLISECONDS = 1500;
const known = new Map(); // each part's HTML as the server last sent it

function update(page) {
  for (const part of page.querySelectorAll("[data-live]")) {
    const before = known.get(part.id);
    known.set(part.id, part.outerHTML);
    if (before !== undefined && before !== part.outerHTML) document.getElementById(part.id).replaceWith(part);
  }
}

async function poll() {
  if (!document.hidden) {
    const response = await fetch(location.pathname).catch(() => null);
    document.getElementById("state").hidden = Boolean(response?.ok);
    if (response?.ok) update(new DOMParser().parseFromString(await response.text(), "text/html"));
  }
  setTimeout(poll, POLL_MILLISECONDS);
}

update(document);
poll();
