name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 90 || 360 }}
    container:
      image: debian:12
      # Emulated hosts are network namespaces, the tests of killed ranks need a process that reaps
      # orphans, and ranks communicate through /dev/shm.
      options: --privileged --init --shm-size=4g
    env:
      LC_ALL: C.UTF-8
    steps:
      - name: Install git and Python
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git python3-venv
      - uses: actions/checkout@v4
      - name: Build and test
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && '--ci' || '--all' }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: build/logs
