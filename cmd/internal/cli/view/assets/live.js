"use strict";
// Live updates of the page of a run, of the list of runs, and of a comparison with a part of a run. It uses the names of view.js.

// patch makes an element equal to its new version. It keeps the nodes that it can, and with them the focus, the
// selection, what the reader has typed or opened, and how far a box is scrolled.
const patch = (old, now) => {
	for (const name of new Set([...old.getAttributeNames(), ...now.getAttributeNames()])) {
		if (name === "open" || old.getAttribute(name) === now.getAttribute(name)) continue;
		if (now.hasAttribute(name)) old.setAttribute(name, now.getAttribute(name));
		else old.removeAttribute(name);
	}
	const kind = (node) => node.nodeName + (node.id ? "#" + node.id : "." + (node.classList?.[0] ?? ""));
	const before = [...old.childNodes], after = [...now.childNodes];
	// Each new node takes the first old one of its kind. The old nodes that are left over go first, so that the others need not move.
	const unused = Map.groupBy(before, kind), kept = after.map((node) => unused.get(kind(node))?.shift());
	for (const node of [...unused.values()].flat()) node.remove();
	let next = old.firstChild;
	after.forEach((node, i) => {
		const mine = kept[i];
		if (mine && !mine.isEqualNode(node)) {
			if (mine.nodeType === Node.ELEMENT_NODE) patch(mine, node);
			else mine.nodeValue = node.nodeValue;
		}
		// Text gives way to an element, because an element that is moved loses the focus.
		while (mine?.nodeType === Node.ELEMENT_NODE && next !== mine && next.nodeType !== Node.ELEMENT_NODE) {
			const text = next;
			next = next.nextSibling;
			old.append(text);
		}
		if (mine && mine === next) next = next.nextSibling;
		else old.insertBefore(mine ?? node, next);
	});
};

// inPlace makes a change. If the numbers are above the window and their height changes, it keeps the text in the
// window where it is. While the reader sees any of them, the page does not scroll.
const inPlace = (change) => {
	const end = () => $("#fresh")?.getBoundingClientRect().bottom, before = end();
	const isAbove = scrollY > 0 && before <= $(".top").getBoundingClientRect().bottom;
	const marked = $("main .at");
	marked?.classList.remove("at");
	change();
	marked?.classList.add("at");
	if (isAbove) scrollBy({ top: end() - before, behavior: "instant" });
};

let loads = new AbortController();
// load returns the newest version of a page. It returns null if the address now leads to another page, or to none.
const load = async (address) => {
	const answer = await fetch(address, { signal: loads.signal });
	if (answer.redirected || answer.status === 404) return null;
	if (!answer.ok) throw new Error(`status ${answer.status}`);
	return new DOMParser().parseFromString(await answer.text(), "text/html");
};

// renewPage puts the newest version of the whole page in place. Unlike a reload, it leaves the page as it is if the server has gone.
const renewPage = async () => {
	const page = await load(location.href);
	// The run has another name once its job has started, or the server now shows other runs.
	if (page?.body.dataset.run !== run) return location.replace(root);
	inPlace(() => patch($("main"), $("main", page)));
	$("#news")?.remove();
};

// renewNumbers leaves the table as it is, and offers its new rows.
const renewNumbers = async () => {
	const address = new URL(location.href);
	address.searchParams.set("fresh", "");
	address.searchParams.delete("after");
	const page = await load(address);
	if (!page) return location.replace(root);
	const inTable = $("#fresh").dataset, fresh = $("#fresh", page), more = fresh.dataset.rollouts - inTable.rollouts;
	Object.assign(fresh.dataset, inTable);
	inPlace(() => {
		for (const part of [".title h1", ".title .state", "#fresh", "#unwritten", "#below"]) patch($(part), $(part, page));
	});
	if (more <= 0 || "loading" in inTable) return;
	if (!$("#news")) document.body.append(Object.assign(document.createElement("button"), { id: "news", type: "button", onclick: () => location.reload() }));
	$("#news").textContent = `${more} new: show`;
};

const renewRun = async ({ runs, isLast }) => {
	const now = runs[run], inTable = $("#fresh").dataset;
	// A server that has started again sends no events about an evaluation until somebody asks for its page.
	if (!now) return renewPage();
	const isLoaded = "loading" in inTable && now.ready;
	const isFilled = $(".rows td.none") && (now.rollouts !== Number(inTable.rollouts) || !now.running); // nobody reads an empty table
	if (isLoaded || isFilled) return renewPage();
	await renewNumbers();
	// The reader cannot ask for the new rows later. They come after the numbers, because a search can outlast the server.
	if (isLast && now.rollouts !== Number(inTable.rollouts)) await renewPage();
};

