//! One codec for all unary calls. It writes any message, and leaves reading to [`decode`].

use bytes::{Buf as _, Bytes};
use prost::Message;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// A message of any type. `prost::Message` itself cannot be a trait object.
trait AnyMessage: Send + Sync {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>) -> Result<(), prost::EncodeError>;
}

impl<M: Message> AnyMessage for M {
    fn encode_into(&self, buffer: &mut EncodeBuf<'_>) -> Result<(), prost::EncodeError> {
        self.encode(buffer)
    }
}

pub(crate) struct Outgoing(Box<dyn AnyMessage>);

pub(crate) fn erase(message: impl Message + 'static) -> Outgoing {
    Outgoing(Box::new(message))
}

/// Parses a message. Its fields of bytes share the buffer.
pub(crate) fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(unreadable)
}

/// gRPC's status for a message that cannot be parsed.
fn unreadable(error: prost::DecodeError) -> Status {
    Status::internal(error.to_string())
}

pub(crate) struct Erased;

impl Codec for Erased {
    type Encode = Outgoing;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Erased {
    type Item = Outgoing;
    type Error = Status;

    fn encode(&mut self, message: Outgoing, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message
            .0
            .encode_into(buffer)
            .map_err(|error| Status::internal(error.to_string()))
    }
}

impl Decoder for Erased {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
