// Updates the units and the worked row when an answer changes. Without this script, the next screen does.
"use strict";

{
  const form = document.getElementById("answers"), changed = new URLSearchParams({ layout: "1" });
  let latest = 0;
  form.addEventListener("change", async ({ target }) => {
    changed.set(target.name, target.value);
    const ticket = ++latest, worked = document.getElementById("worked");
    worked.setAttribute("aria-busy", "true");
    const text = await fetch(`${location.pathname}?${changed}`).then((answer) => answer.text()).catch(() => "");
    if (ticket !== latest) return;
    const page = new DOMParser().parseFromString(text, "text/html");
    worked.replaceChildren(...(page.getElementById("worked")?.childNodes ?? []));
    worked.removeAttribute("aria-busy");
    for (const cell of form.querySelectorAll("td.unit")) {
      const next = page.getElementById(cell.id);
      if (!next) continue;
      cell.parentElement.className = next.parentElement.className;
      if (next.querySelector("select")?.name !== cell.querySelector("select")?.name) cell.replaceWith(next);
    }
  });
}
