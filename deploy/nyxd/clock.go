package main

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// CometBFT serves the default registry with its own metrics.
var blockTimeAhead = promauto.NewGauge(prometheus.GaugeOpts{
	Name: "nyxd_block_time_ahead_seconds",
	Help: "How far the time of the last block was ahead of this machine's clock. Consensus stops at 60.",
})

// observeBlockTime compares the clock with the validators' median. A block has the time of the votes for the previous one, so
// the value is negative while the clock is right.
func observeBlockTime(blockTime time.Time) {
	blockTimeAhead.Set(time.Until(blockTime).Seconds())
}
