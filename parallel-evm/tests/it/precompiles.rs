//! A block that uses each precompile once, with known answers.

use parallel_evm::{Address, Block, BlockEnv, Executor, MemoryState, SpecId, TxEnv, TxKind, U256};
use revm::{context_interface::block::BlobExcessGasAndPrice, primitives::hex};

/// Number of the precompile, its input, and what its output begins with, in hexadecimal.
///
/// Sources: `ecrecover` of evm.codes; EIP-152; `verify_kzg_proof_case_correct_proof_4_4` of c-kzg-4844; the first valid
/// signature of EIP-7951's tests. The others follow from their definitions.
const CALLS: [(u64, &str, &str); 17] = [
    (
        1,
        "456e9aea5e197a1f1af7a3e85a3212fa4049a3ba34c2289b4c860fc0b0c64ef3000000000000000000000000000000000000000000000000000000000000001c9242685bf161793cc25603c231bc2f568eb630ea16aa137d2664ac80388256084f8ae3bd7535248d0bd448298cc2e2071e56992d0774dc340c368ae950852ada",
        "0000000000000000000000007156526fbd7a3c72969b54f64e42c10fbb768c8a",
    ),
    (2, "", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
    (3, "", "0000000000000000000000009c1185a5c5e9fc54612808977ee8f548b2258d31"),
    (4, "1234", "1234"),
    (5, "@1@1@1030507", "05"),
    // The generator, twice: by addition and by multiplication.
    (6, "@1@2@1@2", "030644e72e131a029b85045b68181585d97816a916871ca8d3c208c16d87cfd3"),
    (7, "@1@2@2", "030644e72e131a029b85045b68181585d97816a916871ca8d3c208c16d87cfd3"),
    (8, "", "@1"),
    (
        9,
        "0000000c48c9bdf267e6096a3ba7ca8485ae67bb2bf894fe72f36e3cf1361d5f3af54fa5d182e6ad7f520e511f6c3e2b8c68059b6bbd41fbabd9831f79217e1319cde05b616263#1250300000000000000000000000000000001",
        "ba80a53f981c4d0d6a2797b69f12f6e94c212f14685ac4b74b12bb6fdbffa2d1",
    ),
    (
        10,
        "?73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff000000001522a4a7f34e1ea350ae07c29c96c7e79655aa926122e95fe69fcbd932ca49e98f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7a62ad71d14c5719385c0686f1871430475bf3a00f0aa3f7b8dd99a9abc2160744faf0070725e00b60ad9a026a15b1a8c",
        "0000000000000000000000000000000000000000000000000000000000001000",
    ),
    // The point at infinity: added to itself, multiplied, and paired.
    (11, "#256", "#128"),
    (12, "#160", "#128"),
    (13, "#512", "#256"),
    (14, "#288", "#256"),
    (15, "#384", "@1"),
    (
        16,
        "#64",
        "0000000000000000000000000000000011a9a0372b8f332d5c30de9ad14e50372a73fa4c45d5f2fa5097f2d6fb93bcac",
    ),
    (
        256,
        "4cee90eb86eaa050036147a12d49004b6b9c72bd725d39d4785011fe190f0b4da73bd4903f0ce3b639bbbf6e8e80d16931ff4bcf5993d58468e8fb19086e8cac36dbcd03009df8c59286b162af3bd7fcc0450c9aa81be5d10d312af6c66b1d604aebd3099c618202fcfe16ae7770b0c49ab5eadf74b754204a3bb6060e44eff37618b065f9832de4ca6ca971a7a1adc826d0f7c00181a5fb2ddf79ae00b4e10e",
        "@1",
    ),
];

/// `@n`: a word with a digit; `#n`: n zero bytes; `?`: the versioned hash of the commitment that follows.
fn bytes(text: &str) -> Vec<u8> {
    if let Some(rest) = text.strip_prefix('?') {
        let rest = bytes(rest);
        let mut hash = revm::precompile::crypto().sha256(&rest[64..112]).to_vec();
        hash[0] = 1;
        return [hash, rest].concat();
    }
    let (mut out, mut rest) = (Vec::new(), text);
    while let Some(at) = rest.find(['@', '#']) {
        out.extend(hex::decode(&rest[..at]).expect("whole bytes"));
        let digits = rest[at + 1..].chars().take_while(char::is_ascii_digit).count();
        let digits = if rest.as_bytes()[at] == b'@' { 1 } else { digits.min(3) };
        let number: usize = rest[at + 1..=at + digits].parse().expect("a number");
        match rest.as_bytes()[at] {
            b'@' => out.extend(U256::from(number).to_be_bytes::<32>()),
            _ => out.resize(out.len() + number, 0),
        }
        rest = &rest[at + 1 + digits..];
    }
    out.extend(hex::decode(rest).expect("whole bytes"));
    out
}

#[test]
fn each_precompile_answers_as_it_should() {
    let payer = Address::repeat_byte(0xaa);
    let mut state = MemoryState::new();
    state.insert_balance(payer, U256::from(10).pow(U256::from(18)));
    let transactions = CALLS.iter().zip(0..).map(|((number, input, _), nonce)| TxEnv {
        caller: payer,
        kind: TxKind::Call(Address::from_word(U256::from(*number).into())),
        data: bytes(input).into(),
        gas_limit: 500_000,
        gas_price: 1,
        nonce,
        chain_id: Some(1),
        ..TxEnv::default()
    });
    let blob_excess_gas_and_price = Some(BlobExcessGasAndPrice::new(0, 5_007_716));
    let env = BlockEnv { gas_limit: 30_000_000, blob_excess_gas_and_price, ..BlockEnv::default() };
    let block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: transactions.collect() };
    let output = Executor::serial().execute(&block, &state).expect("a valid block");
    for ((number, _, expected), receipt) in CALLS.iter().zip(&output.receipts) {
        let (expected, output_hex) = (bytes(expected), hex::encode(&receipt.output));
        assert!(receipt.success, "precompile {number}");
        assert!(receipt.output.starts_with(&expected), "precompile {number}: {output_hex}");
    }
}
