// Checks histories with Porcupine and prints the CPU time of each round. See ../checkers_public.ts.
//
// Standard input is a JSON object with the model's name, its initial value, the number of rounds,
// a time limit per history (0 for none) and the histories. Each operation has the history indexes of its invocation and completion.
package main

import (
	"encoding/json"
	"hash/maphash"
	"os"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	F, Key, Text string
	// From is the value that a read or cas requires, and To the value that a write or cas stores.
	From, To     int
	IsKnown      bool
	Call, Return int64
}

func register(initial int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return initial },
		Hash: func(state any) uint64 { return uint64(state.(int)) },
		Step: func(state, input, _ any) (bool, any) {
			op := input.(*operation)
			if op.F != "write" && state.(int) != op.From {
				return !op.IsKnown, state
			}
			if op.F == "read" {
				return true, state
			}
			return true, op.To
		},
	}
}

var seed = maphash.MakeSeed()

var keyValue = porcupine.Model{
	Init: func() any { return "" },
	Hash: func(state any) uint64 { return maphash.String(seed, state.(string)) },
	Step: func(state, input, _ any) (bool, any) {
		switch op := input.(*operation); op.F {
		case "get":
			return state.(string) == op.Text, state
		case "put":
			return true, op.Text
		default:
			return true, state.(string) + op.Text
		}
	},
	Partition: func(history []porcupine.Operation) (partitions [][]porcupine.Operation) {
		byKey := map[string][]porcupine.Operation{}
		for _, op := range history {
			key := op.Input.(*operation).Key
			byKey[key] = append(byKey[key], op)
		}
		for _, partition := range byKey {
			partitions = append(partitions, partition)
		}
		return partitions
	},
}

func cpuMs() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

func main() {
	var request struct {
		Model                      string
		Initial, Rounds, TimeoutMs int
		Histories                  [][]operation
	}
	if err := json.NewDecoder(os.Stdin).Decode(&request); err != nil {
		panic(err)
	}
	model := register(request.Initial)
	if request.Model == "kv" {
		model = keyValue
	}
	histories := make([][]porcupine.Operation, len(request.Histories))
	for i, operations := range request.Histories {
		for j := range operations {
			op := &operations[j]
			histories[i] = append(histories[i], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
		}
	}
	verdicts := make([]any, len(histories))
	timesMs := make([]float64, request.Rounds)
	for round := range timesMs {
		startMs := cpuMs()
		for i, history := range histories {
			result := porcupine.CheckOperationsTimeout(model, history, time.Duration(request.TimeoutMs)*time.Millisecond)
			verdicts[i] = result == porcupine.Ok
			if result == porcupine.Unknown {
				verdicts[i] = "unknown"
			}
		}
		timesMs[round] = cpuMs() - startMs
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{"verdicts": verdicts, "timesMs": timesMs})
}
