//! Products with secret scalars under valgrind's memcheck, which reports branches and addresses that depend on undefined bytes.
#![allow(unsafe_code, reason = "valgrind's client requests are an instruction sequence")]

use std::hint::black_box;

use nym_curve::{Comb, FixedBase, G1, G2, Point, Scalar};

const RUNNING_ON_VALGRIND: usize = 0x1001;
const COUNT_ERRORS: usize = 0x1201;
const MAKE_MEM_UNDEFINED: usize = 0x4d43_0001;

fn client_request(code: usize, address: usize, length: usize) -> usize {
    let (arguments, mut result) = ([code, address, length, 0, 0, 0], 0);
    // SAFETY: the rotations add up to 128 bits and the exchange is with itself, so a processor does nothing.
    unsafe {
        std::arch::asm!(
            "rol rdi, 3", "rol rdi, 13", "rol rdi, 61", "rol rdi, 51", "xchg rbx, rbx",
            in("rax") arguments.as_ptr(), inout("rdx") result,
        );
    }
    result
}

/// How often `work` branches on a secret scalar or indexes by it.
fn leaks<T>(work: impl Fn(&Scalar) -> T) -> usize {
    let mut secret = nym_curve::hash_to_scalar(b"secret", b"test");
    // Tables are built at their first use.
    work(&secret);
    client_request(MAKE_MEM_UNDEFINED, (&raw mut secret).expose_provenance(), size_of::<Scalar>());
    let before = client_request(COUNT_ERRORS, 0, 0);
    black_box(work(black_box(&secret)));
    client_request(COUNT_ERRORS, 0, 0) - before
}

fn leaks_of_products<P: Point>() -> [usize; 2] {
    let point = P::generator().to_affine();
    let (table, comb) = (FixedBase::<P>::new(point), Comb::<P>::new(point));
    [leaks(|secret| table.mul(secret)), leaks(|secret| comb.mul(secret))]
}

#[test]
#[ignore = "it needs valgrind: scripts/test constant-time"]
fn products_do_not_branch_on_secret_scalars() {
    assert_ne!(client_request(RUNNING_ON_VALGRIND, 0, 0), 0);
    let table = FixedBase::<G1>::new(G1::generator().to_affine());
    assert_ne!(leaks(|secret| table.mul_public(secret)), 0, "memcheck misses a product in variable time");
    assert_eq!([leaks_of_products::<G1>(), leaks_of_products::<G2>()], [[0; 2]; 2]);
}
