//! Links the executable under test at a fixed address.
//!
//! Unoptimised and position-independent, it has almost a million relocations. The loader would apply them in each of the
//! thousands of processes that the tests start. The shipped programs stay position-independent.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu")) {
        println!("cargo::rustc-link-arg-bin=cordon-e2e=-no-pie");
    }
}
