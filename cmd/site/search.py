"""Searches a built site in Chromium, from its folder, and prints the pages that are found.

usage: search.py CHROMIUM SITE WORD

It fails if nothing is found, or if the page asks for anything outside the folder.
"""

import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any

# It types the word, and waits for the first results.
SEARCH = """new Promise(resolve => {
  const results = document.querySelector(".md-search-result__list");
  const found = () => [...results.querySelectorAll(".md-search-result__link")].map(link => link.href);
  new MutationObserver(() => found().length && resolve(found())).observe(results, {childList: true});
  setTimeout(() => resolve([]), 60000);
  const field = document.querySelector(".md-search__input");
  field.focus();
  field.value = %s;
  field.dispatchEvent(new KeyboardEvent("keyup"));
})"""


class Browser:
    """Speaks the DevTools protocol over the pipes of --remote-debugging-pipe: JSON, with a zero byte after each message."""

    def __init__(self, commands: IO[bytes], answers: IO[bytes]) -> None:
        self.commands = commands
        self.answers = answers
        self.ids = itertools.count(1)
        self.events: list[dict[str, Any]] = []
        self.session: dict[str, str] = {}

    def messages(self) -> Iterator[dict[str, Any]]:
        while text := b"".join(
            itertools.takewhile(lambda byte: byte not in (b"", b"\0"), iter(lambda: self.answers.read(1), None))
        ):
            yield json.loads(text)
        sys.exit("Chromium has ended")

    def call(self, method: str, **params: object) -> Any:
        command = {"id": next(self.ids), "method": method, "params": params, **self.session}
        self.commands.write(json.dumps(command).encode() + b"\0")
        self.commands.flush()
        for message in self.messages():
            if message.get("id") == command["id"]:
                return message["result"]
            self.events.append(message)

    def open(self, url: str) -> None:
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Network.enable")
        self.call("Page.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.events.clear()
        self.call("Page.navigate", url=url)
        messages = self.messages()
        while not self.seen("Page.loadEventFired"):
            self.events.append(next(messages))

    def seen(self, method: str) -> list[dict[str, Any]]:
        return [event["params"] for event in self.events if event.get("method") == method]


def search(browser: Browser, site: str, word: str) -> None:
    browser.open(f"{site}/index.html")
    found = browser.call(
        "Runtime.evaluate", expression=SEARCH % json.dumps(word), awaitPromise=True, returnByValue=True
    )["result"].get("value")
    for event in browser.seen("Network.requestWillBeSent"):
        if not event["request"]["url"].startswith((f"{site}/", "data:", "blob:")):
            sys.exit(f"the page asks for {event['request']['url']}")
    if not found:
        sys.exit(f"the search does not find {word!r}")
    print(*sorted({url.removeprefix(f"{site}/").partition("?")[0] for url in found}), sep="\n")


def main() -> None:
    chromium, site, word = sys.argv[1:]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        # No name resolves, so a request for another host is seen but reaches nobody.
        flags = [
            "--no-sandbox",
            "--disable-gpu",
            "--remote-debugging-pipe",
            "--host-resolver-rules=MAP * ~NOTFOUND",
            "--no-proxy-server",
            f"--user-data-dir={profile}",
        ]
        command = ["sh", "-c", f'exec "$@" 3<&0 4>&1 <{os.devnull} >{os.devnull} 2>&1', "sh", chromium, *flags]
        # Chromium ends when its pipes are closed.
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            assert process.stdin and process.stdout
            search(Browser(process.stdin, process.stdout), Path(site).resolve().as_uri(), word)


if __name__ == "__main__":
    main()
