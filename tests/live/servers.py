"""PostgreSQL servers of other versions than this Debian's, for the live tests: fetched as packages, unpacked beside.

Packages stay in a cache, so that each is fetched once; what is unpacked is the caller's to remove. Two sources:

Debian's own packages of other releases are whole: they have pg_rewind, pg_basebackup and pg_controldata. They come from
the archive that this machine's apt is set up with, checked by its keys, and run with the libraries that they were built
with, also unpacked beside.

conda-forge has the other versions, as whole; micromamba, which Debian does not have, fetches and unpacks them.
"""
import fcntl
import os
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

INSTALLED = Path("/usr/lib/postgresql/15/bin")
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
CONDA = "conda-forge"
LIBRARIES = "usr/lib/x86_64-linux-gnu"
FETCH_SECONDS = 600


class Unavailable(Exception):
    """A server that cannot be had, and why."""


@dataclass
class Debian:
    """A release that has this version, and the libraries of it that this Debian lacks or has too old."""
    release: str
    libraries: tuple

    def packages(self, version):
        return (f"postgresql-{version}", f"postgresql-client-{version}", *self.libraries)


# The newer ones bring their C library; forky is the release in the making, the only one that has 18.
_NEWER = ("libc6", "libgcc-s1", "libstdc++6", "libpq5", "libssl3t64", "libldap2")
SOURCES = {
    12: CONDA,
    13: Debian("bullseye", ("libicu67", "libssl1.1", "libldap-2.4-2")),
    14: CONDA,
    15: None,
    16: CONDA,
    17: Debian("trixie", (*_NEWER, "libicu76", "libxml2", "pgbackrest", "libssh2-1t64")),
    18: Debian("forky", (*_NEWER, "libicu78", "libxml2-16", "liburing2", "libnuma1")),
    # A new version begins in experimental, which adds to sid.
    19: Debian("sid+experimental", ("libpq5/experimental", *(name for name in _NEWER if name != "libpq5"), "libicu78",
                                    "libxml2-16", "liburing2", "libnuma1")),
}


def _run(*command, from_where=".ci/packages versions installs it", **how):
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=FETCH_SECONDS, **how)
    except FileNotFoundError:
        raise Unavailable(f"there is no program {words[0]}: {from_where}") from None
    except subprocess.TimeoutExpired:
        raise Unavailable(f"{' '.join(words)}: no end after {FETCH_SECONDS} s") from None
    if done.returncode != 0:
        told = "\n".join(f"  {line}" for line in done.stdout.strip().splitlines()[-12:])
        raise Unavailable(f"{' '.join(words)}: exit code {done.returncode}\n{told}")
    return done.stdout


# ---------------------------------------------------------------- fetching

def this_debian():
    """Its name, and the address of its archive for this machine."""
    name = next(line.partition("=")[2].strip('"') for line in Path("/etc/os-release").read_text().splitlines()
                if line.startswith("VERSION_CODENAME="))
    lines = _run("apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE) $(COMPONENT)", "Created-By: Packages")
    for line in lines.splitlines():
        address, of, component = line.split()
        if (of, component) == (name, "main"):
            return name, address
    raise Unavailable(f'apt has no packages of "{name}" main: run apt-get update first')


def _fetch(kind, release, command, names, place):
    """Nothing of this machine's apt is touched: lists, cache and state are all in a place of their own."""
    with tempfile.TemporaryDirectory(prefix="pgcm-apt-") as folder:
        own = Path(folder)
        this, archive = this_debian()
        (own / "sources.list").write_text("".join(f"{kind} [signed-by={KEYRING}] {archive} {suite} main\n"
                                                  for suite in (release or this).split("+")))
        (own / "status").touch()
        for name in ("lists/partial", "cache/archives/partial"):
            (own / name).mkdir(parents=True)
        settings = {"Dir::Etc::sourcelist": own / "sources.list", "Dir::Etc::sourceparts": "/dev/null",
                    "Dir::State::lists": own / "lists", "Dir::Cache": own / "cache", "Dir::State::status": own / "status",
                    "APT::Sandbox::User": "root", "Acquire::Languages": "none", "Acquire::Retries": "3"}
        words = [word for key, value in settings.items() for word in ("-o", f"{key}={value}")]
        # Without this a list that cannot be fetched is a warning.
        _run("apt-get", "-q", *words, "-o", "APT::Update::Error-Mode=any", "update")
        _run("apt-get", "-q", *words, *command, *names, cwd=place)


