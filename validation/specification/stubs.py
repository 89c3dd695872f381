"""Loads Ethereum's executable specification, with plain objects in place of what a simulation does not have.

The fork choice, justification, the inactivity leak and the fast confirmation rule run as they are. These parts
are replaced:

- SSZ and signatures. Numbers are Python's, and a block's root is higher the earlier its slot.
- Committees. The log says who has attested.
- The state transition. A block only sets the target flags of its attestations, and an epoch ends without rewards.
- The clock. It counts nanoseconds where the specification counts seconds.
"""

import dataclasses
import functools
import importlib
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any, NamedTuple

# The specification has no usable types once its own are replaced.
Spec = Any
Json = dict[str, Any]

DEPOSIT_GWEI = 32 * 10**9
# A run starts in a healthy chain. Its first epoch has this number, and one block at slot 0 stands for all earlier ones.
FIRST_EPOCH = 4
PREHISTORY = 2**41


def root_of(slot: int) -> int:
    """The root of the block in a slot of the run."""
    return 2**40 - slot


class Checkpoint(NamedTuple):
    """The specification's `Checkpoint`."""

    epoch: int
    root: int


@dataclass
class Validator:
    """A validator that is always active."""

    effective_balance: int = DEPOSIT_GWEI
    slashed: bool = False
    activation_epoch: int = 0
    exit_epoch: int = 2**63


@dataclass
class State:
    """The fields of `BeaconState` that decide finality."""

    slot: int
    validators: list[Validator]
    balances: list[int]
    inactivity_scores: list[int]
    previous_epoch_participation: list[int]
    current_epoch_participation: list[int]
    previous_justified_checkpoint: Checkpoint
    current_justified_checkpoint: Checkpoint
    finalized_checkpoint: Checkpoint
    justification_bits: list[int] = field(default_factory=lambda: [1] * 4)
    # The slot and the root of each block of its chain.
    chain: list[tuple[int, int]] = field(default_factory=list)

    def copy(self) -> "State":
        """A copy that shares only the validators, which are replaced before they change."""
        fields: Json = {name: list(value) if isinstance(value, list) else value for name, value in vars(self).items()}
        return State(**fields)


def block_root_at_slot(state: State, slot: int) -> int:
    """`get_block_root_at_slot`, also for the state's own slot, which epochs of one slot need at the genesis."""
    return next(root for block_slot, root in reversed(state.chain) if block_slot <= slot)


def process_slots(spec: Spec, state: State, slot: int) -> None:
    """`process_slots`, with the parts of `process_epoch` that decide finality."""
    while state.slot < slot:
        if (state.slot + 1) % spec.SLOTS_PER_EPOCH == 0:
            spec.process_justification_and_finalization(state)
            spec.process_inactivity_updates(state)
            for index, penalty in enumerate(spec.get_inactivity_penalty_deltas(state)[1]):
                spec.decrease_balance(state, index, penalty)
            state.validators = [dataclasses.replace(validator) for validator in state.validators]
            spec.process_effective_balance_updates(state)
            spec.process_participation_flag_updates(state)
        state.slot += 1


def state_transition(spec: Spec, state: State, signed: SimpleNamespace, **_: bool) -> None:
    """`state_transition`, for a block that holds only attestations."""
    block = signed.message
    process_slots(spec, state, block.slot)
    epoch = spec.get_current_epoch(state)
    for attestation in block.body.attestations:
        target = attestation.data.target
        if attestation.data.slot >= block.slot or target.epoch not in (epoch - 1, epoch):
            raise ValueError(f"a block may not include {attestation}")
        if target.root == spec.get_block_root(state, target.epoch):
            flags = state.current_epoch_participation if target.epoch == epoch else state.previous_epoch_participation
            for index in attestation.attesting_indices:
                flags[index] |= 1 << spec.TIMELY_TARGET_FLAG_INDEX
    state.chain.append((block.slot, block.root))


@functools.cache
def load(fork: str) -> Spec:
    """The specification of a fork, with the stubs that all runs share."""
    spec: Spec = importlib.import_module(f"eth_consensus_specs.{fork}.minimal")
    names: Json = spec.__dict__
    names.update({name: int(value) for name, value in names.items() if name.isupper() and isinstance(value, int)})
    spec.config = spec.config._replace(
        **{name: int(value) for name, value in spec.config._asdict().items() if isinstance(value, int)}
    )
    for name in ("Uint8", "Uint64", "Gwei", "Slot", "Epoch", "ValidatorIndex", "ParticipationFlags", "Root"):
        names[name] = int
    # Their caches are keyed by SSZ roots.
    for name in ("get_total_active_balance", "get_active_validator_indices", "get_parent_payload_status"):
        names[name] = names.get(f"_{name}")
    names.update(
        Checkpoint=Checkpoint,
        copy=lambda state: state.copy(),
        hash_tree_root=lambda block: block.root,
        process_slots=functools.partial(process_slots, spec),
        state_transition=functools.partial(state_transition, spec),
        get_block_root_at_slot=block_root_at_slot,
        get_max_effective_balance=lambda _: DEPOSIT_GWEI,
        get_indexed_attestation=lambda _, attestation: attestation,
        is_valid_indexed_attestation=lambda *_: True,
        get_committee_count_per_slot=lambda *_: 0,
        is_data_available=lambda _: True,
        verify_execution_payload_envelope=lambda *_: None,
        _get_ancestor=spec.get_ancestor,
        _is_one_confirmed=spec.is_one_confirmed,
    )
    # The run has no votes for its genesis.
    spec.is_one_confirmed = lambda store, state, root: root == root_of(0) or spec._is_one_confirmed(store, state, root)
    return spec


def configured(run: Json) -> Spec:
    """The specification with the parameters of a run."""
    clock, epochs, (_, genesis) = run["clock"], run["epochs"], run["log"][0]
    spec = load("gloas" if clock.get("payload") else "fulu")
    slots = spec.SLOTS_PER_EPOCH = epochs["slots"]
    spec.INACTIVITY_PENALTY_QUOTIENT_BELLATRIX = epochs.get("inactivity_quotient", 2**24)
    spec.config = spec.config._replace(
        SLOT_DURATION_MS=clock["slot_ns"] * 1000,
        PROPOSER_SCORE_BOOST=clock["boost_ppm"] // 10_000,
        CONFIRMATION_BYZANTINE_THRESHOLD=epochs.get("adversary_ppm", 250_000) // 10_000,
    )
    spec.get_attestation_due_ms = lambda: clock["attest_by_ns"] * 1000 + 1
    spec.get_slot_committee = lambda _, slot: set(
        range(genesis["turns"][slot - FIRST_EPOCH * slots], genesis["validators"], slots)
    )
    if clock.get("payload"):
        spec.PTC_SIZE = clock["payload"]["committee"]
        spec.PAYLOAD_TIMELY_THRESHOLD = spec.DATA_AVAILABILITY_TIMELY_THRESHOLD = spec.PTC_SIZE // 2

    # Ancestors never change, and finding them takes most of the time.
    ancestors: dict[tuple[int, ...], object] = {}

    def get_ancestor(store: object, node: object, slot: int) -> object:
        # The specification shadows `hash`, so its nodes cannot be keys.
        key = (slot, *vars(node).values())
        if key not in ancestors:
            ancestors[key] = spec._get_ancestor(store, node, slot)
        return ancestors[key]

    spec.get_ancestor = get_ancestor
    return spec
