# Checked with actionlint. It has not been run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  DOTNET_NOLOGO: true
  DOTNET_CLI_TELEMETRY_OPTOUT: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # released programs are built from the history
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Check the format
        run: dotnet format --verify-no-changes
      - name: Test
        # As root, which the tests with network namespaces and minimal systems need.
        run: sudo --preserve-env env "PATH=$PATH" .ci/run

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet run --project Chirps.Silo -- demo
      - run: dotnet test

  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Install the compiler for arm64
        run: sudo apt-get update && sudo apt-get install -y gcc-aarch64-linux-gnu libc6-dev-arm64-cross
      - name: Pack with both Linux libraries
        run: dotnet pack --output artifacts/feed -p:NativeProcessors=x64+arm64 -warnaserror:CHIRPS900
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: artifacts/feed
          if-no-files-found: error