def fetch_sources(names, place):
    """The sources of these packages of this Debian, as archives."""
    _fetch("deb-src", None, ("source", "--download-only"), names, place)


def debian_packages(release, names, cache, label):
    """The folder with these packages of a release, fetched where they are not there yet. Two tests may want them at once."""
    Path(cache).mkdir(parents=True, exist_ok=True)
    with open(Path(cache) / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        place = Path(cache) / f"debian-{release}-{label}"
        listed = place / "complete"
        if listed.exists() and listed.read_text().split() == list(names):
            return place
        shutil.rmtree(place, ignore_errors=True)
        place.mkdir()
        _fetch("deb", release, ("download",), names, place)
        listed.write_text("\n".join(names) + "\n")  # last: what was broken off is fetched again
        return place


# ---------------------------------------------------------------- unpacking

def _is_elf(path):
    with open(path, "rb") as file:
        return file.read(4) == b"\x7fELF"


def _extracted(fetched):
    """The files of all packages in a folder. They stay in the cache, because decompressing takes seconds."""
    files, partial = fetched / "files", fetched / "partial"
    with open(fetched.parent / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not files.exists():
            for package in sorted(fetched.glob("*.deb")):
                _run("dpkg-deb", "-x", package, partial)
            partial.rename(files)
    return files


def _unpack_debian(fetched, root, bin_dir):
    _run("cp", "--archive", "--no-target-directory", _extracted(fetched), root)
    (bin_dir.parent / "lib/llvmjit.so").unlink(missing_ok=True)  # its LLVM is not here, and queries do without
    if (root / "usr/bin/pgbackrest").exists():  # this Debian's ends at PostgreSQL 15
        (root / "usr/bin/pgbackrest").rename(bin_dir / "pgbackrest")
    # RPATH rather than RUNPATH: libraries look there, too, and modules of the server.
    words = ["--force-rpath", "--set-rpath", f"{root / LIBRARIES}:{root / 'lib/x86_64-linux-gnu'}"]
    interpreter = root / LIBRARIES / "ld-linux-x86-64.so.2"
    if interpreter.exists():
        words += ["--set-interpreter", interpreter]
    for program in bin_dir.iterdir():
        if not program.is_symlink() and _is_elf(program):
            _run("patchelf", *words, program)


def _install_conda(packages, cache, root):
    own = str(Path(cache) / CONDA)  # otherwise it writes to the user's home where it installed

    def create(*options):
        _run("micromamba", "create", "--yes", "--prefix", root, "--override-channels", "--channel", CONDA,
             *options, *packages, env={**os.environ, "MAMBA_ROOT_PREFIX": own, "HOME": own},
             from_where="Debian has none, and this version is in no release of Debian")
    try:
        create("--offline")  # under tests/run the cache is full, and there is no network
    except Unavailable:
        shutil.rmtree(root, ignore_errors=True)
        create()


def conda_program(name, cache):
    """The path of a program of conda-forge, which stays in the cache."""
    root = Path(cache) / name
    root.parent.mkdir(parents=True, exist_ok=True)
    with open(root.parent / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (root / "bin" / name).exists():
            _install_conda((name,), cache, root)
    return root / "bin" / name


def pgbackrest_packages(release, cache):
    names = (*_NEWER, "pgbackrest", "libssh2-1t64", "libxml2" if release == "trixie" else "libxml2-16")
    return debian_packages(release, names, cache, "pgbackrest")


def unpack_pgbackrest(release, cache, place):
    """A folder below `place` that has only the pgbackrest of that release of Debian."""
    root = Path(place) / release
    (root / "programs").mkdir(parents=True)
    _unpack_debian(pgbackrest_packages(release, cache), root, root / "programs")
    return root / "programs"


def unpack(version, cache, place):
    """The bin_dir of a server of this version, unpacked below `place`: a folder that its user may enter.

    Only conda-forge has a particular minor release, such as "17.5".
    """
    source = CONDA if "." in str(version) else SOURCES[version]
    if source is None:
        if not (INSTALLED / "postgres").exists():
            raise Unavailable(f"there is no {INSTALLED}/postgres: .ci/packages server installs it")
        return INSTALLED
    root = Path(place) / str(version)
    if source == CONDA:
        if not root.exists():
            _install_conda((f"postgresql={version}", "tzdata"), cache, root)
        return root / "bin"
    bin_dir = root / f"usr/lib/postgresql/{version}/bin"
    if not root.exists():
        root.mkdir()
        _unpack_debian(debian_packages(source.release, source.packages(version), cache, version), root, bin_dir)
    return bin_dir
