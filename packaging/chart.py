#!/usr/bin/env python3
"""Packs the Helm chart as rap-VERSION-chart.tgz: `packaging/chart.py DIRECTORY VERSION`.

The bytes of the archive depend only on packaging/helm/rap, the version and SOURCE_DATE_EPOCH."""

import gzip
import os
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import image  # noqa: E402

CHART = Path(__file__).resolve().parent / "helm/rap"


def semantic_version(version: str) -> str:
    """A snapshot becomes a pre-release. Its time and commit form one identifier, because a number must not start with 0."""
    release, _, snapshot = version.partition("~")
    return f"{release}-{re.sub(r'[^0-9A-Za-z]', '-', snapshot)}" if snapshot else release


def write(directory: Path, version: str) -> Path:
    files = {str(path.relative_to(CHART.parent)): path.read_bytes() for path in CHART.rglob("*") if path.is_file()}
    versions = f'version: {semantic_version(version)}\nappVersion: "{image.tag(version)}"\n'
    files["rap/Chart.yaml"], count = re.subn(rb"(?m)^#.*\nversion: .*\n", versions.encode(), files["rap/Chart.yaml"])
    if count != 1:
        raise ValueError("Chart.yaml has no version to replace")
    archive = image.tar({name: image.Entry(data) for name, data in files.items()}, int(os.environ.get("SOURCE_DATE_EPOCH", "0")))
    for old in directory.glob("rap-*-chart.tgz"):
        old.unlink()
    path = directory / f"rap-{version}-chart.tgz"
    path.write_bytes(gzip.compress(archive, mtime=0))
    return path


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        print(write(Path(sys.argv[1]), sys.argv[2]))
    except (OSError, ValueError) as e:
        sys.exit(f"packaging/chart.py: {e}")
