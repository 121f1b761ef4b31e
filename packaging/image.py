#!/usr/bin/env python3
"""Writes the container image, rap-VERSION-image.tar: `packaging/image.py DIRECTORY amd64|arm64...`.

DIRECTORY holds the bundles that packaging/portable/build has made. The result is an OCI archive with one image for each
architecture, and with the manifest.json that Docker needs. Its bytes depend only on the bundles, the C library, the CA
certificates and the time zone data."""

import datetime
import gzip
import hashlib
import io
import json
import re
import sys
import tarfile
from pathlib import Path
from typing import Any, NamedTuple

sys.dont_write_bytecode = True

from components import HOST, SOURCE, Component, MissingNotice, debian_components, read, root_of  # noqa: E402

Json = dict[str, Any]
MEDIA_TYPE = "application/vnd.oci.image."
USER_ID = 65532
VOLUME = "/var/lib/rap"
TRIPLET_AND_LOADER = {"amd64": ("x86_64-linux-gnu", "usr/lib64/ld-linux-x86-64.so.2"),
                      "arm64": ("aarch64-linux-gnu", "usr/lib/ld-linux-aarch64.so.1")}
# All that a bundle may need, so that a rollout can bring a later release to the container.
C_LIBRARIES = ["libc.so.6", "libm.so.6", "libresolv.so.2", "libdl.so.2", "libpthread.so.0", "librt.so.1"]
# The other programs of the bundle need root or systemd.
FROM_BUNDLE = re.compile(r"bin/rap|lib/rap/lib/.+|share/doc/rap/(copyright|common-licenses/.+)")
# The file in /etc/ssl would also contain the private CAs of the build machine.
PUBLIC_CAS = Path("/usr/share/ca-certificates/mozilla")
ZONE_LINKS = Path("/usr/share/zoneinfo/tzdata.zi")


class Entry(NamedTuple):
    data: bytes = b""
    mode: int = 0o644
    kind: bytes = tarfile.REGTYPE
    link: str = ""
    owner: int = 0


DIRECTORY = Entry(mode=0o755, kind=tarfile.DIRTYPE)


def tar(entries: dict[str, Entry], time: int) -> bytes:
    """Adds the missing parent directories."""
    parents = {str(parent): DIRECTORY for name in entries for parent in Path(name).parents[:-1]}
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for name, entry in sorted((parents | entries).items()):
            info = tarfile.TarInfo(name)
            info.size, info.mode, info.type, info.linkname = len(entry.data), entry.mode, entry.kind, entry.link
            info.uid, info.mtime = entry.owner, time
            archive.addfile(info, io.BytesIO(entry.data))
    return out.getvalue()


def read_bundle(path: Path) -> tuple[dict[str, Entry], int]:
    """Returns the bundle's files for the image, and the bundle's time."""
    entries, time = {}, 0
    with tarfile.open(path) as bundle:
        for member in bundle:
            name, time = member.name.partition("/")[2], int(member.mtime)
            if FROM_BUNDLE.fullmatch(name) and (content := bundle.extractfile(member)) is not None:
                entries[f"usr/{name}"] = Entry(content.read(), member.mode)
    return entries, time


def system_root(arch: str) -> Path:
    """Returns the root directory whose libraries packaging/portable/build uses."""
    return root_of(SOURCE / f"build-package-{arch}")


def library_folder(arch: str) -> str:
    return f"usr/lib/{TRIPLET_AND_LOADER[arch][0]}"


def system_components(arch: str) -> list[Component]:
    """Returns the components that the image adds to the bundle."""
    root = system_root(arch)
    return (debian_components([root / library_folder(arch) / C_LIBRARIES[0]], "shared library", root) +
            debian_components(sorted(PUBLIC_CAS.glob("*.crt"))[:1] + [ZONE_LINKS], "data"))


def zone_files() -> dict[str, Entry]:
    """An authority resolves the time zones of schedules from these."""
    top = ZONE_LINKS.parent
    zones = [path for region in top.glob("[A-Z]*") for path in region.rglob("*") if path.is_file()]
    return {str(path.relative_to("/")): Entry(path.read_bytes()) for path in [ZONE_LINKS, *zones]}


def system_files(arch: str, version: str) -> dict[str, Entry]:
    folder, loader = library_folder(arch), TRIPLET_AND_LOADER[arch][1]
    source = system_root(arch) / folder
    certificates = sorted(PUBLIC_CAS.glob("*.crt"))
    if not certificates:
        raise MissingNotice(f"{PUBLIC_CAS} is empty; install the package ca-certificates")
    if not ZONE_LINKS.exists():
        raise MissingNotice(f"{ZONE_LINKS} is missing; install the package tzdata")
    texts = {
        "etc/ssl/certs/ca-certificates.crt": "".join(read(path).rstrip() + "\n" for path in certificates),
        "etc/passwd": f"root:x:0:0::/:/sbin/nologin\nrap:x:{USER_ID}:{USER_ID}::{VOLUME}:/sbin/nologin\n",
        "etc/group": f"root:x:0:\nrap:x:{USER_ID}:\n",
        "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
        "etc/os-release": f'ID=rap\nNAME="RAP container image"\nPRETTY_NAME="RAP container image {version}"\n'}
    for component in system_components(arch):
        texts[f"usr/share/doc/{component.name}/copyright"] = (
            f"{component.name} {component.version} ({component.origin})\n\n{component.notice}")
        for licence in re.findall(r"usr/share/common-licenses/[\w.-]*\w", component.notice):
            texts[licence] = read(HOST / licence)
    entries = {name: Entry(text.encode()) for name, text in texts.items()} | zone_files()
    entries |= {f"{folder}/{name}": Entry((source / name).read_bytes()) for name in C_LIBRARIES}
    entries[loader] = Entry((source / Path(loader).name).read_bytes(), 0o755)
    for name in {"bin", "lib", Path(loader).parent.name}:
        entries[name] = Entry(mode=0o777, kind=tarfile.SYMTYPE, link=f"usr/{name}")
    entries["tmp"] = DIRECTORY._replace(mode=0o1777)
    # Container engines put an arbitrary user id into group 0.
    entries[VOLUME[1:]] = DIRECTORY._replace(mode=0o770, owner=USER_ID)
    return entries


