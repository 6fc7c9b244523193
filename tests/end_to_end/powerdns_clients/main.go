// Drives the libraries with which programs use the API of PowerDNS: that of lego (Traefik and
// others), that of ExternalDNS and cert-manager's webhook, and that of dnscontrol.
//
//	clients lego URL KEY RESOLVER present|cleanup DOMAIN KEYAUTH
//	clients joeig URL KEY ZONE
//	clients secondary URL KEY ZONE PRIMARY SECRET
//	clients mittwald URL KEY ZONE
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"

	"github.com/go-acme/lego/v4/challenge/dns01"
	"github.com/go-acme/lego/v4/providers/dns/pdns"
	joeig "github.com/joeig/go-powerdns/v3"
	mittwald "github.com/mittwald/go-powerdns"
	"github.com/mittwald/go-powerdns/apis/zones"
)

func main() {
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(client, address, key string, rest []string) error {
	switch client {
	case "lego":
		return challenge(address, key, rest[0], rest[1], rest[2], rest[3])
	case "secondary":
		return follow(address, key, rest[0], rest[1], rest[2])
	case "joeig":
		return publish(address, key, rest[0])
	}
	return declare(address, key, rest[0])
}

func challenge(address, key, resolver, action, domain, keyAuth string) error {
	if err := dns01.AddRecursiveNameservers([]string{resolver})(nil); err != nil {
		return err
	}
	config := pdns.NewDefaultConfig()
	host, err := url.Parse(address)
	if err != nil {
		return err
	}
	config.Host, config.APIKey = host, key
	provider, err := pdns.NewDNSProviderConfig(config)
	if err != nil {
		return err
	}
	if action == "present" {
		return provider.Present(domain, "token", keyAuth)
	}
	return provider.CleanUp(domain, "token", keyAuth)
}

// follow creates a TSIG key, and a secondary zone that is transferred with it.
func follow(address, key, zone, primary, secret string) error {
	ctx := context.Background()
	client := joeig.New(address, "localhost", joeig.WithAPIKey(key))
	tsig, err := client.TSIGKeys.Create(ctx, "xfr", "hmac-sha256", secret)
	if err != nil {
		return err
	}
	made, err := client.Zones.Add(ctx, &joeig.Zone{
		Name:            &zone,
		Kind:            joeig.ZoneKindPtr(joeig.SlaveZoneKind),
		Masters:         []string{primary},
		SlaveTSIGKeyIDs: []string{*tsig.ID},
	})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(made)
}

func publish(address, key, zone string) error {
	ctx := context.Background()
	client := joeig.New(address, "localhost", joeig.WithAPIKey(key))
	name := "www." + zone
	if _, err := client.Zones.AddNative(ctx, zone, false, "", false, "", "DEFAULT", false, []string{"ns1." + zone}); err != nil {
		return err
	}
	if err := client.Records.Add(ctx, zone, name, joeig.RRTypeA, 300, []string{"192.0.2.1"}); err != nil {
		return err
	}
	if err := client.Records.Change(ctx, zone, name, joeig.RRTypeA, 60, []string{"192.0.2.2"}); err != nil {
		return err
	}
	found, err := client.Records.Get(ctx, zone, name, nil)
	if err != nil {
		return err
	}
	if err := client.Records.Delete(ctx, zone, name, joeig.RRTypeA); err != nil {
		return err
	}
	if err := client.Zones.Delete(ctx, zone); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(found)
}

func declare(address, key, zone string) error {
	ctx := context.Background()
	client, err := mittwald.New(mittwald.WithBaseURL(address), mittwald.WithAPIKeyAuthentication(key))
	if err != nil {
		return err
	}
	made, err := client.Zones().CreateZone(ctx, "localhost", zones.Zone{
		Name: zone, Kind: zones.ZoneKindMaster, Type: zones.ZoneTypeZone, Nameservers: []string{"ns1." + zone},
	})
	if err != nil {
		return err
	}
	sets := []zones.ResourceRecordSet{{
		Name: "www." + zone, Type: "A", TTL: 60, Records: []zones.Record{{Content: "192.0.2.1"}},
	}}
	if err := client.Zones().AddRecordSetsToZone(ctx, "localhost", made.ID, sets); err != nil {
		return err
	}
	found, err := client.Zones().GetZone(ctx, "localhost", made.ID)
	if err != nil {
		return err
	}
	if err := client.Zones().RemoveRecordSetFromZone(ctx, "localhost", made.ID, "www."+zone, "A"); err != nil {
		return err
	}
	if _, err := client.Cryptokeys().ListCryptokeys(ctx, "localhost", made.ID); err != nil {
		return err
	}
	if err := client.Zones().DeleteZone(ctx, "localhost", made.ID); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(found.ResourceRecordSets)
}
