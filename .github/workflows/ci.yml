name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # ./dev needs Debian. The tests create namespaces, cgroups and mounts, so the container is privileged.
      # --init reaps detached processes. The volume holds the tests' overlay mounts, which cannot write to another overlay.
      image: debian:12
      options: --privileged --init --volume /tmp --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      # Without git, the checkout has no history. Older sanitizers crash with Ubuntu's 32 bits of address randomization.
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
          fetch-depth: 0 # The upgrade tests build earlier releases.
          persist-credentials: false
      - run: .ci/run
