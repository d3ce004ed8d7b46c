//! Random sequences of everything that moves money, by players who do whatever they like: nobody ends with more than they
//! put in, what their service earned and what others gave them; and whoever holds a ticket can always be paid for it.
//!
//! Players buy ticketbooks, also through a price of their own, hand them to each other, spend tickets anywhere, themselves
//! included, and ask for payments, also before they have the tickets. An admin sets any price for anybody at any time.
//! Signers sign what the contract says may be signed, and vote for tickets that were spent at whoever asks, each once.

use cosmwasm_std::{Addr, Coin};
use cw3::Vote;
use nym_contract_scenarios::mixnet::{NodeIdentity, nym};
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment, proposal_in};
use nym_contract_scenarios::{Engine, Executed, MultiTest};
use nym_ecash_contract::msg::{ExecuteMsg, IssuanceStandingResponse, PoolResponse, QueryMsg};
use proptest::prelude::*;

const PLAYERS: usize = 4;
const WEALTH: u128 = 1_000_000_000_000_000_000;
const DAY: u64 = 86_400;
const TICKETS: u128 = 50;

/// What somebody does.
#[derive(Clone, Debug)]
enum Step {
    /// The admin changes the default price.
    Price { amount: u128 },
    /// The admin gives a player a part of the default price, in thousandths, and another pays the difference for so many
    /// deposits.
    Reduced { player: usize, part: u128, sponsor: usize, deposits: u128 },
    /// A player deposits what they are told, or the price that was in force at their last deposit.
    Deposit { player: usize, stale: bool },
    /// A player has a ticketbook signed for one of their deposits, and hands it to another or keeps it.
    Exchange { player: usize, oldest: bool, to: usize },
    /// A player spends tickets at another or at themselves.
    Spend { player: usize, at: usize, tickets: u128, oldest: bool },
    /// A player asks to be paid for a part of the tickets that they have, in percent, or for more, which they hope to get
    /// before anybody looks. Signers may look at once.
    Request { player: usize, part: usize, vote: bool },
    /// Signers look at one of the last requests.
    Vote { back: usize },
    /// Somebody carries out one that has passed, sooner or later.
    Execute { back: usize },
    /// Time passes.
    Wait { seconds: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let player = 0..PLAYERS;
    let amount = prop_oneof![
        prop::sample::select(vec![PRICE / 9, PRICE / 2, PRICE - 1, PRICE, 2 * PRICE, 7 * PRICE]),
        50..20 * PRICE
    ];
    prop_oneof![
        4 => amount.prop_map(|amount| Step::Price { amount }),
        3 => (player.clone(), 1..1000u128, player.clone(), 0..40u128)
            .prop_map(|(player, part, sponsor, deposits)| Step::Reduced { player, part, sponsor, deposits }),
        8 => (player.clone(), any::<bool>()).prop_map(|(player, stale)| Step::Deposit { player, stale }),
        8 => (player.clone(), any::<bool>(), player.clone())
            .prop_map(|(player, oldest, to)| Step::Exchange { player, oldest, to }),
        10 => (player.clone(), player.clone(), 1..=TICKETS, any::<bool>())
            .prop_map(|(player, at, tickets, oldest)| Step::Spend { player, at, tickets, oldest }),
        12 => (player, 1..150usize, prop::bool::weighted(0.7))
            .prop_map(|(player, part, vote)| Step::Request { player, part, vote }),
        6 => (0..3usize).prop_map(|back| Step::Vote { back }),
        4 => (0..6usize).prop_map(|back| Step::Execute { back }),
        6 => prop_oneof![1..700u64, Just(3 * 3600), DAY..8 * DAY, Just(14 * DAY), Just(36 * DAY)]
            .prop_map(|seconds| Step::Wait { seconds }),
    ]
}

struct Deposit {
    id: u32,
    /// What it has brought in, from whomever.
    worth: u128,
    /// What its owner has paid of that.
    own: u128,
}

struct Book {
    worth: u128,
    /// Who bought it and what of its worth they paid.
    buyer: (usize, u128),
    signed_at: u64,
    unspent: u128,
    unpaid: u128,
}

/// A ticket that was spent and that nobody was paid for.
struct Spent {
    book: usize,
    at: usize,
    spent_at: u64,
}

struct Request {
    player: usize,
    proposal: u64,
    tickets: u128,
    /// Books of the tickets that signers have found for it, once they have.
    found: Option<Vec<usize>>,
}

struct World<'e> {
    quorum: QuorumDeployment<'e, MultiTest>,
    players: Vec<Addr>,
    prices: Vec<Coin>,
    deposits: Vec<Vec<Deposit>>,
    books: Vec<Book>,
    /// Books by their holders.
    held: Vec<Vec<usize>>,
    spent: Vec<Spent>,
    requests: Vec<Request>,
    /// Fiftieths of base units that players may have gained: by serving others, and as gifts.
    earned: Vec<u128>,
}

