"use strict";
// Keys, long texts and the numbers of a token. Everything else works without this file and live.js.
const root = document.body.dataset.root, run = document.body.dataset.run;
const $ = (selector, from = document) => from.querySelector(selector);

// Rows of a table, boxes of a tree, or turns of a conversation: j and k move through them.
const target = () => document.getElementById(location.hash.slice(1));
let at = target()?.closest(".step") ?? $(".edge[aria-current]");
const isShown = (e) => !e.closest("details:not([open])");
const stops = () => [...document.querySelectorAll(".talk .pair > .step:first-child, .rows tbody tr, .edge, .tree summary")]
	.filter((e) => e.matches("summary") ? isShown(e.parentNode.parentNode) : $("a", e) && isShown(e));
const move = (by) => {
	const all = stops();
	if (!all.length) return;
	const beyond = by > 0 ? at === all.at(-1) && $(".pager .later") : at === all[0] && $(".pager .earlier");
	if (beyond) return follow(beyond);
	at?.classList.remove("at");
	at = all[Math.max(0, Math.min(all.length - 1, all.indexOf(at) + by))];
	at.classList.add("at");
	($("a.open, h3 a", at) ?? at).focus({ preventScroll: true });
	at.scrollIntoView({ block: "nearest" });
};
const follow = (link) => link && (location.href = link.href);
const sibling = (by) => {
	const all = [...document.querySelectorAll(".siblings:not(.other) a")];
	follow(all[all.findIndex((a) => a.ariaCurrent) + by]);
};
const nextColour = () => {
	const all = [...document.querySelectorAll(".colour")];
	if (all.length) follow(all[(all.findIndex((a) => a.ariaCurrent) + 1) % all.length]);
};
// The way up leads to the table that the reader came from, with its query, tab, order and page. The tab remembers that
// table. If somebody has sent the address of a rollout, only its query and its order are known.
const up = $("#up"), isTable = !!$("#q");
const tables = (() => {
	try {
		return sessionStorage;
	} catch {
		return null; // a page in a frame, as in a notebook, may have no storage
	}
})();
const tableOf = (link) => {
	const table = new URL(link.href), asked = new URLSearchParams(location.search);
	const last = tables?.getItem(table.pathname), query = asked.get("q"), order = asked.get("sort");
	if (typeof last === "string" && (!query || query === new URLSearchParams(last).get("q")?.trim())) return table.pathname + last;
	if (query) table.searchParams.set("q", query);
	if (order) {
		table.searchParams.set("sort", order);
		table.searchParams.set("show", "rollouts");
	}
	return table;
};
if (up && isTable) tables?.setItem(up.pathname, location.search);
else if (up) up.href = tableOf(up);
const goUp = () => follow(isTable ? $("#training") : up);
const help = () => $("#keys").showModal();
const keys = {
	j: () => move(1), k: () => move(-1), "[": () => sibling(-1), "]": () => sibling(1), n: () => follow($("#next")), p: () => follow($("#prev")),
	t: () => follow($("#tree") ?? $("tr.at a[href^='tree/']")), c: nextColour, o: () => follow($(".show:not([aria-current])")), x: () => follow($(".sib")), u: goUp,
	"/": () => $("#q") ? $("#q").focus() : goUp(), "?": help,
};
addEventListener("keydown", (e) => {
	if (e.ctrlKey || e.altKey || e.metaKey || e.target.closest("input, textarea, select, dialog")) return;
	if (keys[e.key]) {
		e.preventDefault();
		keys[e.key]();
	}
});
const button = $("#help");
if (button) {
	button.hidden = false;
	button.onclick = help;
}

// The numbers of a token, for the mouse and for the arrow keys.
const box = $("#token");
let shown;
const show = (token) => {
	shown = token;
	box.hidden = !token;
	if (!token) return;
	const [id, logprob] = token.dataset.v.split(" "), reply = token.closest(".reply").dataset;
	box.textContent = `token ${id}\nlogprob ${logprob}` + (reply.a && `\nadvantage ${reply.a}`) + (reply.w && `\nweight ${reply.w}`);
};
if (box) {
	addEventListener("mouseover", (e) => show(e.target.closest(".tokens i")));
	for (const text of document.querySelectorAll(".tokens")) text.tabIndex = 0;
	addEventListener("keydown", (e) => {
		const text = e.target.closest?.(".tokens");
		if (!text || (e.key !== "ArrowRight" && e.key !== "ArrowLeft")) return;
		e.preventDefault();
		const inside = shown && text.contains(shown);
		const next = inside ? (e.key === "ArrowRight" ? shown.nextElementSibling : shown.previousElementSibling) : text.firstElementChild;
		if (next) show(next);
	});
}

// The server does not see the fragment. If that names a place in another part of the page, this opens that part.
const openPart = () => {
	if (target()?.matches("a.elsewhere")) return location.replace(target().href);
	const pager = $(".pager")?.dataset, [, id, number] = /^#([a-z]+)(\d+)(\.\d+)?$/.exec(location.hash) ?? [];
	if (!pager || id !== pager.id || document.getElementById(id + number)) return;
	const address = new URL(location.href);
	if (+number < +pager.first || +number > +pager.last || address.searchParams.get("from") === number) return;
	address.searchParams.delete("to");
	address.searchParams.set("from", number);
	location.replace(address);
};
openPart();
addEventListener("hashchange", openPart);

// #t4.17 is token 17 of turn 4. A click on a token puts its place into the address.
const place = /^#t(\d+)\.(\d+)$/.exec(location.hash);
if (place) {
	const token = $(`#t${place[1]} .tokens`)?.children[place[2] - 1];
	token?.classList.add("diff");
	token?.scrollIntoView({ block: "center" });
}
addEventListener("click", (e) => {
	const token = e.target.closest(".step[id] .tokens i");
	if (token && getSelection().isCollapsed) history.replaceState(null, "", `#${token.closest(".step").id}.${[...token.parentNode.children].indexOf(token) + 1}`);
});

// A long text is loaded in parts. Without this, the link opens the next part as a page.
addEventListener("click", async (e) => {
	const link = e.target.closest("a.more");
	if (!link || e.ctrlKey || e.metaKey || e.shiftKey) return;
	e.preventDefault();
	const answer = await fetch(link.href).catch(() => null);
	if (!answer?.ok) return follow(link); // the page says what is wrong
	const page = new DOMParser().parseFromString(await answer.text(), "text/html");
	const parts = [...$(".part", page).childNodes];
	for (const part of parts) if (part.tagName === "A") part.href = new URL(part.getAttribute("href"), link.href).href;
	link.replaceWith(...parts);
});
