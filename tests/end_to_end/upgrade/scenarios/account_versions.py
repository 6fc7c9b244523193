"""An upgraded node checks `If-Match` against the changes of every member, whatever its release."""

from tests.end_to_end.upgrade.cluster import UpgradeCluster

IS_RESTORED = False
NAME = "versioned"


def prepare(cluster: UpgradeCluster) -> None:
    cluster.notes["token"] = cluster.account("versioner", "allow accounts")
    cluster.account(NAME, "allow read")


def check(cluster: UpgradeCluster) -> None:
    token, path = cluster.notes["token"], f"/v1/accounts/{NAME}"
    new, *_, other = sorted(cluster.nodes, key=cluster.is_old)

    def save(version: str) -> int:
        body, headers = {"rules": ["allow read"]}, {"If-Match": f'"{version}"'}
        return cluster.http(new, "PUT", path, body, token=token, headers=headers)[0]

    def read_version() -> str:
        accounts = cluster.http(new, "GET", "/v1/accounts", token=token)[1]["accounts"]
        return next(each["version"] for each in accounts if each["name"] == NAME)

    outdated = read_version()
    assert cluster.http(other, "PUT", path, {"rules": ["allow resolver"]}, token=token)[0] == 200
    assert save(outdated) == 412
    assert save(read_version()) == 200
    assert read_version() == outdated


check_mixed = check
