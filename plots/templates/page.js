// Sorting, filtering, values on hover and selecting a stretch of time. Without this script the page shows everything, too.
"use strict";
const ROWS_SHOWN = 60;
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const byText = new Intl.Collator("en", { numeric: true }).compare;

// The number that a field begins with, and its text.
function sortKey(field) {
  const text = field.firstChild?.textContent.trim() ?? "";
  const number = /^(not served|∞)/.test(text) ? Infinity : parseFloat(text.replaceAll(",", ""));
  return { text, number: text.endsWith("µs") ? number / 1000 : number };
}

function makeSortable(table) {
  const body = table.tBodies[0];
  const rows = [...body.rows].map((row) => ({ row, text: [...row.cells].map((field) => field.textContent).join(" ").toLowerCase() }));
  const filter = make("input", { type: "search", placeholder: "Filter rows by words", ariaLabel: "Filter rows by words" });
  const count = make("output", { className: "muted" });
  const more = make("button", { textContent: "Show all" });
  const tools = make("p", { className: "tools" });
  tools.append(filter, count, more);
  table.parentElement.before(tools);

  let most = ROWS_SHOWN;
  const show = () => {
    const words = filter.value.toLowerCase().split(/\s+/);
    let found = 0;
    for (const { row, text } of rows) {
      row.hidden = !words.every((word) => text.includes(word));
      row.classList.toggle("beyond", !row.hidden && ++found > most);
    }
    count.value = `${Math.min(found, most)} of ${rows.length} rows`;
    more.hidden = found <= most;
  };
  filter.addEventListener("input", show);
  more.addEventListener("click", () => {
    most = Infinity;
    show();
  });

  const heads = [...table.tHead.rows[0].cells];
  heads.forEach((head, column) => {
    const button = make("button", { textContent: head.textContent });
    head.replaceChildren(button);
    button.addEventListener("click", () => {
      const sign = head.ariaSort === "ascending" ? -1 : 1;
      heads.forEach((other) => other.removeAttribute("aria-sort"));
      head.ariaSort = sign > 0 ? "ascending" : "descending";
      rows.forEach((one) => (one.key = sortKey(one.row.cells[column])));
      // Fields without a number come last either way.
      rows.sort(({ key: a }, { key: b }) => isNaN(a.number) - isNaN(b.number) || sign * (a.number - b.number || byText(a.text, b.text)));
      body.append(...rows.map(({ row }) => row));
      show();
    });
  });
  show();
  table.classList.add("ready");
}

const tip = document.body.appendChild(make("div", { id: "tip", role: "status", hidden: true }));
let pointed = null;

function pointAt(mark) {
  pointed?.classList.remove("pointed");
  pointed = mark;
  tip.hidden = !mark;
  if (!mark) return;
  mark.classList.add("pointed");
  tip.textContent = mark.dataset.value;
  const box = mark.getBoundingClientRect();
  tip.style.left = `${Math.max(0, Math.min(box.left, document.documentElement.clientWidth - tip.offsetWidth))}px`;
  tip.style.top = `${scrollY + Math.max(0, box.top - tip.offsetHeight - 4)}px`;
}

function showValues(figure) {
  // The browser would show titles a second time, late, and not for the keyboard.
  const [name, ...titles] = figure.querySelectorAll("title");
  const marks = titles.map((title) => title.parentElement);
  if (marks.length === 0) return;
  marks.forEach((mark) => (mark.dataset.value = mark.textContent));
  [name, ...titles].forEach((title) => title.remove());
  figure.ariaLabel = `${name.textContent}. The arrow keys go through its values.`;
  figure.tabIndex = 0;
  figure.addEventListener("pointerover", (event) => pointAt(event.target.closest("[data-value]")));
  figure.addEventListener("mouseleave", () => pointAt(null));
  figure.addEventListener("blur", () => pointAt(null));
  figure.addEventListener("keydown", (event) => {
    const at = marks.indexOf(pointed);
    const next = { ArrowRight: marks[(at + 1) % marks.length], ArrowLeft: marks.at(Math.max(at, 0) - 1), Escape: null }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    pointAt(next);
  });
}

// Shows only the log lines of the stretch that is selected in the timeline beside them.
function linkToTimeline(journal) {
  const axis = journal.closest(".moment").querySelector("rect.time");
  if (!axis) return;
  const [end, onset] = [Number(axis.dataset.end), Number(axis.dataset.onset)];
  const [left, width] = [axis.x.baseVal.value, axis.width.baseVal.value];
  const figure = axis.ownerSVGElement;
  const selection = figure.appendChild(axis.cloneNode());
  selection.setAttribute("class", "selection");
  const list = journal.querySelector("ol");
  const lines = [...list.children].map((line) => ({ line, at: Number(line.firstChild.textContent) }));
  const inputs = ["From second", "To second"].map((ariaLabel) => make("input", { type: "number", step: 0.1, ariaLabel }));
  const count = make("span", { className: "muted", role: "status" });
  const range = make("span");
  range.append("From ", inputs[0], " to ", inputs[1], " s");
  const tools = make("p", { className: "tools" });
  tools.append(range, count);
  list.before(tools);

  const show = () => {
    const [from, to] = inputs.map((input) => input.valueAsNumber);
    lines.forEach(({ line, at }) => (line.hidden = at < from || at > to));
    const [start, stop] = [from || 0, isNaN(to) ? end : to].map((at) => left + width * Math.min(Math.max(at / end, 0), 1));
    selection.setAttribute("x", start);
    selection.setAttribute("width", Math.max(stop - start, 0));
    count.textContent = `${lines.filter(({ line }) => !line.hidden).length} of ${lines.length} lines. Drag over the timeline to choose others.`;
  };
  const select = (...ends) => {
    ends.sort((a, b) => a - b).forEach((at, index) => (inputs[index].value = at.toFixed(1)));
    show();
  };
  const secondAt = (event) => {
    const box = axis.getBoundingClientRect();
    return (end * (event.clientX - box.left)) / box.width;
  };
  let anchor = null;
  figure.addEventListener("pointerdown", (event) => {
    anchor = secondAt(event);
    select(anchor - 1, anchor + 1);
  });
  figure.addEventListener("pointermove", (event) => {
    if (!event.buttons) anchor = null;
    else if (anchor !== null && Math.abs(secondAt(event) - anchor) > end / 100) select(anchor, secondAt(event));
  });
  inputs.forEach((input) => input.addEventListener("input", show));
  select(onset - 0.5, onset + 5);
  // A band that the reader has not drawn would look like a fault.
  selection.setAttribute("width", 0);
}

document.querySelectorAll(".journal").forEach(linkToTimeline);
document.querySelectorAll("table.sortable").forEach(makeSortable);
document.querySelectorAll("figure svg").forEach(showValues);
