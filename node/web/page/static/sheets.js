// Takes files that are dropped anywhere on the page, and makes a table of the lines that can be typed.
// Without this script a file is chosen, and lines are typed with tabs between the cells.
"use strict";

{
  const drop = document.getElementById("drop"), file = document.getElementById("file");
  const over = (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    drop.classList.toggle("over", event.type !== "dragleave");
  };
  for (const name of ["dragover", "dragleave"]) document.addEventListener(name, over);
  document.addEventListener("drop", (event) => {
    over(event);
    drop.classList.remove("over");
    if (!event.dataTransfer?.files.length) return;
    file.files = event.dataTransfer.files;
    drop.requestSubmit();
  });
  file.addEventListener("change", () => file.files.length && drop.requestSubmit());
}

{
  const ROWS = 5;
  const form = document.getElementById("typed"), lines = document.getElementById("lines");
  // A spreadsheet copies rows as lines, with tabs between the cells. A cell with a line end is quoted.
  const copied = (text) => {
    const rows = [[]];
    for (const [, quoted, plain, end] of text.matchAll(/(?:"((?:[^"]|"")*)"|([^\t\r\n]*))(\t|\r?\n|$)/g)) {
      rows.at(-1).push(quoted === undefined ? plain : quoted.replaceAll('""', '"').replace(/\s+/g, " "));
      if (end.endsWith("\n")) rows.push([]);
      else if (end !== "\t") break;
    }
    return rows.filter((row) => row.some(Boolean));
  };
  const [names, ...before] = copied(lines.value); // a list that returns after an error may have its own columns
  for (const row of before) while (names.length < row.length) names.push("");
  const table = document.createElement("table"), head = table.createTHead().insertRow(), body = table.createTBody();

  const named = (element, text, scope) => {
    const cell = document.createElement("th");
    cell.textContent = text;
    cell.scope = scope;
    element.append(cell);
  };
  named(head, form.dataset.row, "col");
  for (const name of names) named(head, name, "col");

  const add = () => {
    const row = body.insertRow();
    named(row, body.rows.length, "row");
    for (const name of names) {
      const cell = document.createElement("input");
      cell.autocomplete = "off";
      cell.setAttribute("aria-label", `${name} ${body.rows.length}`);
      row.insertCell().append(cell);
    }
  };
  const cells = (row) => [...row.querySelectorAll("input")];
  const at = (row, column) => {
    while (body.rows.length <= row) add();
    return cells(body.rows[row])[column];
  };
  const placeOf = (input) => {
    const row = input.closest("tr");
    return [row.sectionRowIndex, cells(row).indexOf(input)];
  };

  body.addEventListener("paste", (event) => {
    const text = event.clipboardData.getData("text/plain");
    if (!/[\t\n]/.test(text.trimEnd())) return;
    event.preventDefault();
    const rows = copied(text), [row, column] = placeOf(event.target);
    if (rows[0].length > names.length - column) { // a list of its own, with columns of its own
      lines.value = text;
      form.dataset.own = "yes";
      return form.requestSubmit();
    }
    rows.forEach((values, down) => values.forEach((value, right) => { at(row + down, column + right).value = value; }));
    event.target.dispatchEvent(new Event("input", { bubbles: true }));
    at(row + rows.length, column).focus();
  });
  body.addEventListener("keydown", (event) => {
    const steps = { ArrowDown: 1, ArrowUp: -1, Enter: 1 };
    if (!(event.key in steps) || event.isComposing) return;
    event.preventDefault();
    const [row, column] = placeOf(event.target);
    if (row + steps[event.key] >= 0) at(row + steps[event.key], column).focus();
  });
  const write = () => {
    if (form.dataset.own) return;
    const rows = [...body.rows].map((row) => cells(row).map((cell) => cell.value.replace(/\s+/g, " ").trim()));
    lines.value = [names, ...rows.filter((row) => row.some(Boolean))].map((row) => row.join("\t")).join("\n");
  };
  // A column is as wide as its longest value, up to a limit. Capitals are wider than digits, and kanji twice as wide.
  const fit = () => {
    for (const input of body.querySelectorAll("input")) {
      const width = [...input.value].reduce((all, one) => all + (one > "\u2e7f" ? 2 : /[A-Z]/.test(one) ? 1.3 : 1), 0);
      input.style.minWidth = width ? `calc(${Math.min(width, 40)}ch + 22px)` : "";
    }
  };
  body.addEventListener("input", write);
  body.addEventListener("input", fit);
  form.addEventListener("submit", write);

  for (let row = 0; row < ROWS; row += 1) add();
  before.forEach((values, row) => values.forEach((value, column) => { at(row, column).value = value; }));
  fit();
  const scroll = document.createElement("div"), more = document.createElement("button");
  scroll.className = "card scroll";
  scroll.append(table);
  more.type = "button";
  more.textContent = form.dataset.more;
  more.addEventListener("click", () => at(body.rows.length + ROWS - 1, 0) && cells(body.rows[body.rows.length - ROWS])[0].focus());
  lines.hidden = true;
  lines.before(scroll);
  form.querySelector("button.main").before(more, " ");
}

// A file that is dropped after choosing a guest must not be sent as the firm's own.
document.querySelector("select#guest")?.addEventListener("change", (event) => event.target.form.requestSubmit());
