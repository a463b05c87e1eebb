//! A shared pointer that keeps this crate's type check short.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// An `Arc<T>` of which the compiler knows at once that it is `Send` and `Sync`.
///
/// In each generic function and each method of an `async_trait`, the compiler proves these traits anew for every type
/// that a future can reach. Nearly all futures here reach the whole state. The trait object ends that search.
pub(crate) struct OpaqueArc<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> OpaqueArc<T> {
    pub(crate) fn new(value: T) -> OpaqueArc<T> {
        OpaqueArc(Arc::new(value))
    }
}

impl<T: Send + Sync + 'static> From<Arc<T>> for OpaqueArc<T> {
    fn from(shared: Arc<T>) -> OpaqueArc<T> {
        OpaqueArc(shared)
    }
}

impl<T> Clone for OpaqueArc<T> {
    fn clone(&self) -> OpaqueArc<T> {
        OpaqueArc(Arc::clone(&self.0))
    }
}

impl<T> Deref for OpaqueArc<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
