"""The `kerberos` section: dynamic updates that are signed with GSS-TSIG (RFC 3645)."""

from dataclasses import dataclass

from dns_node.config.typed_values import file_path, for_node, optional, setting


@dataclass(frozen=True, slots=True)
class KerberosSection:
    """`kerberos`: dynamic updates with Kerberos."""

    keytab: str | None = setting(optional(file_path("a file", is_per_node=True)), None)
    """The keytab of the service `DNS/NAME@REALM`. It is read again when it changes. Without a
    keytab, updates with Kerberos are refused."""

    def keytab_of(self, node_id: str) -> str:
        """Return the path of the keytab of the node *node_id*, or '' if there is none."""
        return for_node(self.keytab or "", node_id)