class Layout:
    """The files of an OCI image layout."""

    def __init__(self) -> None:
        self.files = {"oci-layout": Entry(b'{"imageLayoutVersion":"1.0.0"}')}

    def add(self, kind: str, data: bytes) -> Json:
        """Stores a blob and returns its descriptor."""
        digest = hashlib.sha256(data).hexdigest()
        self.files[f"blobs/sha256/{digest}"] = Entry(data)
        return {"mediaType": MEDIA_TYPE + kind, "digest": f"sha256:{digest}", "size": len(data)}


def document(kind: str, **fields: Any) -> bytes:
    return json.dumps({"schemaVersion": 2, "mediaType": MEDIA_TYPE + kind, **fields}).encode()


def add_image(layout: Layout, layer: bytes, arch: str, version: str, time: int) -> Json:
    """Returns the descriptor of the image's manifest."""
    target = {"architecture": arch, "os": "linux"}
    created = datetime.datetime.fromtimestamp(time, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    config = {
        **target, "created": created, "history": [{"created": created, "created_by": "packaging/image.py"}],
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]},
        "config": {"User": f"{USER_ID}:{USER_ID}", "Env": ["PATH=/usr/local/bin:/usr/bin"], "WorkingDir": "/",
                   "Entrypoint": ["/usr/bin/rap"], "Cmd": ["agent", "run"], "StopSignal": "SIGTERM",
                   "Volumes": {VOLUME: {}}, "ExposedPorts": {"7400/udp": {}},
                   "Labels": {"org.opencontainers.image.title": "RAP", "org.opencontainers.image.version": version}}}
    manifest = document("manifest.v1+json", config=layout.add("config.v1+json", json.dumps(config).encode()),
                        layers=[layout.add("layer.v1.tar+gzip", gzip.compress(layer, compresslevel=6, mtime=0))])
    return layout.add("manifest.v1+json", manifest) | {"platform": target}


def tag(version: str) -> str:
    return re.sub(r"[^\w.-]", "-", version)


def blob_path(descriptor: Json) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def docker_manifest(layout: Layout, manifests: list[Json], name: str) -> bytes:
    """Docker's classic image store reads only this list, in which each architecture needs a tag of its own."""
    images = []
    for descriptor in manifests:
        manifest = json.loads(layout.files[blob_path(descriptor)].data)
        suffix = f"-{descriptor['platform']['architecture']}" if len(manifests) > 1 else ""
        images.append({"Config": blob_path(manifest["config"]), "RepoTags": [name + suffix],
                       "Layers": [blob_path(layer) for layer in manifest["layers"]]})
    return json.dumps(images).encode()


def image_archive(layers: dict[str, bytes], version: str, time: int) -> bytes:
    """layers has the file system of each architecture."""
    layout, name = Layout(), f"localhost/rap:{tag(version)}"
    manifests = [add_image(layout, layer, arch, version, time) for arch, layer in sorted(layers.items())]
    index = layout.add("index.v1+json", document("index.v1+json", manifests=manifests))
    index["annotations"] = {"org.opencontainers.image.ref.name": name, "io.containerd.image.name": name}
    layout.files["index.json"] = Entry(document("index.v1+json", manifests=[index]))
    layout.files["manifest.json"] = Entry(docker_manifest(layout, manifests, name))
    return tar(layout.files, time)


def write(directory: Path, architectures: list[str]) -> Path:
    layers, versions, times = {}, set(), []
    for arch in sorted(set(architectures)):
        [bundle] = directory.glob(f"rap-*-linux-{arch}.tar.gz")
        version = bundle.name.removeprefix("rap-").removesuffix(f"-linux-{arch}.tar.gz")
        files, time = read_bundle(bundle)
        layers[arch] = tar(files | system_files(arch, version), time)
        versions.add(version)
        times.append(time)
    if len(versions) != 1:
        raise ValueError(f"the bundles have different versions: {', '.join(sorted(versions))}")
    for old in directory.glob("rap-*-image.tar"):
        old.unlink()
    path = directory / f"rap-{version}-image.tar"
    path.write_bytes(image_archive(layers, version, max(times)))
    return path


if __name__ == "__main__":
    if len(sys.argv) < 3 or not set(sys.argv[2:]) <= set(TRIPLET_AND_LOADER):
        sys.exit(__doc__)
    try:
        print(write(Path(sys.argv[1]), sys.argv[2:]))
    except (MissingNotice, OSError, ValueError) as e:
        sys.exit(f"packaging/image.py: {e}")
