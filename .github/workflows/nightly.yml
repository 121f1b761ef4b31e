name: Nightly soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, sim, access, long, release, torture, memory, asan, tsan, fuzz, packages, machines, arm64, clients]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container: # ci.yml explains the container and its preparation.
      image: debian:12
      options: --privileged --init --volume /tmp --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git procps
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          sysctl -w vm.mmap_rnd_bits=28 fs.inotify.max_user_instances=1024
          sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: mamba-org/setup-micromamba@v2 # ./dev gets the compilers, CMake and Node.js with it.
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - if: matrix.part == 'fuzz' # A cache entry cannot change, so each run restores the newest one and saves another.
        uses: actions/cache/restore@v4
        with:
          path: ~/.cache/rap/fuzz
          key: fuzz-corpus-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: fuzz-corpus-
      - run: ./dev soak ${{ matrix.part }}
      - if: matrix.part == 'fuzz' && !cancelled()
        uses: actions/cache/save@v4
        with:
          path: ~/.cache/rap/fuzz
          key: fuzz-corpus-${{ github.run_id }}-${{ github.run_attempt }}
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: logs-${{ matrix.part }}
          path: build-logs
          retention-days: 14
