package main

import "github.com/CosmWasm/wasmd/x/wasm/types"

// wasmd takes contracts of 800 KiB, which leaves the mixnet contract no room for a fix. This is a consensus rule: all
// validators must change it at one chain upgrade.
func init() {
	types.MaxWasmSize = 1600 * 1024
}
