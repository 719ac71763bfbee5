"""Builds images without a registry or a daemon, and gives them to containerd."""

import os
import pathlib
import shutil

from .api_server import run

REPOSITORY = "localhost/tandem"
PAUSE = "localhost/pause:1"
CTR = ("ctr", "--namespace=k8s.io")


def configure_buildah(folder: pathlib.Path) -> None:
    """It then needs no feature of the file system, and leaves no lock in /etc/cni."""
    (folder / "containers.conf").write_text(f'[network]\nnetwork_config_dir = "{folder}/buildah-networks"\n')
    os.environ.update(STORAGE_DRIVER="vfs", CONTAINERS_CONF=str(folder / "containers.conf"))


def transfer(folder: pathlib.Path, image: str) -> None:
    archive = folder / "image.tar"
    run("buildah", "push", "--disable-compression", image, f"docker-archive:{archive}:{image}")
    run(*CTR, "images", "import", archive)
    archive.unlink()


def import_pause(folder: pathlib.Path) -> None:
    """Makes the image of the process that holds the namespaces of a pod."""
    context = folder / "pause"
    context.mkdir()
    shutil.copy(str(shutil.which("catatonit")), context / "pause")
    (context / "Dockerfile").write_text('FROM scratch\nCOPY pause /\nENTRYPOINT ["/pause", "-P"]\n')
    run("buildah", "build", "--tag", PAUSE, context)
    transfer(folder, PAUSE)


def import_tandem(folder: pathlib.Path, binary: str, tag: str) -> None:
    """Makes the image with the script of the releases, whose `docker build` Buildah understands too."""
    programs, image = folder / "programs", f"{REPOSITORY}:{tag}"
    if not programs.exists():
        programs.mkdir()
        (programs / "docker").symlink_to(str(shutil.which("buildah")))
    # When the check is interrupted, the script is killed and cannot remove its temporary copy of the program.
    variables = (f"PATH={programs}:{os.environ['PATH']}", f"STATIC_TANDEM={binary}", f"TMPDIR={folder}")
    run("env", *variables, "scripts/release/image.sh", image)
    transfer(folder, image)
