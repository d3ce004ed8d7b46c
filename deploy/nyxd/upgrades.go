// nyxd is wasmd's own command with the files of this folder added; scripts/nyxd compiles them together.
package main

import (
	"fmt"

	"github.com/CosmWasm/wasmd/app"
	"github.com/CosmWasm/wasmd/app/upgrades/noop"
	"github.com/cosmos/cosmos-sdk/version"
)

// Minor and patch numbers stay below this, which scripts/nyxd checks.
const base = 100

// Registers the upgrade "vX.Y.Z", which runs the modules' migrations, for this release and for every lower number:
// x/upgrade stops a binary that has no handler for the last upgrade applied. Higher numbers must stay unknown, because
// it also stops a binary that knows an upgrade before its height.
func init() {
	var major, minor, patch int
	if _, err := fmt.Sscanf(version.Version, "%d.%d.%d", &major, &minor, &patch); err != nil {
		panic(fmt.Sprintf("the version %q is not X.Y.Z: build with scripts/nyxd", version.Version))
	}
	for n := range (major*base+minor)*base + patch + 1 {
		name := fmt.Sprintf("v%d.%d.%d", n/base/base, n/base%base, n%base)
		app.Upgrades = append(app.Upgrades, noop.NewUpgrade(name))
	}
}
