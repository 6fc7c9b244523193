// Manages the signing keys of a zone with the library joeig/go-powerdns. The cryptokey is read as
// JSON from standard input.
//
//	keys URL KEY ZONE create|change|delete
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/joeig/go-powerdns/v3"
)

func main() {
	client := powerdns.New(os.Args[1], "localhost", powerdns.WithAPIKey(os.Args[2]))
	if err := run(client.Cryptokeys, os.Args[3], os.Args[4]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(keys *powerdns.CryptokeysService, zone, action string) error {
	ctx := context.Background()
	var key powerdns.Cryptokey
	if err := json.NewDecoder(os.Stdin).Decode(&key); err != nil {
		return err
	}
	switch action {
	case "change":
		return keys.Change(ctx, zone, *key.ID, key)
	case "delete":
		return keys.Delete(ctx, zone, *key.ID)
	}
	made, err := keys.Create(ctx, zone, key)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(made)
}
