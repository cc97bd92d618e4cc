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
        run: dotnet format --verify-no-changes && dotnet format test/Chirps.Rivals --verify-no-changes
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
        env:
          CHIRPS_TEST_GROUPS: default,waits,processes,histories,releases

  iggy:
    strategy:
      fail-fast: false
      matrix:
        version: ["0.8.0", "0.9.0", "0.10.0"]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      CHIRPS_TEST_IGGY: iggy://iggy:conformance@127.0.0.1:8090
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Start Iggy's official image
        run: >
          docker run --detach --name iggy --network host --security-opt seccomp=unconfined --cap-add SYS_NICE --ulimit memlock=-1:-1
          --env IGGY_ROOT_USERNAME=iggy --env IGGY_ROOT_PASSWORD=conformance --env IGGY_TCP_ADDRESS=127.0.0.1:8090
          apache/iggy:${{ matrix.version }}
      - name: Check the server
        run: ./chirps iggy check "$CHIRPS_TEST_IGGY"
      - name: Test durable messages on it
        run: CHIRPS_TEST_GROUPS=default,waits dotnet test --filter Conformance=Iggy
      - name: Show its log
        if: failure()
        run: docker logs iggy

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