impl<'e> World<'e> {
    fn new(engine: &'e mut MultiTest) -> Self {
        let quorum = QuorumDeployment::deploy(engine, 3);
        let players: Vec<Addr> =
            (0..PLAYERS).map(|n| quorum.engine.account(&format!("player {n}"), &[nym(WEALTH)])).collect();
        let empty = || (0..PLAYERS).map(|_| vec![]).collect();
        World {
            quorum,
            players,
            prices: vec![nym(PRICE); PLAYERS],
            deposits: (0..PLAYERS).map(|_| vec![]).collect(),
            books: vec![],
            held: empty(),
            spent: vec![],
            requests: vec![],
            earned: vec![0; PLAYERS],
        }
    }

    /// Refusals are part of the game.
    fn send(&mut self, sender: &Addr, message: &ExecuteMsg, funds: &[Coin]) -> Option<Executed> {
        let ecash = self.quorum.ecash.clone();
        self.quorum.send(sender, &ecash, message, funds).ok()
    }

    fn default_price(&mut self) -> u128 {
        self.quorum.ecash_asks::<Coin>(&QueryMsg::GetDefaultDepositAmount {}).amount.u128()
    }

    fn take(&mut self, step: &Step) {
        let admin = self.quorum.admin.clone();
        match *step {
            Step::Price { amount } => {
                self.send(&admin, &ExecuteMsg::UpdateDefaultDepositValue { new_deposit: nym(amount) }, &[]);
            }
            Step::Reduced { player, part, sponsor, deposits } => {
                let (default, address) = (self.default_price(), self.players[player].to_string());
                let deposit = nym(default * part / 1000);
                let subsidy = (default - deposit.amount.u128()) * deposits;
                let reduced = ExecuteMsg::SetReducedDepositPrice { address: address.clone(), deposit };
                if self.send(&admin, &reduced, &[]).is_some() && subsidy > 0 {
                    let sponsor = self.players[sponsor].clone();
                    let pay = ExecuteMsg::PaySubsidy { address };
                    self.send(&sponsor, &pay, &[nym(subsidy)]).expect("everybody may");
                }
            }
            Step::Deposit { player, stale } => self.deposit(player, stale),
            Step::Exchange { player, oldest, to } => self.exchange(player, oldest, to),
            Step::Spend { player, at, tickets, oldest } => self.spend(player, at, tickets, oldest),
            Step::Request { player, part, vote } => {
                let own = self.spent.iter().filter(|ticket| ticket.at == player).count();
                self.request(player, u128::try_from(own * part / 100).unwrap());
                if vote {
                    self.vote(self.requests.len().wrapping_sub(1));
                }
            }
            Step::Vote { back } => self.vote(self.requests.len().wrapping_sub(back + 1)),
            Step::Execute { back } => self.execute(self.requests.len().wrapping_sub(back + 1)),
            Step::Wait { seconds } => self.quorum.engine.advance_time(seconds),
        }
    }

