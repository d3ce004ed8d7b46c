package main

import (
	"context"
	"io"
	"math"
	"sync/atomic"

	"cosmossdk.io/log"
	sdkmath "cosmossdk.io/math"
	"github.com/CosmWasm/wasmd/app"
	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	dbm "github.com/cosmos/cosmos-db"
	"github.com/cosmos/cosmos-sdk/client"
	"github.com/cosmos/cosmos-sdk/client/grpc/node"
	"github.com/cosmos/cosmos-sdk/server"
	"github.com/cosmos/cosmos-sdk/server/config"
	servertypes "github.com/cosmos/cosmos-sdk/server/types"
	sdk "github.com/cosmos/cosmos-sdk/types"
	sdkerrors "github.com/cosmos/cosmos-sdk/types/errors"
	"github.com/spf13/cast"
)

// A node's minimum gas price rises while blocks are full (docs/protocol/transactions.md §6). The unit of load is one block.
const (
	// Blocks that are fuller raise the price, and emptier ones lower it.
	targetLoad = 1.0 / 3
	// The excess that costs nothing, so that a bulk payment does not change the price.
	freeExcess = 2.0
	// Each further excess of this size doubles the price.
	doublingExcess = 2.0
	// At most 1024 times the minimum, so that the price returns within 70 blocks.
	maxExcess = freeExcess + 10*doublingExcess
	// A raised price is reported this much higher, which three more full blocks do not exceed.
	reportedHeadroom = 2.0
	// A waiting transaction of at most this load keeps its place until the price is smallDiscount times its own.
	smallLoad     = 0.05
	smallDiscount = 8.0
)

// pricedApp only decides which transactions enter and stay in this node's mempool. Nothing in it affects consensus.
type pricedApp struct {
	*app.WasmApp
	minimum sdk.DecCoins
	load    atomic.Pointer[chainLoad]
}

type chainLoad struct {
	excess           float64
	maxGas, maxBytes int64
}

// newApp replaces wasmd's function of that name, which scripts/nyxd renames.
func newApp(logger log.Logger, db dbm.DB, trace io.Writer, options servertypes.AppOptions) servertypes.Application {
	priced := &pricedApp{WasmApp: newWasmdApp(logger, db, trace, options).(*app.WasmApp)}
	requireTwoThirds(priced.WasmApp)
	refuseAmbiguousMessages(priced.WasmApp)
	// The base application has refused a malformed value already.
	priced.minimum, _ = sdk.ParseDecCoins(cast.ToString(options.Get(server.FlagMinGasPrices)))
	priced.load.Store(&chainLoad{})
	return priced
}

// FinalizeBlock measures the load. Only transactions that have paid the current price count: a waiting one may never pay, and a
// proposer can fill its own blocks with others.
func (a *pricedApp) FinalizeBlock(request *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	observeBlockTime(request.Time)
	response, err := a.WasmApp.FinalizeBlock(request)
	if err != nil {
		return response, err
	}
	limits := a.GetConsensusParams(a.NewUncachedContext(false, cmtproto.Header{})).Block
	load := chainLoad{maxGas: limits.GetMaxGas(), maxBytes: limits.GetMaxBytes()}
	var gas, bytes float64
	prices := a.prices(a.load.Load().factor())
	for index, result := range response.TxResults {
		if covers(paidFee(result), prices, uint64(result.GasWanted)) {
			gas += float64(uint64(result.GasWanted))
			bytes += float64(len(request.Txs[index]))
		}
	}
	load.excess = min(max(a.load.Load().excess+load.share(gas, bytes)-targetLoad, 0), maxExcess)
	a.load.Store(&load)
	return response, nil
}

// CheckTx applies the raised price. CometBFT checks its whole mempool again after each block, which evicts a cheap queue.
func (a *pricedApp) CheckTx(request *abci.RequestCheckTx) (*abci.ResponseCheckTx, error) {
	load := a.load.Load()
	factor := load.factor()
	if factor == 1 || a.minimum.IsZero() {
		return a.WasmApp.CheckTx(request)
	}
	decoded, _ := a.TxDecode(request.Tx)
	tx, hasFee := decoded.(sdk.FeeTx)
	if !hasFee {
		return a.WasmApp.CheckTx(request)
	}
	isWaiting := request.Type == abci.CheckTxType_Recheck
	if isWaiting && load.share(float64(tx.GetGas()), float64(len(request.Tx))) <= smallLoad {
		factor /= smallDiscount
	}
	prices := a.prices(factor)
	if covers(tx.GetFee(), prices, tx.GetGas()) {
		return a.WasmApp.CheckTx(request)
	}
	if isWaiting {
		// By default the application has no mempool of its own.
		_ = a.Mempool().Remove(tx)
	}
	refusal := sdkerrors.ErrInsufficientFee.Wrapf("blocks are full, so the gas price has risen to %s", prices)
	return sdkerrors.ResponseCheckTxWithEvents(refusal, tx.GetGas(), 0, nil, false), nil
}

// RegisterNodeService makes the node's Config query report the raised price, which programs follow.
func (a *pricedApp) RegisterNodeService(clientContext client.Context, settings config.Config) {
	node.RegisterServiceServer(a.GRPCQueryRouter(), nodeService{node.NewQueryServer(clientContext, settings), a})
}

type nodeService struct {
	node.ServiceServer
	app *pricedApp
}

func (s nodeService) Config(ctx context.Context, request *node.ConfigRequest) (*node.ConfigResponse, error) {
	response, err := s.ServiceServer.Config(ctx, request)
	if factor := s.app.load.Load().factor(); err == nil && factor > 1 {
		response.MinimumGasPrice = s.app.prices(factor * reportedHeadroom).String()
	}
	return response, err
}

func (a *pricedApp) prices(factor float64) sdk.DecCoins {
	return a.minimum.MulDec(sdkmath.LegacyNewDecWithPrec(int64(factor*1000), 3))
}

// paidFee is what the ante handler has taken. Its event is there even if the messages have failed.
func paidFee(result *abci.ExecTxResult) sdk.Coins {
	for _, event := range result.Events {
		for _, attribute := range event.Attributes {
			if event.Type == sdk.EventTypeTx && attribute.Key == sdk.AttributeKeyFee {
				fee, _ := sdk.ParseCoinsNormalized(attribute.Value)
				return fee
			}
		}
	}
	return nil
}

// covers reports whether the fee pays for this gas at any one of the prices.
func covers(fee sdk.Coins, prices sdk.DecCoins, gas uint64) bool {
	for _, price := range prices {
		if fee.AmountOf(price.Denom).GTE(price.Amount.MulInt(sdkmath.NewIntFromUint64(gas)).Ceil().RoundInt()) {
			return true
		}
	}
	return false
}

func (l *chainLoad) factor() float64 {
	return math.Exp2(max(l.excess-freeExcess, 0) / doublingExcess)
}

// share is the part of a block that this gas and these bytes take. A limit of -1 means none.
func (l *chainLoad) share(gas, bytes float64) float64 {
	share := 0.0
	if l.maxGas > 0 {
		share = gas / float64(l.maxGas)
	}
	if l.maxBytes > 0 {
		share = max(share, bytes/float64(l.maxBytes))
	}
	return min(share, 1)
}
