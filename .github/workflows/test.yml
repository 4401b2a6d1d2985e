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
    name: ${{ matrix.ci }}
    strategy:
      fail-fast: false
      matrix:
        # Each job has some steps of launch/test: those of the tier ci, and those that the tier all adds.
        include:
          - { ci: release, all: mpich nompi latest }
          - { ci: sanitize fuzz, all: "" }
          - { ci: style tsan, all: double wheel aarch64 }
    runs-on: ubuntu-latest
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 150 || 360 }}
    container:
      image: debian:12
      # Emulated hosts are network namespaces, the tests of killed ranks need a process that reaps
      # orphans, and ranks communicate through /dev/shm.
      options: --privileged --init --shm-size=4g
    env:
      LC_ALL: C.UTF-8
      CCACHE_MAXSIZE: 1G
      CCACHE_COMPILERCHECK: "%compiler% --version" # the default is its file's time, which is new in each job
    steps:
      - name: Install git and Python
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git python3-venv
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Install GCC and CMake, since Debian's are too old
        run: launch/environment --tools >>"$GITHUB_PATH"
      - name: Cache compiled objects and the results of clang-tidy
        uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/tally/lint
          key: ${{ matrix.ci }}-${{ github.sha }}
          restore-keys: ${{ matrix.ci }}-
      - name: Build and test
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          case $GITHUB_EVENT_NAME in
            push | pull_request) .ci/run --ci ${{ matrix.ci }} ;;
            *) TALLY_TEST_FIRST_SEED=$((GITHUB_RUN_NUMBER * 1000)) .ci/run --all ${{ matrix.ci }} ${{ matrix.all }} ;;
          esac
      - name: Test the wheel and the static library if the build or the launcher has changed
        if: contains(matrix.all, 'wheel') && (github.event_name == 'push' || github.event_name == 'pull_request')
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
          name: logs-${{ matrix.ci }}
          path: build/logs
