//! Valid inputs for which the precompiles do all of their work.

use super::codes::PAIR;
use alloy_primitives::hex;
use parallel_evm::Precompile;
use std::sync::LazyLock;

/// Coordinates of the generator of BLS12-381's first group.
const G1: [[u8; 48]; 2] = [
    hex!("17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb"),
    hex!("08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1"),
];
/// Coordinates of the generator of its second group.
const G2: [[u8; 48]; 4] = [
    hex!("024aa2b2f08f0a91260805272dc51051c6e47ad4fa403b02b4510b647ae3d1770bac0326a805bbefd48056c8c121bdb8"),
    hex!("13e02b6052719f607dacd3a088274f65596bd0d09920b61ab5da61bbdc7f5049334cf11213945d57e5ac7d055d042b7e"),
    hex!("0ce5d527727d6e118cc9cdc6da2e351aadfd9baa8cbdd3a76d429a695160d12c923ac9cc3baca289e193548608b82801"),
    hex!("0606c4a02ea734cc32acd2b02bc28b99cb3e287e85a763af267492ab572e99ab3f370d275cec1da1aaa9075ff05f79be"),
];
/// A scalar that makes multiplication expensive for every point.
const FACTOR: [u8; 32] = hex!("7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffed");
/// The hash, the signature and the key of a message.
const P256: [u8; 160] = hex!(
    "9d2c38600b456db14753b6ed90ca99c7ee9d04a9d0b5fb4f2e75484afc8eb853de09e6b93fce543e98be8ce3d6bc081a5ec292328ad6d5a6034022295d46c7f35e4b42f95b317a83dc7c51f43b1d5b5429e53e84ee5ae82551024feff3e96f868e533b6fa0bf7b4625bb30667c01fb607ef9f8b8a80fef5b300628703187b2a373eb1dbde03318366d069f83a6f5900053c73633cb041b21c55e1a86c1f400b4"
);
/// A polynomial's value at a point, and its proof: an example of ethereum/c-kzg-4844 (`correct_proof_4_4`). Where commitment and proof are the point at
/// infinity, there would be nothing to pair.
const EVALUATION: [u8; 192] = hex!(
    "01e798154708fe7789429634053cbf9f99b619f9f084048927333fce637f549b73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff000000001522a4a7f34e1ea350ae07c29c96c7e79655aa926122e95fe69fcbd932ca49e98f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7a62ad71d14c5719385c0686f1871430475bf3a00f0aa3f7b8dd99a9abc2160744faf0070725e00b60ad9a026a15b1a8c"
);
/// Rounds of BLAKE2b in a call.
const ROUNDS: u32 = 1_000;

/// Field elements of BLS12-381 as its precompiles take them: in 64 bytes each.
fn padded(elements: &[[u8; 48]]) -> Vec<u8> {
    elements.iter().flat_map(|element| [&[0; 16], &element[..]].concat()).collect()
}

/// The generator of BN254.
fn bn254() -> Vec<u8> {
    let mut point = vec![0; 64];
    (point[31], point[63]) = (1, 2);
    point
}

/// Input and gas of a call.
fn call(precompile: Precompile) -> (Vec<u8>, u32) {
    let (g1, g2) = (padded(&G1), padded(&G2));
    match precompile {
        Precompile::Sha256 => (vec![0xab; 1_024], 444),
        Precompile::Ripemd160 => (vec![0xab; 1_024], 4_440),
        Precompile::Identity => (vec![0xab; 1_024], 111),
        Precompile::Blake2f => ([&ROUNDS.to_be_bytes()[..], &[0xab; 208], &[1]].concat(), ROUNDS),
        Precompile::Bn254Add => (bn254().repeat(2), 150),
        Precompile::Bn254Mul => ([bn254(), FACTOR.to_vec()].concat(), 6_000),
        Precompile::Bn254Pairing => (PAIR.to_vec(), 79_000),
        Precompile::PointEvaluation => (EVALUATION.to_vec(), 50_000),
        Precompile::Bls12G1Add => (g1.repeat(2), 375),
        Precompile::Bls12G1Msm => ([g1, FACTOR.to_vec()].concat(), 12_000),
        Precompile::Bls12G2Add => (g2.repeat(2), 600),
        Precompile::Bls12G2Msm => ([g2, FACTOR.to_vec()].concat(), 22_500),
        Precompile::Bls12Pairing => ([g1, g2].concat(), 70_300),
        Precompile::Bls12MapFpToG1 => (padded(&G1[..1]), 5_500),
        Precompile::Bls12MapFp2ToG2 => (padded(&G2[..2]), 23_800),
        Precompile::P256Verify => (P256.to_vec(), 6_900),
        other => unreachable!("{} has no input", other.name()),
    }
}

static CALLS: LazyLock<Vec<(Vec<u8>, u32)>> =
    LazyLock::new(|| Precompile::ALL.iter().map(|precompile| call(*precompile)).collect());

/// The input of a precompile.
pub(super) fn input(precompile: Precompile) -> &'static [u8] {
    &CALLS[precompile as usize].0
}

/// The gas of a call with that input.
pub fn gas(precompile: Precompile) -> u32 {
    CALLS[precompile as usize].1
}
