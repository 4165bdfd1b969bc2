// Helpers that build and show elements.

export const $ = (id) => document.getElementById(id);
export const yuan = (fen) => `¥${(fen / 100).toFixed(2)}`;

// Strings among the children become text nodes.
export function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

// One sheet is open at a time.
export function closeSheets() {
  for (const sheet of document.querySelectorAll("dialog")) sheet.close();
}
export function openSheet(id) {
  closeSheets();
  $(id).show();
}
addEventListener("keydown", ({ key }) => key === "Escape" && closeSheets());

// Adds a copy of a template that removes itself when its CSS animation ends.
export function spawn(template, parent, properties) {
  const element = $(template).content.firstElementChild.cloneNode(true);
  for (const [name, value] of Object.entries(properties)) element.style.setProperty(name, value);
  element.onanimationend = () => element.remove();
  return parent.appendChild(element);
}
