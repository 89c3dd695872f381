// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity 0.8.30;

/// A stand-in for the contracts of mainnet. Its input says which instances to call and what work each does.
contract Protocol {
    uint256 constant RECORDS = 1024;

    // Slots 0, 1 and 2, in this order: the simulator presets them.
    uint256 total;
    uint256 setting;
    mapping(uint256 => uint256) records;

    event Changed(address indexed caller, uint256 indexed seed, uint256 value);

    /// Each step is an instance's address in its low 20 bytes and that instance's work above. The payload is only carried.
    function route(uint256[] calldata steps, bytes calldata) external {
        for (uint256 i = 0; i < steps.length; i++) {
            Protocol(address(uint160(steps[i]))).work(steps[i] >> 160);
        }
    }

    /// From the lowest byte: reads, overwrites, new slots, flags, iterations (two bytes), a seed. The lowest bit of the flags
    /// says whether `total` changes, and the others count pairings.
    function work(uint256 word) external {
        unchecked {
            uint256 seed = word >> 48;
            uint256 value = setting;
            if (word & (1 << 24) > 0) total += seed;
            uint256 pairings = uint8(word >> 24) >> 1;
            if (pairings > 0) {
                // Points at infinity cost as much gas as any others.
                (bool success,) = address(8).staticcall(new bytes(192 * pairings));
                require(success);
            }
            for (uint256 i = uint8(word); i > 0; i--) value += records[(seed << 16) + i];
            for (uint256 i = uint16(word >> 32); i > 0; i--) {
                value = (value ^ (value >> 7)) + (value << 3) + i + seed;
                if (i % 8 == 0) value = uint256(keccak256(abi.encode(value)));
            }
            for (uint256 i = uint8(word >> 8); i > 0; i--) records[(seed + i) % RECORDS] += uint64(value + seed);
            for (uint256 i = uint8(word >> 16); i > 0; i--) records[(seed << 16) + 256 + i] = uint64(value + seed) | 1;
            emit Changed(msg.sender, seed, value);
        }
    }
}
