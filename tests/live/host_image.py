"""The Debian root file system that all test hosts share, and the package of pgcm that they install. Needs root.

The hosts run Debian 12. With PGCM_TEST_DEBIAN=13 they run Debian 13, and the package of `packaging/build deb13`.
"""
import fcntl
import functools
import hashlib
import os
import re
import tempfile
from dataclasses import dataclass
from pathlib import Path

from processes import run
from servers import this_debian

SOURCE = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("PGCM_BUILD", SOURCE / "build/release"))


@dataclass(frozen=True)
class Release:
    codename: str
    postgres: str
    yaml_cpp: str
    cache: Path


DEBIAN_12 = Release("bookworm", "15", "0.7", SOURCE / "build/hosts")
DEBIAN_13 = Release("trixie", "17", "0.8", SOURCE / "build/debian13/hosts")
RELEASE = {"12": DEBIAN_12, "13": DEBIAN_13}[os.environ.get("PGCM_TEST_DEBIAN", "12")]
CACHE = RELEASE.cache
PREPARED_PACKAGE = BUILD / "for-tests.deb"  # tests/run packs it before each run

# Whatever these commands mount or start ends with them.
ISOLATED = ("unshare", "--mount", "--pid", "--fork", "--kill-child")

SERVER_PACKAGE = f"postgresql-{RELEASE.postgres}"
INSTALL = rf"""
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
apt-get update
apt-get install -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io \
    systemd-sysv dbus libpam-systemd sudo ifupdown iproute2 procps {SERVER_PACKAGE} curl cmake pgbackrest barman rsync \
    pgbouncer haproxy patroni python3-etcd etcd-server etcd-client libyaml-cpp{RELEASE.yaml_cpp} cron jq
systemctl disable pgbouncer haproxy patroni etcd
pg_dropcluster {RELEASE.postgres} main
apt-get clean
rm -rf /usr/sbin/policy-rc.d /var/lib/dbus/machine-id /var/lib/apt/lists/*
systemctl mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer
: >/etc/resolv.conf
"""


def image():
    """Created on first use, and again when INSTALL changes."""
    CACHE.mkdir(parents=True, exist_ok=True)
    root, stamp = CACHE / "image", CACHE / "complete"
    version = hashlib.sha256(INSTALL.encode()).hexdigest()
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != version:
            stamp.unlink(missing_ok=True)
            _create(root)
            stamp.write_text(version)
    return root


def _create(root):
    environment = {"DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C.UTF-8"}
    proxy = run("apt-config", "dump", "--format", "%v", "Acquire::http::Proxy").expect(0).out
    if proxy:
        environment["http_proxy"] = proxy
    _, mirror = this_debian()
    run("rm", "-rf", "--one-file-system", root).expect(0)
    run(*ISOLATED, "--mount-proc", "debootstrap", "--variant=minbase", RELEASE.codename, root, mirror,
        seconds=600, environment=environment).expect(0)
    run("cp", "/etc/hosts", root / "etc/hosts").expect(0)  # it may name the mirror
    run(*ISOLATED, f"--mount-proc={root}/proc", "chroot", root, "sh", "-ec", INSTALL,
        seconds=600, environment=environment).expect(0)


def extra_package(name):
    """The .deb files of a Debian package and of its dependencies that the image lacks. Downloaded once."""
    root = image()
    folder = CACHE / "extra" / name
    stamp, version = folder / "complete", str((CACHE / "complete").stat().st_mtime_ns)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != version:
            run("rm", "-rf", folder).expect(0)
            (folder / "partial").mkdir(parents=True)
            settings = (f"Dir::State::status={root}/var/lib/dpkg/status", f"Dir::Cache::archives={folder}",
                        "Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=", "APT::Sandbox::User=root")
            run("apt-get", "install", "--yes", "--download-only", "--no-install-recommends",
                *(f"--option={setting}" for setting in settings), name, seconds=300).expect(0)
            stamp.write_text(version)
    return sorted(folder.glob("*.deb"))


@functools.cache
def package(version=None):
    """The contents of a .deb file of the current build, with another version number if one is given."""
    with tempfile.TemporaryDirectory(prefix="pgcm-package-") as folder:
        if version:
            return _with_version(package(), version, Path(folder))
        if RELEASE is DEBIAN_13:
            folder = SOURCE / "build/packages/debian13"
        elif "PGCM_TEST_PREPARED" in os.environ:
            return PREPARED_PACKAGE.read_bytes()
        else:
            run("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", folder, seconds=180).expect(0)
        file, = Path(folder).glob("pgcm_*.deb")
        return file.read_bytes()


def _with_version(contents, version, folder):
    file, tree = folder / "pgcm.deb", folder / "tree"
    file.write_bytes(contents)
    run("dpkg-deb", "--raw-extract", file, tree).expect(0)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
    run("dpkg-deb", "--build", "-Znone", tree, file).expect(0)
    return file.read_bytes()


if __name__ == "__main__":
    print(image())
