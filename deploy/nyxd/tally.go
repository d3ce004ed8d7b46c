package main

import (
	"context"

	"cosmossdk.io/math"
	"github.com/CosmWasm/wasmd/app"
	"github.com/cosmos/cosmos-sdk/x/gov/keeper"
	v1 "github.com/cosmos/cosmos-sdk/x/gov/types/v1"
)

// A proposal can replace any contract, so it needs Yes from more than two thirds of all bonded stake. In the SDK's own tally
// a No helps it to reach the quorum, and an abstention lowers the threshold. This is a consensus rule.
func requireTwoThirds(application *app.WasmApp) {
	// The copy keeps the SDK's way to add up the votes of validators and delegators.
	stock := application.GovKeeper
	count := func(ctx context.Context, _ keeper.Keeper, proposal v1.Proposal, _ map[string]v1.ValidatorGovInfo) (
		math.LegacyDec, map[v1.VoteOption]math.LegacyDec, error,
	) {
		_, _, tally, err := stock.Tally(ctx, proposal)
		if err != nil {
			return math.LegacyDec{}, nil, err
		}
		bonded, err := application.StakingKeeper.TotalBondedTokens(ctx)
		if err != nil {
			return math.LegacyDec{}, nil, err
		}
		params, err := stock.Params.Get(ctx)
		if err != nil {
			return math.LegacyDec{}, nil, err
		}
		votes := map[v1.VoteOption]math.LegacyDec{
			v1.OptionYes:        math.LegacyMustNewDecFromStr(tally.YesCount),
			v1.OptionNo:         math.LegacyMustNewDecFromStr(tally.NoCount),
			v1.OptionAbstain:    math.LegacyMustNewDecFromStr(tally.AbstainCount),
			v1.OptionNoWithVeto: math.LegacyMustNewDecFromStr(tally.NoWithVetoCount),
		}
		return turnout(votes, bonded.ToLegacyDec(), math.LegacyMustNewDecFromStr(params.VetoThreshold)), votes, nil
	}
	keeper.WithCustomCalculateVoteResultsAndVotingPowerFn(count)(&application.GovKeeper)
}

// turnout is the total that the SDK divides the votes by. For the threshold, it subtracts the abstentions first.
func turnout(votes map[v1.VoteOption]math.LegacyDec, bonded, vetoThreshold math.LegacyDec) math.LegacyDec {
	switch {
	case bonded.IsPositive() && votes[v1.OptionNoWithVeto].Quo(bonded).GT(vetoThreshold):
		// The SDK rejects the proposal and burns its deposit.
		return bonded
	case votes[v1.OptionYes].MulInt64(3).GT(bonded.MulInt64(2)):
		// A higher threshold, as for an expedited proposal, then also refers to all bonded stake.
		return bonded.Add(votes[v1.OptionAbstain])
	default:
		// The SDK rejects a proposal on which all have abstained.
		return votes[v1.OptionAbstain]
	}
}
