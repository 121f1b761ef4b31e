name: Windows and macOS clients

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: clients-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        system: [windows, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12 # ./dev needs Debian.
    steps:
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git xz-utils zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2 # ./dev gets the compilers, CMake and Node.js with it.
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The version depends on the tags.
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ~/.cache/rap/cross/${{ matrix.system }}-*
          key: libraries-${{ matrix.system }}-${{ hashFiles('packaging/cross/**') }}
      - run: ./dev package --${{ matrix.system }}
      - uses: actions/upload-artifact@v5
        with:
          name: raptest-${{ matrix.system }}
          path: build-package/raptest-*
          if-no-files-found: error

  # These jobs have no checkout, so they use only what a user downloads.
  windows:
    needs: build
    runs-on: windows-2025
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: raptest-windows
      - run: |
          Expand-Archive (Get-Item raptest-*-windows-amd64.zip) 'client tests'
          & (Get-Item 'client tests\*\raptest.exe').FullName
          exit $LASTEXITCODE

  macos:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: macos-15, target: macos-arm64}
          - {runner: macos-15-intel, target: macos-amd64}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: raptest-macos
      - run: |
          mkdir 'client tests'
          tar -xzf raptest-*-${{ matrix.target }}.tar.gz -C 'client tests' --strip-components 1
          './client tests/raptest'
