# The manual as a site. Build it with `cmd/site/build OUT`.
site_name: focus
site_description: A rollout engine for reinforcement learning of LLM agents
strict: true
hooks: [cmd/site/pages.py, cmd/site/search_worker.py]
exclude_docs: |
  *.go
  *.sh
  *.py

# Each entry is a pattern, and a page stands where it first matches. So a new page needs no entry.
# pages.py adds the README as index.md, the changelog, the notebook, and the READMEs of the examples and benchmarks.
nav:
  - Home: index.md
  - Start here:
      - concepts.md
      - tutorial.md
      - essentials.md
      - guides/tasks.md
      - guides/environments.md
      - guides/dialogues.md
      - guides/folds.md
      - guides/trees.md
      - guides/models.md
      - guides/training.md
      - guides/debugging.md
      - guides/operation.md
  - More guides:
      - guides/go.md
      - guides/jobs.md
      - guides/programs.md
      - guides/sandbox.md
      - guides/images.md
      - guides/distillation.md
      - guides/tinker.md
      - guides/*
  - Examples:
      - examples/methods/README.md
      - A notebook: examples/notebook.ipynb.md
      - examples/gpu/README.md
      - examples/gpu/*
      - examples/*
  - Reference:
      - reference/keys.md
      - reference/python.md
      - reference/go.md
      - reference/commands.md
      - reference/warnings.md
      - reference/metrics.md
      - reference/glossary.md
      - reference/gradients.md
      - reference/recipes.md
      - reference/formats.md
      - reference/*
  - Project:
      - measurements.md
      - bench/*
      - CHANGELOG.md
      - upgrading.md
      - "*"

validation:
  nav: {omitted_files: warn}
  links: {anchors: warn, absolute_links: warn, unrecognized_links: warn}

theme:
  name: material
  font: false # Google's fonts would come from another host
  features: [navigation.tabs, navigation.footer, search.highlight, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
extra_css: [site.css]
extra:
  generator: false

plugins:
  - search:
      separator: '[\s\-,:;=/()\[\]"`]+|\.(?!\d)' # so that max_steps finds agent.max_steps
  - offline

markdown_extensions:
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the anchors of GitHub
  - pymdownx.highlight: {pygments_lang_class: true}
  - pymdownx.superfences
