"""MkDocs hooks that let the search work in a site that is opened from a folder.

A browser starts no web worker from a file: URL. Material for MkDocs 9.8 gets around that with a script from
unpkg.com. These hooks put the worker's source into a script of the site, which starts it from a blob.
"""

import json

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.plugins import event_priority
from mkdocs.structure.files import File, Files

# Material's plug-in `offline` adds its own script unless the name of another one has "iframe-worker" in it.
SCRIPT = "assets/javascripts/instead-of-iframe-worker.js"
SOURCE = """if (location.protocol === "file:") {
  const blob = URL.createObjectURL(new Blob([%s], {type: "text/javascript"}));
  window.Worker = class extends Worker { constructor() { super(blob); } };
}
"""


@event_priority(50)  # type: ignore[untyped-decorator]
def on_config(config: MkDocsConfig) -> None:
    config.extra["polyfills"] = [SCRIPT]


def on_files(files: Files, config: MkDocsConfig) -> None:
    [worker] = [
        file for file in files if file.src_uri.startswith("assets/javascripts/workers/search.") and file.is_javascript()
    ]
    files.append(File.generated(config, SCRIPT, content=SOURCE % json.dumps(worker.content_string)))
