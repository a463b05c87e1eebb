//! The tests of rule sets, through their public interface.

mod artifacts;
mod logs;
mod sigma;
