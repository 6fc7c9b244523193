package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// keysMax is the maximum number of keys in one history.
const keysMax = 8

// A set holds small numbers, one bit each. The empty set means that the key is absent.
type set uint64

// linesMax is the maximum number of piped lines in one history.
const linesMax = 128

// A state has the value of each key: an RRset, the members of a pool, a setting or a TSIG secret.
type state struct {
	values [keysMax]set
	hasRun [linesMax + 1]bool
}

// A clause is a condition on one key, or an edit of one key.
type clause struct {
	Verb   string `json:"verb"`
	Key    int    `json:"key"`
	Values set    `json:"values"`
}

// An operation makes all its edits if all its conditions hold. A read has only conditions.
// Piped lines are numbered from 1 in Line, and each comes after the line that it Follows, if any.
type operation struct {
	Conditions []clause `json:"conditions"`
	Edits      []clause `json:"edits"`
	Result     string   `json:"result"`
	Call       int64    `json:"call"`
	Return     int64    `json:"return"`
	Line       int      `json:"line"`
	Follows    int      `json:"follows"`
	index      int
}

func (s state) meets(conditions []clause) bool {
	for _, condition := range conditions {
		if !condition.holds(s.values[condition.Key]) {
			return false
		}
	}
	return true
}

func (c clause) holds(value set) bool {
	switch c.Verb {
	case "is":
		return value == c.Values
	case "exists":
		return value != 0
	case "has":
		return value&c.Values == c.Values
	case "has, if it exists,":
		return value == 0 || value&c.Values == c.Values
	}
	panic(fmt.Sprintf("unknown condition %q", c.Verb))
}

func (s state) after(edits []clause) state {
	for _, edit := range edits {
		switch edit.Verb {
		case "add":
			s.values[edit.Key] |= edit.Values
		case "remove":
			s.values[edit.Key] &^= edit.Values
		case "replace":
			s.values[edit.Key] = edit.Values
		default:
			panic(fmt.Sprintf("unknown edit %q", edit.Verb))
		}
	}
	return s
}

// step returns the states that op can leave behind; none if its result is impossible in before.
func step(before state, op operation) []interface{} {
	if op.Follows != 0 && !before.hasRun[op.Follows] {
		return nil
	}
	before.hasRun[op.Line] = true
	isMet, after := before.meets(op.Conditions), before.after(op.Edits)
	switch op.Result {
	case "done":
		return onlyIf(isMet && after != before, after)
	case "nothing changed":
		return onlyIf(isMet && after == before, before)
	case "accepted", "read":
		return onlyIf(isMet, after)
	case "refused":
		return onlyIf(!isMet, before)
	case "unknown":
		// It never returns, so if it had no effect, it is ordered after everything else.
		if isMet {
			return []interface{}{after}
		}
		return []interface{}{before}
	}
	panic(fmt.Sprintf("unknown result %q", op.Result))
}

func onlyIf(isPossible bool, next state) []interface{} {
	if isPossible {
		return []interface{}{next}
	}
	return nil
}

// newModel returns the sequential specification. All keys are absent at first.
func newModel() porcupine.Model {
	model := porcupine.NondeterministicModel{
		Init: func() []interface{} { return []interface{}{state{}} },
		Step: func(before, input, _ interface{}) []interface{} {
			return step(before.(state), input.(operation))
		},
	}
	return model.ToModel()
}
