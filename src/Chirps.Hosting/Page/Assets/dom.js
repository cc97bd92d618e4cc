// Helpers to build the document. Strings only ever become text nodes, so that names and values from peers cannot inject markup.

const svgNamespace = "http://www.w3.org/2000/svg";

/** Creates an element: make("p", { class: "x", onclick: f }, "text", child). */
export function make(name, attributes = {}, ...children) {
  return fill(document.createElement(name), attributes, children);
}

/** Creates an SVG element. */
export function draw(name, attributes = {}, ...children) {
  return fill(document.createElementNS(svgNamespace, name), attributes, children);
}

/** Sets attributes, and removes those that are null, undefined or false. Does not write unchanged attributes. */
export function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) {
      element[name] = value;
    } else if (value === null || value === undefined || value === false) {
      if (element.hasAttribute(name)) element.removeAttribute(name);
    } else if (element.getAttribute(name) !== String(value === true ? "" : value)) {
      element.setAttribute(name, value === true ? "" : value);
    }
  }
  return element;
}

/** Sets the text if it has changed. */
export function write(element, text) {
  const value = String(text);
  if (element.textContent !== value) element.textContent = value;
  return element;
}

/** Sets the children of an element, in order. Does not move children that are already in place. */
export function arrange(parent, children) {
  children.forEach((child, index) => {
    if (parent.children[index] !== child) parent.insertBefore(child, parent.children[index] ?? null);
  });
  while (parent.children.length > children.length) parent.lastElementChild.remove();
}

/** A table whose first cell names each row. A column is a title, or { title, isNumber }. */
export function table(columns, rows, className = "") {
  const classOf = (index) => (columns[index].isNumber ? "number" : null);
  return make("table", { class: `plain ${className}`.trim() },
    make("thead", {}, make("tr", {}, columns.map((column, index) => make("th", { scope: "col", class: classOf(index) }, column.title ?? column)))),
    make("tbody", {}, rows.map((row) => make("tr", {}, row.map((cell, index) => make(index ? "td" : "th", { scope: index ? null : "row", class: classOf(index) }, cell))))));
}

const unfolded = new Set();

/** Content that is folded away. Once it is opened, it stays open when it is built again with the same name. */
export function fold(name, title, content) {
  const ontoggle = ({ target }) => (target.open ? unfolded.add(name) : unfolded.delete(name));
  return make("details", { open: unfolded.has(name), ontoggle }, make("summary", {}, title), content);
}

/** Renders the items of Chirps itself after the others, folded away. */
export function withInternal(noun, items, isInternal, render) {
  const [own, internal] = [items.filter((item) => !isInternal(item)), items.filter(isInternal)];
  const title = `${internal.length} internal ${noun}${internal.length === 1 ? "" : "s"}`;
  return make("div", {}, own.length > 0 && render(own), internal.length > 0 && fold(noun, title, render(internal)));
}

export const byId = (id) => document.getElementById(id);

/** Roving tabindex: only one element of a group is in the tab order; arrow keys, Home and End move the focus within the group. */
export function roving(container, selector, { horizontal = true } = {}) {
  const items = () => [...container.querySelectorAll(selector)];
  container.addEventListener("focusin", (event) => {
    const item = event.target.closest(selector);
    if (!item) return;
    for (const other of items()) set(other, { tabindex: other === item ? 0 : -1 });
  });
  container.addEventListener("keydown", (event) => {
    const item = event.target.closest(selector);
    if (!item || event.ctrlKey || event.altKey || event.metaKey) return;
    const all = items();
    const at = all.indexOf(item);
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10, ...(horizontal ? { ArrowRight: 1, ArrowLeft: -1 } : {}) }[event.key];
    const next = event.key === "Home" ? 0 : event.key === "End" ? all.length - 1 : step === undefined ? null
      : Math.abs(step) > 1 ? Math.max(0, Math.min(all.length - 1, at + step)) : (at + step + all.length) % all.length;
    if (next !== null) {
      event.preventDefault();
      all[next].focus();
    } else if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      item.dispatchEvent(new MouseEvent("click", { bubbles: true }));
    }
  });
  return () => {
    // One element must always be in the tab order.
    const all = items();
    if (all.length > 0 && !all.some((item) => item.getAttribute("tabindex") === "0")) {
      set(all.find((item) => item.getAttribute("aria-selected") === "true") ?? all[0], { tabindex: 0 });
    }
  };
}

function fill(element, attributes, children) {
  set(element, attributes);
  element.append(...children.flat().filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}
