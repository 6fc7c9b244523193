// Reads cases (a list and queries) as JSON, and prints what AdGuard's urlfilter decides for each
// query. The order of the steps is that of AdGuard Home: rewrites, then filters, then hosts.
package main

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/AdguardTeam/urlfilter"
	"github.com/AdguardTeam/urlfilter/filterlist"
	"github.com/AdguardTeam/urlfilter/rules"
)

type query struct {
	Name, Address, Device, Tag string
	Type                       uint16
}

func rewritten(found []*rules.NetworkRule, asked query) string {
	for _, rule := range found {
		if alias := rule.DNSRewrite.NewCNAME; alias != "" {
			return alias + "."
		}
	}
	values := []string{}
	for _, rule := range found {
		if rule.DNSRewrite.RCode != 0 {
			return "blocked"
		}
		if rule.DNSRewrite.RRType == asked.Type {
			values = append(values, fmt.Sprint(rule.DNSRewrite.Value))
		}
	}
	if len(values) == 0 {
		return "blocked"
	}
	slices.Sort(values)
	return strings.Join(slices.Compact(values), " ")
}

func decide(engine *urlfilter.DNSEngine, asked query) string {
	result, matched := engine.MatchRequest(&urlfilter.DNSRequest{
		Hostname: asked.Name, DNSType: asked.Type, ClientName: asked.Device,
		ClientIP: netip.MustParseAddr(asked.Address), SortedClientTags: []string{asked.Tag},
	})
	if found := result.DNSRewrites(); len(found) > 0 {
		return rewritten(found, asked)
	}
	if !matched {
		return "unlisted"
	}
	if result.NetworkRule != nil && result.NetworkRule.Whitelist {
		return "allowed"
	}
	return "blocked"
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	var cases []struct {
		Text    string
		Queries []query
	}
	check(json.NewDecoder(os.Stdin).Decode(&cases))
	verdicts := make([][]string, len(cases))
	for i, each := range cases {
		list := filterlist.NewString(&filterlist.StringConfig{RulesText: each.Text, ID: 1})
		storage, err := filterlist.NewRuleStorage([]filterlist.Interface{list})
		check(err)
		engine := urlfilter.NewDNSEngine(storage)
		for _, asked := range each.Queries {
			verdicts[i] = append(verdicts[i], decide(engine, asked))
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(verdicts))
}
