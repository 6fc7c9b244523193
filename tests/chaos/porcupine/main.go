// Command porcupine checks histories for linearizability.
//
// It reads one history per line, a JSON list of operations, and writes one verdict per line.
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// A verdict is Ok, Illegal, or Unknown after a timeout. For Illegal, Stuck is the index of the
// first reply that no order of the operations explains.
type verdict struct {
	Result porcupine.CheckResult `json:"result"`
	Stuck  int                   `json:"stuck"`
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "time limit for each history")
	flag.Parse()
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	input.DisallowUnknownFields()
	for {
		var history []operation
		if err := input.Decode(&history); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if err := output.Encode(check(history, *timeout)); err != nil {
			log.Fatal(err)
		}
	}
}

func check(history []operation, timeout time.Duration) verdict {
	operations := make([]porcupine.Operation, len(history))
	for i := range history {
		op := &history[i]
		op.index = i
		if op.Result == "unknown" {
			op.Return = math.MaxInt64
		}
		operations[i] = porcupine.Operation{Input: *op, Call: op.Call, Return: op.Return}
	}
	result, info := porcupine.CheckOperationsVerbose(newModel(), operations, timeout)
	if result != porcupine.Illegal {
		return verdict{result, -1}
	}
	stuck := firstLeftOut(history, nil)
	for _, order := range info.PartialLinearizationsOperations()[0] {
		if i := firstLeftOut(history, order); history[i].Return > history[stuck].Return {
			stuck = i
		}
	}
	return verdict{result, stuck}
}

// firstLeftOut returns the index of the operation that returned first among those not in order.
func firstLeftOut(history []operation, order []porcupine.Operation) int {
	isOrdered := make([]bool, len(history))
	for _, op := range order {
		isOrdered[op.Input.(operation).index] = true
	}
	first := -1
	for i, op := range history {
		if !isOrdered[i] && (first < 0 || op.Return < history[first].Return) {
			first = i
		}
	}
	return first
}