// A page is renewed when its stamp changes. followed is nothing on a page that does not follow a job.
const partial = [...document.querySelectorAll("[data-partial]")].map((note) => note.dataset.partial);
const followed = $("#fresh") && { stampOf: (runs) => runs[run]?.version ?? "", renew: renewRun }
	|| location.pathname === new URL(root, location.href).pathname && { stampOf: JSON.stringify, renew: renewPage }
	|| partial.length && { stampOf: (runs) => String(partial.map((name) => [runs[name]?.rollouts, runs[name]?.running, runs[name]?.ready])), renew: renewPage };
let shownStamp = document.body.dataset.stamp;

const troubles = {
	ended: "The server of this page has ended, so the page no longer changes. It goes on when focus view serves the run at this address again.",
	silent: "The server of this page cannot be reached, so the page may be out of date. It goes on when the server is back.",
	refused: "The server has started again with another key, so the page may be out of date. Open the address that focus view printed.",
};
let trouble;
// sayTrouble shows one of the troubles, or none. Nobody then knows whether a job still runs.
const sayTrouble = (name) => {
	if (name === trouble || name === "silent" && trouble === "ended") return;
	trouble = name;
	$("#reach").hidden = !name;
	$("#reach").textContent = troubles[name] ?? "";
	if (!name) return;
	shownStamp = undefined;
	$("#news")?.remove(); // it would lead to the browser's page of errors
	for (const state of document.querySelectorAll(".state.on")) {
		// Only a run whose job has ended is "loading", so after the last news its state is known.
		if (name === "ended" && state.textContent === "loading") continue;
		Object.assign(state, { className: "state warn", textContent: "unknown" });
	}
};

// The server sends news every half second. A page counts it as gone after the silence, and asks again after the pause (in ms).
const silence = 15000, pause = 1000;

// News has either the state of all runs, which can be the last one, or a trouble. A slow page skips all but the newest.
let newest, queue = Promise.resolve();
const receive = (news) => {
	newest = news;
	if (news.trouble) {
		loads.abort(); // the answer of a server that hangs may never come
		loads = new AbortController();
		return sayTrouble(news.trouble);
	}
	queue = queue.then(async () => {
		if (news !== newest) return;
		const stamp = followed.stampOf(news.runs);
		if (stamp !== shownStamp || news.isLast) await followed.renew(news);
		if (newest.trouble) return;
		shownStamp = stamp;
		sayTrouble(news.isLast ? "ended" : undefined);
	}).catch(() => {
		if (news !== newest) return;
		sayTrouble("silent");
		setTimeout(() => news === newest && receive(news), pause);
	});
	return queue;
};

const askOnce = async () => {
	try {
		const answer = await fetch(root + "events?once", { signal: AbortSignal.timeout(silence) });
		if (answer.status === 403) return { trouble: "refused" };
		return answer.ok ? { runs: await answer.json() } : { trouble: "silent" };
	} catch {
		return { trouble: "silent" };
	}
};
const rest = () => new Promise((done) => setTimeout(done, pause));

// catchUp asks for the present state until it has an answer, or until other news has come.
const catchUp = async () => {
	for (let mine; newest === mine; await rest()) {
		const news = await askOnce();
		if (newest !== mine) return;
		mine = news;
		receive(news);
		if (!news.trouble) return;
	}
};

// One tab holds the stream and passes its news on, because a browser opens only six connections to a server.
// Each tab also holds a share of the lock `tabs` until it has the last news. The server ends when the stream is closed.
const channel = "focus" + new URL(root, location.href).pathname, tabs = channel + "-tabs";
const listen = () => {
	let release;
	const hold = () => navigator.locks.request(tabs, { mode: "shared" }, () => new Promise((done) => release = done));
	const take = async (news) => {
		await receive(news);
		if (!news.isLast) return;
		release?.();
		hold();
	};
	const others = new BroadcastChannel(channel);
	others.onmessage = (e) => take(e.data);
	const tell = (news) => {
		others.postMessage(news);
		take(news);
	};
	const stream = () => new Promise((done) => {
		const events = new EventSource(root + "events");
		let timer;
		const close = () => {
			clearTimeout(timer);
			events.close();
			done();
		};
		const heard = () => {
			clearTimeout(timer);
			timer = setTimeout(() => {
				tell({ trouble: "silent" });
				close();
			}, silence);
		};
		heard();
		events.onerror = close;
		events.addEventListener("same", heard);
		events.addEventListener("changed", (e) => {
			heard();
			tell({ runs: JSON.parse(e.data) });
		});
		events.addEventListener("last", (e) => {
			navigator.locks.request(tabs, close);
			tell({ runs: JSON.parse(e.data), isLast: true });
		});
	});
	hold();
	// The tab with the stream passes on only changes, so a new tab asks for the present state.
	catchUp();
	navigator.locks.request(channel + "-events", async () => {
		for (;;) {
			await stream();
			// A stream does not say why it broke. The answer to a single request does.
			await rest();
			const news = await askOnce();
			if (news.trouble) tell(news);
		}
	});
};
// A browser has no locks on a page without HTTPS that is not on localhost.
const poll = async () => {
	for (;;) {
		await receive(await askOnce());
		await rest();
	}
};
if (followed && navigator.locks) listen();
else if (followed) poll();