    /// As clients do: at their own price if they are told one, else at the default price.
    fn deposit(&mut self, player: usize, stale: bool) {
        let sender = self.players[player].clone();
        let question = QueryMsg::GetReducedDepositAmount { address: sender.to_string() };
        let default = self.default_price();
        if !stale {
            let reduced: Option<Coin> = self.quorum.ecash_asks(&question);
            self.prices[player] = reduced.unwrap_or_else(|| nym(default));
        }
        let price = self.prices[player].clone();
        let before: PoolResponse = self.quorum.ecash_asks(&QueryMsg::GetPool {});
        let message = ExecuteMsg::DepositTicketBookFunds { identity_key: NodeIdentity::number(1).to_base58() };
        let Some(executed) = self.send(&sender, &message, std::slice::from_ref(&price)) else {
            assert!(stale, "{price} was told and is refused");
            return;
        };
        let id = u32::from_be_bytes(executed.data.unwrap().try_into().unwrap());
        let after: PoolResponse = self.quorum.ecash_asks(&QueryMsg::GetPool {});
        let worth = after.left.amount.u128() - before.left.amount.u128();
        self.deposits[player].push(Deposit { id, worth, own: price.amount.u128() });
    }

    /// As signers do: what the contract says is missing has to be paid first.
    fn exchange(&mut self, player: usize, oldest: bool, to: usize) {
        if self.deposits[player].is_empty() {
            return;
        }
        let last = self.deposits[player].len() - 1;
        let mut deposit = self.deposits[player].remove(if oldest { 0 } else { last });
        if let Some(missing) = self.missing(deposit.id) {
            let sender = self.players[player].clone();
            let top_up = ExecuteMsg::TopUpDeposit { deposit_id: deposit.id };
            self.send(&sender, &top_up, std::slice::from_ref(&missing)).expect("it is what is missing");
            deposit.worth += missing.amount.u128();
            deposit.own += missing.amount.u128();
            assert_eq!(self.missing(deposit.id), None);
        }
        self.held[to].push(self.books.len());
        self.books.push(Book {
            worth: deposit.worth,
            buyer: (player, deposit.own),
            signed_at: self.quorum.engine.block_time(),
            unspent: TICKETS,
            unpaid: TICKETS,
        });
    }

    fn missing(&mut self, deposit_id: u32) -> Option<Coin> {
        let question = QueryMsg::GetIssuanceStanding { deposit_id, public_key: String::new() };
        self.quorum.ecash_asks::<IssuanceStandingResponse>(&question).missing
    }

    fn spend(&mut self, player: usize, at: usize, tickets: u128, oldest: bool) {
        let now = self.quorum.engine.block_time();
        let books = &self.books;
        let mut usable = self.held[player]
            .iter()
            .copied()
            .filter(|&book| books[book].signed_at + 7 * DAY > now && books[book].unspent > 0);
        let Some(book) = (if oldest { usable.next() } else { usable.next_back() }) else { return };
        let tickets = tickets.min(self.books[book].unspent);
        self.books[book].unspent -= tickets;
        self.spent.extend((0..tickets).map(|_| Spent { book, at, spent_at: now }));
    }

    fn request(&mut self, player: usize, tickets: u128) {
        let mut commitment = [0; 32];
        commitment[..8].copy_from_slice(&self.requests.len().to_be_bytes());
        let message = ExecuteMsg::RequestPayout {
            commitment_bs58: bs58::encode(commitment).into_string(),
            number_of_tickets: u16::try_from(tickets).unwrap(),
        };
        let sender = self.players[player].clone();
        if let Some(executed) = self.send(&sender, &message, &[]) {
            let proposal = proposal_in(&executed);
            self.requests.push(Request { player, proposal, tickets, found: None });
        }
    }

