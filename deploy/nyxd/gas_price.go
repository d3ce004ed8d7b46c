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
	// Blocks that are fuller raise the price, and emptier ones lower it. Validators with less than a third of the stake
	// cannot raise it with blocks of their own.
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
	// The base application has refused a malformed value already.
	priced.minimum, _ = sdk.ParseDecCoins(cast.ToString(options.Get(server.FlagMinGasPrices)))
	priced.load.Store(&chainLoad{})
	return priced
}

// FinalizeBlock measures the load. Only transactions in blocks count, because a waiting one may never pay.
func (a *pricedApp) FinalizeBlock(request *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	response, err := a.WasmApp.FinalizeBlock(request)
	if err != nil {
		return response, err
	}
	limits := a.GetConsensusParams(a.NewUncachedContext(false, cmtproto.Header{})).Block
	load := chainLoad{maxGas: limits.GetMaxGas(), maxBytes: limits.GetMaxBytes()}
	var gas, bytes float64
	for _, result := range response.TxResults {
		gas += float64(uint64(result.GasWanted))
	}
	for _, tx := range request.Txs {
		bytes += float64(len(tx))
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
	prices, gas := a.prices(factor), sdkmath.LegacyNewDecFromInt(sdkmath.NewIntFromUint64(tx.GetGas()))
	for _, price := range prices {
		if tx.GetFee().AmountOf(price.Denom).GTE(price.Amount.Mul(gas).Ceil().RoundInt()) {
			return a.WasmApp.CheckTx(request)
		}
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
