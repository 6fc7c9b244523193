"""Terraform keeps records, with the lines of the manual."""

import pytest

from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader

pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, "dig", "terraform")]

BEGIN = """
unset TF_CLI_CONFIG_FILE
export CHECKPOINT_DISABLE=1 TF_CLI_ARGS=-no-color
folder=~/.terraform.d/plugins/registry.terraform.io/hashicorp/dns/3.0.0
folder+=/$(terraform version | sed -n 's/^on //p')
mkdir -p $folder
ln -s $(command -v terraform-provider-dns) $folder
"""
"""Terraform asks no registry for a provider that is in this folder."""
MORE = """
resource "dns_txt_record_set" "apex" {
  zone = "example.com."
  txt  = ["v=spf1 -all", "a; b"]
}
resource "dns_mx_record_set" "apex" {
  zone = "example.com."
  mx {
    preference = 10
    exchange   = "www.example.com."
  }
}
resource "dns_cname_record" "store" {
  zone  = "example.com."
  name  = "store"
  cname = "shop.example.com."
}
"""


def test_terraform_adds_changes_and_removes_records_and_finds_them_as_it_left_them() -> None:
    with Reader("guides/powerdns-api.md") as reader:

        def addresses() -> list[str]:
            return sorted(reader.do("dig shop.example.com +short").split())

        reader.do(BEGIN)
        reader.follow(reader.find("$ ctl ACCOUNT add terraform"))
        reader.save(reader.find('provider "dns"').text, "main.tf")
        reader.follow(reader.find("$ terraform init"))
        assert addresses() == ["192.0.2.8", "192.0.2.9"]
        reader.save(MORE, "more.tf")
        reader.do("sed -i s/192.0.2.9/192.0.2.10/ main.tf; terraform apply -auto-approve")
        assert addresses() == ["192.0.2.10", "192.0.2.8"]
        reader.do("terraform plan -detailed-exitcode")
        reader.do("terraform destroy -auto-approve")
        assert addresses() == []
