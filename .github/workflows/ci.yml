# The checks are the scripts in .ci, which run in the same way on a contributor's machine.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  RUSTUP_TOOLCHAIN: "1.100"
  LIGHTCONE_CHROMIUM: google-chrome

defaults:
  run:
    shell: bash

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - name: Install a software renderer for the GUI's tests
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends mesa-vulkan-drivers valgrind
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run

  web:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy --target wasm32-unknown-unknown
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/full wasm32 browser

  golden:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: "cargo test --workspace --profile checked --test it golden::"

  release:
    if: github.ref_type == 'tag' || github.event_name == 'workflow_dispatch'
    needs: [run, web, golden]
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-latest, parts: programs wheel web }
          - { os: macos-latest, parts: programs wheel }
          - { os: windows-latest, parts: programs }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target wasm32-unknown-unknown
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/release ${{ matrix.parts }}
      - uses: actions/upload-artifact@v7
        with:
          name: lightcone-${{ matrix.os }}
          path: target/release-files

  publish:
    if: github.ref_type == 'tag'
    needs: release
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          pattern: lightcone-*
          path: built
      - run: .ci/publish notes "$GITHUB_REF_NAME" >notes.md
      - run: .ci/publish files built files
      - run: gh release create "$GITHUB_REF_NAME" files/* --verify-tag --title "Lightcone ${GITHUB_REF_NAME#v}" --notes-file notes.md
        env:
          GH_TOKEN: ${{ github.token }}

  site:
    needs: publish
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: lightcone-ubuntu-latest
          path: built
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked --version '^0.5' mdbook
      - run: .ci/publish site built site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - id: deployment
        uses: actions/deploy-pages@v5
