// What the tests ask of a page. The browser adds it to each document, outside the content security policy.
window.probe = {
  // Gives the focus to the first visible element whose label or text begins with the words.
  focus(selector, words) {
    const name = (element) => (element.labels?.[0] ?? element).textContent.trim();
    const all = [...document.querySelectorAll(`main :is(${selector})`), ...document.querySelectorAll(selector)];
    const shown = all.filter((element) => element.checkVisibility());
    const found = shown.find((one) => name(one) === words) ?? shown.find((one) => name(one).startsWith(words));
    found?.focus();
    found?.select?.();
    return document.activeElement === found;
  },

  // The centre of the element with the focus, if a phone shows it between its own bars without scrolling.
  centre() {
    scrollTo(0, 0);
    const { left, right, top, bottom } = document.activeElement.getClientRects()[0];
    return bottom <= 664 ? { x: (left + right) / 2, y: (top + bottom) / 2 } : null;
  },

  unfold() {
    for (const details of document.querySelectorAll("details")) details.open = true;
  },

  // The addresses of the page's links, below the console's prefix.
  links() {
    const all = [...document.querySelectorAll("a[href]")].map((link) => new URL(link.getAttribute("href"), document.baseURI));
    return all.map((url) => (url.origin + url.pathname + url.search).replace(document.baseURI, ""));
  },

  // Faults of a page that a link led to. The report is a document of its own, without a command.
  frame() {
    const { responseStatus } = performance.getEntriesByType("navigation")[0];
    if (responseStatus !== 200) return [`its status is ${responseStatus}`];
    const hasCommand = document.querySelector("#command code")?.textContent.includes("cordon ");
    return hasCommand || location.pathname.endsWith("/report") ? [] : ["it shows no equivalent command"];
  },

  // The words of the page's equivalent commands, as a shell reads them.
  commands() {
    const line = document.querySelector("#command code")?.textContent ?? "";
    const commands = [[]];
    for (const [word] of line.matchAll(/;|(?:'[^']*'|\\'|[^\s';])+/g)) {
      if (word === ";") commands.push([]);
      else commands.at(-1).push(word.replace(/'([^']*)'|\\(')/g, "$1$2"));
    }
    return commands.filter((words) => words.length > 0);
  },

  // Signs that foreign text has become more than text.
  markup() {
    const found = [...document.querySelectorAll("[data-planted], [onerror], a[href^='javascript:' i]")].map((one) => one.outerHTML);
    if (/[\u202e\u001b]/.test(document.title + document.body.textContent)) found.push("a hidden character");
    return found;
  },

  // The names of the planted fields that the page shows as text.
  planted() {
    return [...document.body.textContent.matchAll(/<img data-planted=(\w+) /g)].map((match) => match[1]);
  },

  overflow() {
    const { scrollWidth, clientWidth } = document.documentElement;
    return scrollWidth > clientWidth ? [`it scrolls sideways: ${scrollWidth} px in ${clientWidth}`] : [];
  },

  async violations(rules) {
    const { violations } = await axe.run({ preload: false, resultTypes: ["violations"], ...(rules && { runOnly: rules }) });
    const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
    return serious.map(({ id, nodes }) => `axe ${id} (${nodes.length}): ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`);
  },
};
