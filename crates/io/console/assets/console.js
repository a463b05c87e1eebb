// Keeps a live page up to date, and adds the few things that HTML lacks. Everything else is links and forms.
"use strict";

const root = document.documentElement;
if (localStorage.theme) root.dataset.theme = localStorage.theme;

// The console sends an event at least every ten seconds.
const SILENCE_MS = 15000;
const RETRY_MS = 2000;

// Makes the children of `old` like those of `fresh`. Nodes stay where they can, with their focus, text and scrolling.
function morph(old, fresh) {
  const key = (node) => node.nodeName + (node.getAttribute?.("id") ?? node.getAttribute?.("action") ?? "");
  const unused = new Map();
  for (const node of old.childNodes) unused.set(key(node), [...(unused.get(key(node)) ?? []), node]);
  const pairs = [...fresh.childNodes].map((node) => [unused.get(key(node))?.shift(), node]);
  for (const node of [...unused.values()].flat()) node.remove();
  let place = old.firstChild;
  for (const [kept, node] of pairs) {
    if (kept === place) place = place.nextSibling;
    else old.insertBefore(kept ?? node, place);
    if (kept) update(kept, node);
  }
}

function update(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeType !== Node.ELEMENT_NODE) {
    old.nodeValue = fresh.nodeValue;
    return;
  }
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  morph(old, fresh);
}

function follow(address) {
  const banner = document.getElementById("connection");
  let source, timer, isDone;
  let seen = new Date();
  const lost = (why) => {
    const text = `${why} This page is as of ${seen.toISOString().slice(11, 19)} UTC. Trying again…`;
    if (banner.textContent !== text) banner.textContent = text;
  };
  const close = () => {
    source?.close();
    clearTimeout(timer);
  };
  const retry = () => {
    close();
    lost("The console does not answer. If your own cordon ui has ended, start it again and open its new link.");
    timer = setTimeout(open, RETRY_MS);
  };
  const expect = () => {
    clearTimeout(timer);
    timer = setTimeout(retry, SILENCE_MS);
  };
  const current = () => {
    seen = new Date();
    banner.textContent = "";
    expect();
  };
  function open() {
    close();
    // A browser has only six connections to a host, so hidden tabs give theirs up.
    if (document.hidden || isDone) return;
    source = new EventSource("live/" + address);
    source.onerror = retry;
    source.addEventListener("same", current);
    source.addEventListener("page", (event) => {
      // The page could not be loaded at first, and now it can.
      if (document.getElementById("failed")) return location.reload();
      const fresh = document.createElement("template");
      fresh.innerHTML = JSON.parse(event.data);
      morph(document.getElementById("main"), fresh.content);
      current();
    });
    source.addEventListener("lost", (event) => {
      const why = JSON.parse(event.data);
      lost(`The cluster does not answer${why && ": " + why}.`);
      expect();
    });
    source.addEventListener("ended", () => {
      close();
      location.reload();
    });
    source.addEventListener("done", () => {
      isDone = true;
      close();
    });
    expect();
  }
  document.addEventListener("visibilitychange", open);
  addEventListener("pagehide", close);
  addEventListener("pageshow", open);
  addEventListener("offline", retry);
}

document.addEventListener("DOMContentLoaded", () => {
  // A wide graph begins at the step that needs attention.
  const step = document.querySelector(".graph :is(.warn, .busy, .bad)");
  const frame = step?.closest(".scroll");
  if (frame) {
    const [inner, outer] = [step.getBoundingClientRect(), frame.getBoundingClientRect()];
    frame.scrollBy((inner.left + inner.right - outer.left - outer.right) / 2, (inner.top + inner.bottom - outer.top - outer.bottom) / 2);
  }
  if ("live" in document.body.dataset) follow(document.body.dataset.live);
});

// A pairing code is in the fragment, which the browser does not send by itself.
document.addEventListener("formdata", ({ target, formData }) => {
  if ("pair" in target.dataset) formData.set("code", location.hash.slice(1));
}, true);

// A form that is sent twice with the same fields takes effect once.
const requests = new Map();
addEventListener("pageshow", () => requests.clear());
document.addEventListener("formdata", ({ target, formData }) => {
  if (target.getAttribute("method") !== "post") return;
  const fields = JSON.stringify([target.getAttribute("action"), ...formData], (_, value) =>
    value instanceof File ? [value.name, value.size] : value);
  if (!requests.has(fields) && crypto.randomUUID) requests.set(fields, crypto.randomUUID());
  if (requests.has(fields)) formData.set("request_id", requests.get(fields));
}, true);

document.addEventListener("click", async ({ target }) => {
  const button = target.closest("button");
  if (!button) return;
  if ("back" in button.dataset) history.back();
  if ("menu" in button.dataset) button.ariaExpanded = String(button.ariaExpanded !== "true");
  if ("themeSwitch" in button.dataset) {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    localStorage.theme = root.dataset.theme = (root.dataset.theme ?? system) === "dark" ? "light" : "dark";
  }
  if ("copy" in button.dataset) {
    const code = button.previousElementSibling;
    getSelection().selectAllChildren(code);
    await navigator.clipboard?.writeText(code.textContent);
  }
});
