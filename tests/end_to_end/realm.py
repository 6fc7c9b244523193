"""A Kerberos realm with a real KDC of MIT, whose files are all in one folder."""

import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.end_to_end.waiting import eventually

REALM = "AD.EXAMPLE"
PROGRAMS = "gssapi", "kadmin.local", "kdb5_util", "kinit", "krb5kdc"

CLIENT_CONFIGURATION = """\
[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
[realms]
{realm} = {{
    kdc = 127.0.0.1:{port}
    database_name = {folder}/principals
    key_stash_file = {folder}/stash
    kdc_listen = 127.0.0.1:{port}
    kdc_tcp_listen = 127.0.0.1:{port}
}}
"""


class Realm:
    """The realm `REALM`, with its KDC at *port*. *prefix* stands before the commands that use the
    network, to enter a namespace."""

    def __init__(self, folder: Path, port: int, prefix: Sequence[str] = ()):
        self.folder, self._prefix = folder, prefix
        self.configuration = folder / "krb5.conf"
        self.configuration.write_text(
            CLIENT_CONFIGURATION.format(realm=REALM, port=port, folder=folder)
        )
        self.variables = dict.fromkeys(("KRB5_CONFIG", "KRB5_KDC_PROFILE"), str(self.configuration))
        self._run("kdb5_util", "create", "-s", "-P", "only for tests")
        self._kdc = subprocess.Popen([*prefix, "krb5kdc", "-n"], env=os.environ | self.variables)

    def _run(self, *words: str) -> bool:
        subprocess.run(words, env=os.environ | self.variables, check=True, capture_output=True)
        return True

    def keytab(self, file_name: str, *principals: str) -> Path:
        """Give *principals* new keys, and add those to the keytab *file_name*; return its path."""
        path = self.folder / file_name
        for each in principals:
            self._run("kadmin.local", "-q", f"addprinc -randkey {each}")
            self._run("kadmin.local", "-q", f"ktadd -k {path} {each}")
        return path

    def log_in(self, principal: str) -> str:
        """Create *principal* and get a ticket for it; return the name of its credential cache."""
        keytab = self.keytab(f"{principal.replace('/', '_')}.keytab", principal)
        cache = f"FILE:{keytab}.cache"
        words = *self._prefix, "kinit", "-k", "-t", str(keytab), "-c", cache, principal
        eventually(lambda: self._run(*words), 30, "the KDC", 0.1, (subprocess.CalledProcessError,))
        return cache

    def __enter__(self) -> Realm:
        return self

    def __exit__(self, *_: object) -> None:
        self._kdc.kill()
        self._kdc.wait()
