#!/usr/bin/env bash
# Installs programs from conda-forge, for packaging/toolchain and the cross compilers.

# conda_install PREFIX PACKAGE...
conda_install() { micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$@" >&2; }

# conda_install_gcc PREFIX PACKAGE: as it comes, conda-forge's GCC puts its own folder into the rpath of every program.
conda_install_gcc() { conda_install "$@" && sed -i 's/%{!static:-rpath [^}]*}//' "$1"/lib/gcc/*/*/specs; }
