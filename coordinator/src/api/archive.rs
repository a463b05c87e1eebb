//! Gives other coordinators the batches of the archive that they lack.

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use proto::v1;
use proto::v1::archive_service_server::ArchiveService;
use tonic::{Request, Response, Status};

use super::peers::Peers;
use crate::history::with_store;

const PIECE_BYTES: usize = 1 << 20;

#[tonic::async_trait]
impl ArchiveService for Peers {
    type FetchBatchStream = BoxStream<'static, Result<v1::FetchBatchReply, Status>>;

    async fn fetch_batch(
        &self,
        request: Request<v1::FetchBatchRequest>,
    ) -> Result<Response<Self::FetchBatchStream>, Status> {
        self.check(&request, &request.get_ref().cluster_id)?;
        let number = request.get_ref().number;
        let batch = with_store(&self.control, move |store| store.export(number)).await?;
        let mut rest = Bytes::from(batch.unwrap_or_default());
        let pieces = std::iter::from_fn(move || {
            let data = rest.split_to(rest.len().min(PIECE_BYTES));
            (!data.is_empty()).then_some(Ok(v1::FetchBatchReply { data }))
        });
        Ok(Response::new(futures::stream::iter(pieces).boxed()))
    }
}
