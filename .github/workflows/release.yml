# This workflow has not run on GitHub. `.ci/run workflows` checks it with actionlint.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

jobs:
  # This job runs the code of dependencies, so it cannot write to the repository.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27.5" # exact, because another version gives other bytes
          cache: false # a release takes nothing from other runs
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: FOCUS_SLOW_TESTS=1 go test -timeout 40m ./...
      - run: .ci/release "$RUNNER_TEMP/release"
      - name: Run the wheel, which must have the version of the tag
        working-directory: ${{ runner.temp }}
        run: |
          python -m venv user
          user/bin/pip install release/*manylinux*_x86_64.whl
          user/bin/focus version | grep -F "focus ${GITHUB_REF_NAME#v}+"
          user/bin/focus new quickstart
          user/bin/focus run quickstart/job.yaml
      - name: Add the site
        run: |
          site="focus-${GITHUB_REF_NAME#v}-site"
          cmd/site/build "$RUNNER_TEMP/$site"
          cd "$RUNNER_TEMP/release"
          tar -czf "$site.tar.gz" -C .. "$site"
          sha256sum "$site.tar.gz" >>SHA256SUMS
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
      - run: sha256sum --check --strict SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "focus ${GITHUB_REF_NAME#v}" --notes "CHANGELOG.md lists the changes." ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
