"""Replays logs of Lightcone's fork choice in Ethereum's executable specification, and compares every decision.

Reads the output of `fork-choice-logs` from standard input. The exit code is 1 if a decision differs, or if the logs
never put one of the rules to the test. With the name of a rule as its argument, it breaks that rule in the
specification, and the exit code is 1 unless a head then differs.
"""

import contextlib
import json
import sys
from collections import Counter
from types import SimpleNamespace

from stubs import (
    DEPOSIT_GWEI,
    FIRST_EPOCH,
    PREHISTORY,
    Checkpoint,
    Json,
    Spec,
    State,
    Validator,
    configured,
    load,
    root_of,
)

# What must have happened in some run.
SITUATIONS = (
    "heads",
    "heads among several branches",
    "heads without their payload",
    "timely payloads defended against a boosted block",
    "proposals",
    "reorgs of a late block",
    "heads during an inactivity leak",
    "confirmations of a new block",
)


class CheckpointStates(dict[Checkpoint, State]):
    """Computes a missing state. A real node has it from the attestations with that target."""

    def __init__(self, replay: "Replay") -> None:
        """None yet."""
        super().__init__()
        self.replay = replay

    def __missing__(self, checkpoint: Checkpoint) -> State:
        """The state of a checkpoint."""
        self.replay.spec.store_target_checkpoint_state(self.replay.store, checkpoint)
        return self[checkpoint]


