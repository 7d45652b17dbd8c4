"use strict";
// Marks the phrases of the query on the page of a rollout, and scrolls to the first. It only wraps text nodes, so the
// text of a model never becomes markup.
(() => {
	// The most marks of one phrase in one turn. A phrase such as "e" would take seconds.
	const most = 200;
	// No text of a page has this character. It stands between two blocks, where a phrase may have a space or none.
	const gap = "\0";
	const patternOf = (phrase) => new RegExp(phrase.split(/\s+/).map(
		(word) => [...word].map((c) => c.replace(/[\\^$.*+?()[\]{}|/]/, "\\$&")).join(gap + "*"),
	).join(`[\\s${gap}]+`), "giu");
	const patterns = JSON.parse(document.currentScript.dataset.phrases).map(patternOf);
	const labels = "summary:not(.text, .change > *, .remark > *), .more, .step > h3, .known, h4, .num, .step:not([id])";

	// textOf returns the text of an element, and where each of its text nodes begins in that.
	const textOf = (root) => {
		const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT), nodes = [];
		let text = gap, block;
		while (walker.nextNode()) {
			const node = walker.currentNode;
			if (node.parentElement.closest(labels)) continue;
			const own = node.parentElement.closest(":not(i, mark, ins, del)");
			if (own !== block) text += gap;
			block = own;
			nodes.push({ node, from: text.length, to: text.length + node.length });
			text += node.data;
		}
		return { text: text + gap, nodes };
	};

	// mark wraps the matches of a pattern, and returns the first mark of each. It works from the end, because wrapping
	// splits a node.
	const mark = (root, pattern) => {
		const { text, nodes } = textOf(root), firsts = [];
		let last = nodes.length - 1;
		for (const match of [...text.matchAll(pattern)].slice(0, most).reverse()) {
			const start = match.index, end = start + match[0].length;
			while (last >= 0 && nodes[last].from >= end) last--;
			let first;
			for (let i = last; i >= 0 && nodes[i].to > start; i--) {
				const { node, from, to } = nodes[i];
				first = node.parentElement.closest("mark.hit");
				if (first) continue;
				const range = new Range();
				range.setStart(node, Math.max(start, from) - from);
				range.setEnd(node, Math.min(end, to) - from);
				first = Object.assign(document.createElement("mark"), { className: "hit" });
				range.surroundContents(first);
			}
			if (first) firsts.unshift(first);
		}
		return firsts;
	};

	const isShown = (e) => e.checkVisibility();
	// reveal returns the first mark that can be seen, and opens what hides the first one if there is none.
	const reveal = (marks) => {
		const best = marks.find(isShown) ?? marks[0];
		if (best && !isShown(best)) for (let e = best; (e = e.parentElement.closest("details"));) e.open = true;
		return best;
	};
	const found = document.querySelector("span#found")?.closest(".step");
	const roots = document.querySelectorAll(".title code, .facts dd, .crash, .printed, .report, .remark, .columns dl, .files.whole, .step[id]");
	const marks = patterns.map((pattern) => [...roots].flatMap((root) => mark(root, pattern)));
	const inFound = (list) => list.filter((m) => found?.contains(m));
	let waiting = location.hash === "#found";
	// A phrase can be in the middle of a long text, which view.js loads in parts.
	const arrive = () => {
		const firsts = marks.map((list) => reveal(inFound(list)) ?? reveal(list)).filter(Boolean);
		const first = found ? inFound(firsts)[0] : firsts[0];
		if (!first) return found?.querySelector("a.more")?.click();
		waiting = false;
		// The browser scrolls to the fragment until the page has loaded.
		const scroll = () => requestAnimationFrame(() => first.scrollIntoView({ block: "center" }));
		if (document.readyState === "complete") scroll();
		else addEventListener("load", scroll);
	};
	const loaded = new MutationObserver((changes) => {
		for (const step of new Set(changes.map((change) => change.target.closest(".step[id]")).filter(Boolean))) {
			patterns.forEach((pattern, i) => marks[i].push(...mark(step, pattern)));
		}
		loaded.takeRecords(); // these are the marks
		if (waiting) arrive();
	});
	loaded.observe(document.querySelector(".talk"), { childList: true, subtree: true });
	if (waiting) arrive();
})();
