name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: debian:12
      options: --privileged --init --shm-size=4g # as in test.yml
    env:
      LC_ALL: C.UTF-8
    steps:
      - name: Install git and Python
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git python3-venv
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install GCC and CMake, since Debian's are too old
        run: launch/environment --tools >>"$GITHUB_PATH"
      - name: Check, build and test the release
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          launch/release "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: tally-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: build/logs
