// The explorer in Chromium, on one localnet. What it shows is held against what CosmJS reads.
import "./browser/pages.mjs";
import "./browser/staking.mjs";
import "./browser/details.mjs";
import "./browser/panels.mjs";
import "./browser/hops.mjs";
import "./browser/hostile.mjs";
import "./browser/served.mjs";
// These come last, because they move the clock by days.
import "./browser/history.mjs";
import "./browser/governance.mjs";
import "./browser/quorum.mjs";
