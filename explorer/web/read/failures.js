// What the log of a failed transaction says. The chain undoes all of such a transaction, and keeps only the fee.

const FAILED_MESSAGE = /^failed to execute message; message index: (\d+): /;
/** Every signer sends these, and only the first ones are needed. */
const EPOCH_STEPS = /^\{"(propose_epoch|approve_epoch|approve_roles|approve_descriptions|advance_epoch)":/;
/** The mixnet contract's refusals of a step that is over. */
const STEP_IS_OVER = /^(the current epoch is \d+|the next epoch is being prepared|roles are not being assigned|the rewarders still have time to approve)/;

/** `at` is the place of the message that failed, counted from 0, if the failure was a message's. @param {string} log */
export function failureIn(log) {
  const at = log.match(FAILED_MESSAGE)?.[1];
  return { at: at === undefined ? undefined : Number(at), cause: log.replace(FAILED_MESSAGE, "") };
}

/** Whether it failed only because other signers had completed its step of the epoch. @param {Transaction} tx @param {string | undefined} mixnet the contract's address */
export const wasSurplus = ({ messages, outcome }, mixnet) => Boolean(outcome?.code) && STEP_IS_OVER.test(failureIn(outcome?.log ?? "").cause)
  && messages.every(({ type, value }) => type === "/cosmwasm.wasm.v1.MsgExecuteContract" && value.text(2) === mixnet && EPOCH_STEPS.test(value.text(3)));
