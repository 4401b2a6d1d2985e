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
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 150 || 360 }}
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
        with:
          fetch-depth: 0
      - name: Build and test
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          .ci/run ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && '--ci' || '--all' }}
      - name: Test the wheel and the static library if the build or the launcher has changed
        if: github.event_name == 'push' || github.event_name == 'pull_request'
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        # An unknown base, as after a forced push, counts as a change.
        run: |
          git diff --quiet "$BASE" HEAD -- CMakeLists.txt CMakePresets.json pyproject.toml cmake launch/environment \
              launch/packaging launch/quickstart launch/wheel src/cli/launch src/cli/wheel ||
            .ci/run wheel install_part install_static
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: build/logs
