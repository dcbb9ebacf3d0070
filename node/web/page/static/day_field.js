// Opens the browser's calendar for a date field (a click on its icon, or Alt+Down), and writes the chosen
// day into the field in the page's format.

const picker = Object.assign(document.createElement("input"), { type: "date", className: "day-picker", tabIndex: -1 });
picker.setAttribute("aria-hidden", "true");
let field = null;

function toIso(text, months) {
  const [first, month, last] = text.trim().split(/[-/ ]/);
  const [year, day] = first.length === 4 ? [first, last] : [last, first];
  return [year, months.indexOf(month) + 1 || month, day].map((part) => String(part).padStart(2, "0")).join("-");
}

function openCalendar(wrapper) {
  field = wrapper.querySelector("input");
  const box = field.getBoundingClientRect();
  document.body.append(picker); // outside of main, which live updates replace
  Object.assign(picker.style, { left: `${box.left + scrollX}px`, top: `${box.bottom + scrollY}px` });
  picker.value = toIso(field.value, wrapper.querySelector(".calendar").dataset.months.split(" "));
  picker.getBoundingClientRect(); // the calendar opens where the picker was last laid out
  picker.showPicker();
}

picker.addEventListener("change", () => {
  const { day: form, months } = field.parentElement.querySelector(".calendar").dataset;
  const [year, month, day] = picker.value.split("-");
  const parts = { "{year}": year, "{month}": months.split(" ")[month - 1], "{day}": Number(day), "{day:02}": day };
  field.value = picker.value && form.replace(/{.*?}/g, (name) => parts[name]);
  field.focus();
  for (const name of ["input", "change"]) field.dispatchEvent(new Event(name, { bubbles: true }));
});

document.addEventListener("click", (event) => {
  const icon = event.target.closest(".day-field .calendar");
  if (!icon) return;
  event.preventDefault(); // a label around the field would take the focus, and close the calendar
  openCalendar(icon.parentElement);
});

document.addEventListener("keydown", (event) => {
  const wrapper = event.target.closest?.(".day-field");
  if (wrapper && event.altKey && event.key === "ArrowDown") openCalendar(wrapper);
});
