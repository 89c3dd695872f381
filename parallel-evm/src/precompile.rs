//! Precompiles that share a class of work but differ in cost.

use crate::WorkClass;
use revm::primitives::Address;
use serde::{Deserialize, Serialize};

macro_rules! precompiles {
    ($($(#[$doc:meta])+ $variant:ident = $name:literal at $address:literal in $class:ident,)+) => {
        /// A precompile that is counted separately, in addition to its [class of work](Self::class) and in the same unit.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[repr(u8)]
        #[non_exhaustive]
        pub enum Precompile { $($(#[$doc])+ #[serde(rename = $name)] $variant,)+ }

        impl Precompile {
            /// All variants.
            pub const ALL: &[Self] = &[$(Self::$variant),+];
            pub(crate) const COUNT: usize = Self::ALL.len();

            /// Its name in `snake_case`.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// The last two bytes of its address; the others are zero.
            pub const fn number(self) -> u16 {
                match self { $(Self::$variant => $address,)+ }
            }

            /// The class that counts its work and defines its unit.
            pub const fn class(self) -> WorkClass {
                match self { $(Self::$variant => WorkClass::$class,)+ }
            }
        }
    };
}

precompiles! {
    /// SHA-256.
    Sha256 = "sha256" at 0x02 in HashPrecompileWord,
    /// RIPEMD-160.
    Ripemd160 = "ripemd160" at 0x03 in HashPrecompileWord,
    /// Copies its input.
    Identity = "identity" at 0x04 in HashPrecompileWord,
    /// The compression function of BLAKE2b, by rounds (EIP-152).
    Blake2f = "blake2f" at 0x09 in HashPrecompileWord,
    /// Addition on BN254 (EIP-196).
    Bn254Add = "bn254_add" at 0x06 in PrecompileGas,
    /// Multiplication on BN254 (EIP-196).
    Bn254Mul = "bn254_mul" at 0x07 in PrecompileGas,
    /// Pairings on BN254 (EIP-197).
    Bn254Pairing = "bn254_pairing" at 0x08 in PrecompileGas,
    /// KZG point evaluation of a blob (EIP-4844).
    PointEvaluation = "point_evaluation" at 0x0a in PrecompileGas,
    /// Addition on G1 of BLS12-381 (EIP-2537).
    Bls12G1Add = "bls12_g1add" at 0x0b in PrecompileGas,
    /// Multi-scalar multiplication on G1 of BLS12-381 (EIP-2537).
    Bls12G1Msm = "bls12_g1msm" at 0x0c in PrecompileGas,
    /// Addition on G2 of BLS12-381 (EIP-2537).
    Bls12G2Add = "bls12_g2add" at 0x0d in PrecompileGas,
    /// Multi-scalar multiplication on G2 of BLS12-381 (EIP-2537).
    Bls12G2Msm = "bls12_g2msm" at 0x0e in PrecompileGas,
    /// Pairings on BLS12-381 (EIP-2537).
    Bls12Pairing = "bls12_pairing" at 0x0f in PrecompileGas,
    /// Maps a field element to G1 of BLS12-381 (EIP-2537).
    Bls12MapFpToG1 = "bls12_map_fp_to_g1" at 0x10 in PrecompileGas,
    /// Maps an Fp2 element to G2 of BLS12-381 (EIP-2537).
    Bls12MapFp2ToG2 = "bls12_map_fp2_to_g2" at 0x11 in PrecompileGas,
    /// Signature verification on P-256 (EIP-7951).
    P256Verify = "p256verify" at 0x100 in PrecompileGas,
}

impl Precompile {
    /// The precompile at an address; `None` if there is none or it has its own class of work.
    pub fn at(address: Address) -> Option<Self> {
        let [zeros @ .., high, low] = address.into_array();
        let number = u16::from_be_bytes([high, low]);
        Self::ALL.iter().copied().find(|known| known.number() == number && zeros == [0; 18])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_addresses_are_distinct() {
        for (index, one) in Precompile::ALL.iter().enumerate() {
            assert_eq!(*one as usize, index);
            assert_eq!(
                Precompile::at(Address::from_word(revm::primitives::U256::from(one.number()).into())),
                Some(*one)
            );
            assert!(!WorkClass::names().contains(&one.name()), "{}", one.name());
            assert!(Precompile::ALL[..index].iter().all(|other| other.name() != one.name()));
        }
        assert_eq!(Precompile::at(Address::with_last_byte(1)), None);
        assert_eq!(Precompile::at(Address::repeat_byte(2)), None);
    }
}
