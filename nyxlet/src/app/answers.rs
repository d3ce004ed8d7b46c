//! What contracts have answered about the latest state. The nodes and signers of a localnet all ask the same, and every question
//! costs an instance of the contract.

use std::collections::HashMap;

use bytes::Bytes;
use parking_lot::Mutex;

/// Bytes that are kept for one state. Further answers are computed each time.
const ROOM: usize = 4 << 20;
/// What an entry takes beside its question and its answer.
const OVERHEAD: usize = 128;

/// An answer follows from the question and the state, whose block has the time. States go by their ordinal, as a height comes again
/// after a revert.
#[derive(Default)]
pub(super) struct Answers(Mutex<OfState>);

#[derive(Default)]
struct OfState {
    ordinal: u64,
    used: usize,
    answers: HashMap<Vec<u8>, Bytes>,
}

impl Answers {
    pub(super) fn get(&self, ordinal: u64, question: &[u8]) -> Option<Bytes> {
        let kept = self.0.lock();
        kept.answers.get(question).filter(|_| kept.ordinal == ordinal).cloned()
    }

    pub(super) fn keep(&self, ordinal: u64, question: &[u8], answer: &Bytes) {
        let mut kept = self.0.lock();
        if ordinal > kept.ordinal {
            *kept = OfState { ordinal, ..OfState::default() };
        }
        let used = kept.used + OVERHEAD + question.len() + answer.len();
        if ordinal == kept.ordinal && used <= ROOM {
            kept.used = used;
            kept.answers.insert(question.to_vec(), answer.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_given_for_its_own_state_only_and_room_is_bounded() {
        let (answers, [old, new]) = (Answers::default(), ["old", "new"].map(Bytes::from));
        answers.keep(1, b"?", &old);
        assert_eq!([1, 2].map(|state| answers.get(state, b"?")), [Some(old.clone()), None]);
        answers.keep(2, b"?", &new);
        answers.keep(1, b"?", &old);
        assert_eq!([1, 2].map(|state| answers.get(state, b"?")), [None, Some(new)]);
        answers.keep(2, b"long", &vec![0; ROOM].into());
        assert_eq!(answers.get(2, b"long"), None);
    }
}