class Replay:
    """One node of one run."""

    def __init__(self, run: Json, seen: Counter[str]) -> None:
        """A store at the run's genesis."""
        spec: Spec = configured(run)
        self.spec, self.seen, self.is_gloas = spec, seen, bool(run["clock"].get("payload"))
        self.first_slot, self.slot_ns = FIRST_EPOCH * spec.SLOTS_PER_EPOCH, run["clock"]["slot_ns"]
        # The specification lets attestations wait for their slot's end and for their block.
        self.waiting: list[SimpleNamespace] = []
        self.verdicts: dict[int, Json] = {}

        count, target = run["log"][0][1]["validators"], 1 << spec.TIMELY_TARGET_FLAG_INDEX
        finalised, justified = (Checkpoint(FIRST_EPOCH - back, PREHISTORY) for back in (2, 1))
        participants = spec.get_slot_committee(None, self.first_slot)
        self.total_gwei = count * DEPOSIT_GWEI
        state = State(
            slot=self.first_slot,
            validators=[Validator() for _ in range(count)],
            balances=[DEPOSIT_GWEI] * count,
            inactivity_scores=[0] * count,
            previous_epoch_participation=[target] * count,
            current_epoch_participation=[target * (index in participants) for index in range(count)],
            previous_justified_checkpoint=finalised,
            current_justified_checkpoint=justified,
            finalized_checkpoint=finalised,
            chain=[(0, PREHISTORY), (self.first_slot, root_of(0))],
        )
        store = self.store = spec.Store(
            time=self.first_slot * self.slot_ns,
            genesis_time=0,
            justified_checkpoint=justified,
            finalized_checkpoint=finalised,
            unrealized_justified_checkpoint=justified,
            unrealized_finalized_checkpoint=finalised,
            proposer_boost_root=0,
            equivocating_indices=set(),
            checkpoint_states=CheckpointStates(self),
        )
        for block in (self.block(PREHISTORY, 0, 0), self.block(root_of(0), self.first_slot, PREHISTORY)):
            store.blocks[block.root], store.block_states[block.root] = block, state
            store.block_timeliness[block.root] = [True, True] if self.is_gloas else True
            store.unrealized_justifications[block.root] = justified
            if self.is_gloas:
                store.payloads[block.root] = None
                store.payload_timeliness_vote[block.root] = store.payload_data_availability_vote[block.root] = []
        self.confirmer = spec.get_fast_confirmation_store(store)
        self.confirmer.confirmed_root = self.confirmer.current_slot_head = root_of(0)
        self.confirmer.current_epoch_observed_justified_checkpoint = justified
        self.confirmer.previous_epoch_greatest_unrealized_checkpoint = justified

    @staticmethod
    def block(root: int, slot: int, parent: int, is_full: bool = True) -> SimpleNamespace:
        """A block without attestations. The hash of its payload is its root."""
        bid = SimpleNamespace(message=SimpleNamespace(block_hash=root, parent_block_hash=parent if is_full else None))
        body = SimpleNamespace(attestations=[], payload_attestations=[], signed_execution_payload_bid=bid)
        return SimpleNamespace(root=root, slot=slot, proposer_index=slot, parent_root=parent, body=body)

    def attestation(self, entry: Json) -> SimpleNamespace:
        """An aggregate of the log."""
        slot = self.first_slot + entry["slot"]
        target = Checkpoint(self.spec.compute_epoch_at_slot(slot), root_of(entry["target"]))
        data = SimpleNamespace(
            slot=slot, index=entry["is_full"], beacon_block_root=root_of(entry["block"]), target=target
        )
        return SimpleNamespace(data=data, attesting_indices=entry["validators"])

    def catch_up(self) -> None:
        """Gives the store the votes that no longer have to wait."""
        store, attestations, self.waiting = self.store, self.waiting, []
        for attestation in attestations:
            try:
                self.spec.on_attestation(store, attestation, is_from_block=True)
            except AssertionError:
                self.waiting.append(attestation)
        for root in [root for root in self.verdicts if root in store.blocks]:
            verdict = self.verdicts.pop(root)
            for votes, key in [
                (store.payload_timeliness_vote, "is_present"),
                (store.payload_data_availability_vote, "is_available"),
            ]:
                votes[root] = [False] * verdict[key][0] + [True] * verdict[key][1]

    def on_block(self, entry: Json) -> None:
        """The node has accepted a block. The specification rejects one that conflicts with finality."""
        slot, parent = entry["block"], root_of(entry["parent"])
        block = self.block(root_of(slot), self.first_slot + slot, parent, entry["is_full"])
        block.body.attestations = [self.attestation(aggregate) for aggregate in entry["aggregates"]]
        try:
            self.spec.on_block(self.store, SimpleNamespace(message=block))
        except AssertionError:
            self.seen["rejected blocks"] += 1
        else:
            self.waiting += block.body.attestations

    def head(self) -> Json:
        """The specification's head, in the words of the log."""
        spec, store = self.spec, self.store
        head = spec.get_head(store)
        is_full = not self.is_gloas or head.payload_status == spec.PAYLOAD_STATUS_FULL
        balance_gwei = spec.get_total_active_balance(store.checkpoint_states[store.justified_checkpoint])
        unfinal = [block.parent_root for root, block in store.blocks.items() if root < store.justified_checkpoint.root]
        boosted = store.blocks.get(store.proposer_boost_root)
        is_defended = self.is_gloas and is_full and boosted is not None and boosted.parent_root == head.root
        self.seen["heads"] += 1
        self.seen["heads among several branches"] += len(set(unfinal)) < len(unfinal)
        self.seen["heads without their payload"] += not is_full and head.root in store.payloads
        self.seen["timely payloads defended against a boosted block"] += is_defended
        self.seen["heads during an inactivity leak"] += balance_gwei < self.total_gwei
        checkpoints = {"justified": store.justified_checkpoint, "finalised": store.finalized_checkpoint}
        named = {key: [point.epoch - FIRST_EPOCH, slot_of(point.root) or 0] for key, point in checkpoints.items()}
        return {"block": slot_of(head.root), "is_full": is_full, "balance_gwei": balance_gwei, **named}

    def proposal(self, signing_ns: int) -> Json:
        """What the specification builds on, if it signs at this time in the slot."""
        spec, store, now = self.spec, self.store, self.store.time
        head, slot = spec.get_head(store), spec.get_current_slot(store)
        store.time = slot * self.slot_ns + signing_ns
        parent = spec.get_proposer_head(store, head, slot)
        store.time = now
        self.seen["proposals"] += 1
        self.seen["reorgs of a late block"] += parent != head
        is_full = not self.is_gloas or spec.should_build_on_full(store, parent, slot)
        return {"parent": slot_of(parent.root), "is_full": is_full}

    def confirmation(self) -> Json:
        """The specification's latest confirmed block."""
        before = self.confirmer.confirmed_root
        self.spec.on_fast_confirmation(self.confirmer)
        self.seen["confirmations of a new block"] += self.confirmer.confirmed_root < before
        return {"block": slot_of(self.confirmer.confirmed_root)}

    def step(self, at_ns: int, entry: Json) -> Json:
        """Takes an entry. If it is a decision, returns the specification's."""
        self.spec.on_tick(self.store, self.first_slot * self.slot_ns + at_ns)
        match entry["kind"]:
            case "aggregate":
                attestation = self.attestation(entry)
                # The specification ignores gossip that is older than the previous epoch.
                with contextlib.suppress(AssertionError):
                    self.spec.validate_target_epoch_against_current_time(self.store, attestation)
                    self.waiting.append(attestation)
            case "payload" if root_of(entry["block"]) in self.store.blocks:
                envelope = SimpleNamespace(beacon_block_root=root_of(entry["block"]))
                self.spec.on_execution_payload_envelope(self.store, SimpleNamespace(message=envelope))
            case "committee":
                self.verdicts[root_of(entry["block"])] = entry
            case "block":
                self.catch_up()
                self.on_block(entry)
            case "head":
                self.catch_up()
                return self.head()
            case "proposal":
                return self.proposal(entry["signing_ns"])
            case "confirmation":
                return self.confirmation()
        return {}


