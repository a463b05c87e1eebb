//! `cloud.find_connection`.

use catalogue::cloud::{Find, Found};
use connect::{CallError, CloudScope};

use super::{Context, Task};

pub(super) async fn find_connection(context: &Context, task: &Task<'_>) -> Result<Found, CallError> {
    let Find {
        kind,
        account,
        region,
    } = task.parse()?;
    let (connections, wanted) = (context.connections(), CloudScope { account, region });
    let (connection, scope) = connections
        .choose_in_cloud(connections.of_kind(&kind), &wanted)
        .await?;
    Ok(Found {
        connection,
        region: scope.region,
    })
}
