# SPDX-License-Identifier: Apache-2.0
"""holdfast.yaml: where the arbiters are, and how this host proves who it is."""

import os
import re
import ssl
import sys
import tempfile
from pathlib import Path
from typing import IO, Any

import yaml

from ._errors import ConfigError

_PEM_BLOCK = re.compile(r"-----BEGIN ([A-Z ]+)-----.*?-----END \1-----", re.DOTALL)


def config_path(given: str | os.PathLike[str] | None) -> Path:
    return Path(given or os.environ.get("HOLDFAST_CONFIG") or "/etc/holdfast/holdfast.yaml")


def read_settings(path: Path) -> dict[str, Any]:
    """Reads holdfast.yaml. A missing file is treated like an empty file."""
    try:
        settings = yaml.safe_load(path.read_text()) or {}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, yaml.YAMLError) as error:
        raise ConfigError(f"cannot read {path}: {error}") from error
    if not isinstance(settings, dict):
        raise ConfigError(f'{path} must have lines such as "store: https://HOST:PORT"')
    return settings


def configured_store(path: Path) -> str:
    """Returns the setting `store`. A list is joined with commas."""
    store = read_settings(path).get("store", "")
    return ",".join(map(str, store)) if isinstance(store, list) else str(store)


def parse_store(store: str, path: Path) -> list[str]:
    """Returns the addresses of the arbiters: either a single "unix:PATH", or https URLs."""
    if store.startswith("unix:"):
        if "," in store:
            raise ConfigError(
                f'store "{store}": only https addresses can form a list; '
                "name one socket, without a comma"
            )
        return [store]
    urls = [address.strip().removesuffix("/") for address in store.split(",")]
    if not all(url.startswith("https://") for url in urls):
        raise ConfigError(
            "this client needs an arbiter: name one as unix:PATH or https://HOST:PORT, "
            f"in HOLDFAST_STORE or {path}"
        )
    return urls


def has_random_order(path: Path) -> bool:
    """Tells whether a client begins at a random address, and not at the first one (L1)."""
    order = str(read_settings(path).get("store_order", "random"))
    if order not in ("random", "listed"):
        raise ConfigError(f"{path}: store_order must be one of: random, listed")
    return order == "random"


def _read_pem(setting: str) -> str:
    """Returns the PEM text of a setting, which is that text or the path of a file with it."""
    return setting if not setting or "-----BEGIN" in setting else Path(setting).read_text()


def _read_credentials(settings: dict[str, Any], path: Path) -> tuple[str, str]:
    """Returns two PEM texts: the certificates of the CAs, and the host's certificate and key."""
    if "credentials" not in settings:
        ca, certificate, key = (
            _read_pem(str(settings.get(name, ""))) for name in ("ca", "certificate", "key")
        )
        return ca, certificate and f"{certificate}\n{key}"
    file = path.parent / str(settings["credentials"])
    blocks = [match[0] for match in _PEM_BLOCK.finditer(file.read_text())]
    if len(blocks) < 3:
        raise ValueError(f"{file} must have a certificate, its CA and its key")
    return "\n".join(blocks[1:-1]), f"{blocks[0]}\n{blocks[-1]}"


def _require_spiffe_id(context: ssl.SSLContext, ids: list[str]) -> None:
    """Makes connections check the server's SPIFFE ID instead of its host name.

    The check is part of the handshake, so nothing is sent to a wrong server.
    """

    class Connection(ssl.SSLObject):
        def do_handshake(self) -> None:
            super().do_handshake()
            certificate: Any = self.getpeercert()
            uris = [name for kind, name in certificate.get("subjectAltName", ()) if kind == "URI"]
            if len(uris) != 1 or uris[0] not in ids:
                raise ssl.SSLError("the server does not have the SPIFFE ID in arbiter_id")

    context.check_hostname = False
    context.sslobject_class = Connection


def _file_in_memory() -> IO[str]:
    """Returns a file without a name. conda's Python lacks memfd_create even on Linux."""
    if hasattr(os, "memfd_create"):
        return open(os.memfd_create("holdfast"), "w")
    return tempfile.TemporaryFile("w", dir="/dev/shm")


def _load_certificate(context: ssl.SSLContext, pem: str) -> None:
    if sys.platform == "linux":
        # The ssl module loads keys only from files. This one keeps the key off the disk.
        with _file_in_memory() as file:
            print(pem, file=file, flush=True)
            context.load_cert_chain(f"/proc/self/fd/{file.fileno()}")
    else:
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder, "own.pem")
            path.write_text(f"{pem}\n")
            context.load_cert_chain(path)


def tls_context(settings: dict[str, Any], path: Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        ca, own = _read_credentials(settings, path)
        if ca:
            context.load_verify_locations(cadata=ca)
        else:
            context.load_default_certs()
        if "arbiter_id" in settings:
            if not ca:
                raise ValueError("arbiter_id needs the setting ca")
            _require_spiffe_id(context, str(settings["arbiter_id"]).split(","))
        if own:
            _load_certificate(context, own)
    except (OSError, ValueError) as error:
        raise ConfigError(f"cannot use the credentials of {path}: {error}") from error
    return context