    /// Yes, if so many tickets were spent at the player in the last two weeks. Which ones the request commits to is the
    /// player's choice: those that cost least.
    fn vote(&mut self, request: usize) {
        let now = self.quorum.engine.block_time();
        let Some(Request { player, proposal, tickets, found: None }) = self.requests.get(request) else { return };
        let (player, proposal, tickets) = (*player, *proposal, usize::try_from(*tickets).unwrap());
        if self.quorum.status(proposal) != cw3::Status::Open {
            return;
        }
        let mut own: Vec<usize> = (0..self.spent.len())
            .filter(|&ticket| self.spent[ticket].at == player && self.spent[ticket].spent_at + 14 * DAY > now)
            .collect();
        if own.len() < tickets {
            return;
        }
        own.sort_by_key(|&ticket| self.books[self.spent[ticket].book].worth);
        own.truncate(tickets);
        own.sort_unstable();
        let found: Vec<usize> = own.iter().rev().map(|&ticket| self.spent.swap_remove(ticket).book).collect();
        self.requests[request].found = Some(found);
        self.quorum.vote(proposal, Vote::Yes);
    }

    fn execute(&mut self, request: usize) {
        let Some(Request { player, proposal, found: Some(found), .. }) = self.requests.get_mut(request) else { return };
        // An empty list is that of a request that was paid.
        let (player, proposal, books) = (*player, *proposal, std::mem::take(found));
        if books.is_empty() {
            return;
        }
        let before = self.balance(player);
        match self.quorum.try_execute(proposal) {
            // Nobody has executed it for a week, so it has lapsed.
            Err(refusal) if refusal.contains("could be executed until") => return,
            executed => drop(executed.expect("there is always enough for genuine tickets")),
        }
        let paid = self.balance(player) - before;
        let worth: u128 = books.iter().map(|&book| self.books[book].worth).sum();
        assert!(paid * TICKETS <= worth, "{paid} for tickets that brought in {worth}/50");
        for book in books {
            let book = &mut self.books[book];
            book.unpaid -= 1;
            let (buyer, own) = book.buyer;
            // A ticket from somebody else is service. Of one's own only what others have paid for it is a gain.
            self.earned[player] += if buyer == player { book.worth - own } else { book.worth };
        }
    }

    fn balance(&mut self, player: usize) -> u128 {
        let account = self.players[player].clone();
        self.quorum.engine.balance(&account, "unym")
    }

    fn check(&mut self) {
        for player in 0..PLAYERS {
            let (balance, earned) = (self.balance(player), self.earned[player]);
            assert!(
                balance * TICKETS <= WEALTH * TICKETS + earned,
                "player {player} has {balance}, earned {earned}/50"
            );
        }
        let pool: PoolResponse = self.quorum.ecash_asks(&QueryMsg::GetPool {});
        let (left, worth) = (pool.left.amount.u128(), pool.paid_per_ticketbook.amount.u128());
        assert!(u128::from(pool.tickets_payable) * worth <= left * TICKETS, "{pool:?}");

        // Every ticket that there is or that can still be had without paying more.
        let now = self.quorum.engine.block_time();
        let live = |book: &&Book| book.signed_at + 21 * DAY > now;
        let mut tickets: u128 = self.books.iter().filter(live).map(|book| book.unpaid).sum();
        let waiting: Vec<u32> = self.deposits.iter().flatten().map(|deposit| deposit.id).collect();
        for deposit_id in waiting {
            if self.missing(deposit_id).is_none() {
                tickets += TICKETS;
            }
        }
        assert!(tickets <= u128::from(pool.tickets_payable), "{tickets} tickets can be presented: {pool:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, max_shrink_iters: 400, ..ProptestConfig::default() })]

    #[test]
    fn nobody_gains_but_by_service_and_every_ticket_can_be_paid(steps in proptest::collection::vec(step(), 1..200)) {
        let mut engine = MultiTest::default();
        let mut world = World::new(&mut engine);
        for step in &steps {
            world.take(step);
            world.check();
        }
    }
}