def slot_of(root: int) -> int | None:
    """The slot of a block of the run."""
    return None if root == PREHISTORY else root_of(0) - root


def first_difference(run: Json, seen: Counter[str]) -> str | None:
    """The first decision of a log that the specification takes otherwise."""
    replay = Replay(run, seen)
    for at_ns, entry in run["log"]:
        expected = replay.step(at_ns, entry)
        if any(entry[key] != value for key, value in expected.items()):
            return f"in slot {at_ns / replay.slot_ns:.3f}, Lightcone has {entry}, and the specification {expected}"
    return None


def add_up_all_votes(spec: Spec) -> None:
    """Counts every vote that a node has seen, instead of each validator's latest."""
    update, score = spec.update_latest_messages, spec.get_attestation_score

    def update_all(store: SimpleNamespace, indices: list[int], attestation: SimpleNamespace) -> None:
        update(store, indices, attestation)
        of_slot = vars(store).setdefault("by_slot", {}).setdefault(attestation.data.slot, {})
        update(SimpleNamespace(latest_messages=of_slot, equivocating_indices=()), indices, attestation)

    def score_all(store: SimpleNamespace, node: object, state: State) -> int:
        stores = (
            SimpleNamespace(**{**vars(store), "latest_messages": votes})
            for votes in vars(store).get("by_slot", {}).values()
        )
        return sum(score(slot_store, node, state) for slot_store in stores)

    spec.update_latest_messages, spec.get_attestation_score = update_all, score_all


def ignore_the_committee(spec: Spec) -> None:
    """Lets a boosted block leave out a payload that the committee had in time."""
    spec.payload_timeliness = lambda store, root, timely: False


BREAKS = {"latest-messages": add_up_all_votes, "timely-payloads": ignore_the_committee}


def notices(rule: str) -> bool:
    """Whether a head differs from that of a specification in which a rule is broken."""
    for fork in ("fulu", "gloas"):
        BREAKS[rule](load(fork))
    differences = (first_difference(json.loads(line), Counter()) for line in sys.stdin)
    head_difference = next((text for text in differences if text and "'head'" in text), None)
    print(f"without {rule}: {head_difference or 'no head differs'}")
    return head_difference is not None


def main() -> int:
    """Replays all logs, and prints the differences and what was compared."""
    if len(sys.argv) > 1:
        return int(not notices(sys.argv[1]))
    seen, seeds, differences = Counter[str](), set(), 0
    for line in sys.stdin:
        run = json.loads(line)
        seeds.add(run["seed"])
        if difference := first_difference(run, seen):
            differences += 1
            print(f"seed {run['seed']}, node {run['node']}: {difference}")
            if differences == 1:
                print(run["scenario"])
    print(f"{len(seeds)} runs; {differences} logs differ from the specification")
    for situation in dict.fromkeys([*SITUATIONS, *seen]):
        print(f"{seen[situation]:>9} {situation}")
    return int(differences > 0 or not all(seen[situation] for situation in SITUATIONS))


if __name__ == "__main__":
    sys.exit(main())
