//! Calls any RPC by its path, with a request that is already encoded.

use bytes::{Buf, BufMut, Bytes};
use certs::tls::{ClientTls, ConnectOptions};
use certs::{Identity, Role};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};

use crate::common::{Cluster, TRUST_DOMAIN};

/// None: the handshake was refused.
pub async fn try_connect(cluster: &Cluster, port: u16, identity: Option<Identity>) -> Option<Channel> {
    let tls = ClientTls::new(identity, &cluster.roots(), TRUST_DOMAIN).unwrap();
    let endpoint = cluster.members[0].endpoint(port);
    certs::tls::connect(&endpoint, &tls, Role::Coordinator, ConnectOptions::default())
        .await
        .ok()
}

pub async fn call(channel: &Channel, path: &str, request: Vec<u8>) -> Result<Streaming<Bytes>, Status> {
    let mut client = tonic::client::Grpc::new(channel.clone());
    client
        .ready()
        .await
        .map_err(|error| Status::from_error(error.into()))?;
    let reply = client
        .server_streaming(Request::new(request), path.parse().unwrap(), Encoded)
        .await?;
    Ok(reply.into_inner())
}

struct Encoded;

impl Codec for Encoded {
    type Encode = Vec<u8>;
    type Decode = Bytes;
    type Encoder = Encoded;
    type Decoder = Encoded;

    fn encoder(&mut self) -> Encoded {
        Encoded
    }

    fn decoder(&mut self) -> Encoded {
        Encoded
    }
}

impl Encoder for Encoded {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining())))
    }
}
