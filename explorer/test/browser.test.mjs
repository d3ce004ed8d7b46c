// The explorer in Chromium, on one localnet. What it shows is held against what CosmJS reads.
import "./browser/pages.mjs";
import "./browser/staking.mjs";
import "./browser/details.mjs";
import "./browser/hops.mjs";
import "./browser/hostile.mjs";
import "./browser/served.mjs";
// This one comes last, because it moves the clock by days.
import "./browser/history.mjs";
